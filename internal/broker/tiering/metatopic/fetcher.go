package metatopic

import (
	"context"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/peer"
	"barnabas/internal/remotelog"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	fetchWait           = 10 * time.Second
	fetchBytes          = 8 << 20
	fetchPartitionBytes = 2 << 20
	// A failed request is repeated after a pause that doubles between these bounds.
	minPause = 10 * time.Millisecond
	maxPause = time.Second
)

// fetcher follows the partitions that one broker leads. It ends when there are none.
type fetcher struct {
	topic     *Topic
	broker    kafka.BrokerID
	interrupt context.CancelFunc // guarded by Topic.mu; ends the round, because the partitions have changed

	// owned by run
	client *peer.Client
	// paused are the partitions that failed in the last round. They are left out of the next one,
	// which waits for the pause only: a fetch with a failing partition returns at once.
	paused  map[*cursor]bool
	backoff retry.Backoff
}

// share is a partition in one round.
type share struct {
	*cursor
	leader leader
	from   position
}

func (f *fetcher) run() {
	for {
		ctx, cancel := context.WithTimeout(f.topic.ctx, fetchWait+requestTimeout)
		shares := f.beginRound(cancel)
		if len(shares) == 0 {
			cancel()
			break
		}
		f.round(ctx, shares)
		cancel()
	}
	if f.client != nil {
		f.client.Close()
	}
}

// beginRound returns the fetcher's partitions, and removes the fetcher if there are none.
func (f *fetcher) beginRound(interrupt context.CancelFunc) (shares []share) {
	t := f.topic
	t.mu.Lock()
	defer t.mu.Unlock()
	f.interrupt = interrupt
	for _, c := range t.cursors {
		if c.leader.address != "" && c.leader.id == f.broker && t.ctx.Err() == nil {
			shares = append(shares, share{cursor: c, leader: c.leader})
		}
	}
	if len(shares) == 0 {
		delete(t.fetchers, f.broker)
	}
	return shares
}

func (f *fetcher) round(ctx context.Context, all []share) {
	f.connect(all[0].leader.address)
	skipped := f.paused
	f.paused = map[*cursor]bool{}
	var shares []share
	for _, s := range all {
		if !skipped[s.cursor] && f.prepare(ctx, &s) {
			shares = append(shares, s)
		}
	}
	wait := fetchWait
	if len(shares) < len(all) {
		wait = f.backoff.Next(minPause, maxPause)
	}
	if len(shares) == 0 {
		retry.Sleep(ctx, wait)
		return
	}
	f.fetch(ctx, shares, wait)
	if len(shares) == len(all) && len(f.paused) == 0 {
		f.backoff = retry.Backoff{}
	}
}

func (f *fetcher) connect(address string) {
	if f.client != nil && f.client.Address() == address {
		return
	}
	if f.client != nil {
		f.client.Close()
	}
	f.client = peer.NewClient(address, f.topic.o.Peer)
}

// prepare sets the position of a share, and asks for the end of a partition that is new.
func (f *fetcher) prepare(ctx context.Context, s *share) (ok bool) {
	var hasTarget bool
	s.from, hasTarget = s.position()
	if hasTarget {
		return true
	}
	end, err := listOffset(ctx, f.client, s.partition, s.leader, latest)
	if err != nil {
		f.fail(ctx, s.cursor, err)
		return false
	}
	s.setTarget(end)
	return true
}

func (f *fetcher) fail(ctx context.Context, c *cursor, err error) {
	if ctx.Err() != context.Canceled {
		c.fail(err)
		f.paused[c] = true
	}
}

func (f *fetcher) fetch(ctx context.Context, shares []share, wait time.Duration) {
	resp, err := f.client.Do(ctx, fetchRequest(shares, wait))
	if err == nil {
		err = codeError(resp.(*kmsg.FetchResponse).ErrorCode)
	}
	for _, s := range shares {
		failure := err
		if err == nil {
			failure = f.take(ctx, s, resp.(*kmsg.FetchResponse))
		}
		if failure != nil {
			f.fail(ctx, s.cursor, failure)
		}
	}
}

func fetchRequest(shares []share, wait time.Duration) *kmsg.FetchRequest {
	topic := kmsg.NewFetchRequestTopic()
	topic.Topic = remotelog.MetadataTopic
	topic.TopicID = shares[0].leader.topicID
	for _, s := range shares {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition = s.partition
		p.CurrentLeaderEpoch = int32(s.leader.epoch)
		p.FetchOffset = int64(s.from.next)
		p.LastFetchedEpoch = int32(s.from.epoch)
		p.PartitionMaxBytes = fetchPartitionBytes
		topic.Partitions = append(topic.Partitions, p)
	}
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID = -1
	req.MaxWaitMillis = int32(wait.Milliseconds())
	req.MinBytes = 1
	req.MaxBytes = fetchBytes
	req.SessionEpoch = -1
	req.Topics = []kmsg.FetchRequestTopic{topic}
	return req
}

// take gives a share its part of a response.
func (f *fetcher) take(ctx context.Context, s share, resp *kmsg.FetchResponse) error {
	for _, topic := range resp.Topics {
		for i := range topic.Partitions {
			if p := &topic.Partitions[i]; p.Partition == s.partition {
				return f.takePartition(ctx, s, p)
			}
		}
	}
	return peer.ErrBadResponse
}

func (f *fetcher) takePartition(ctx context.Context, s share, p *kmsg.FetchResponseTopicPartition) error {
	diverged := p.ErrorCode == 0 && p.DivergingEpoch.EndOffset >= 0
	if diverged || kafka.ErrorCode(p.ErrorCode) == kafka.ErrOffsetOutOfRange {
		// A divergence may lie before the offset that the leader names, so all is read again.
		logStart, err := listOffset(ctx, f.client, s.partition, s.leader, earliest)
		if err != nil {
			return err
		}
		s.restart(s.from, logStart)
		return nil
	}
	if err := codeError(p.ErrorCode); err != nil {
		return err
	}
	return s.read(s.from, kafka.Offset(p.LogStartOffset), p.RecordBatches)
}
