package client

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fetcher fetches from one broker, one request at a time. It is guarded by Consumer.mu.
// It sends the next request when Poll has taken the records of the last one, except those
// of paused partitions.
type fetcher struct {
	broker   int32
	wanted   []*partitionState // set by advanceLocked: the partitions to fetch
	buffered bool              // set by advanceLocked: Poll has yet to take fetched records

	// The fetch session (KIP-227). An epoch of 0 asks for a new session.
	sessionID    int32
	sessionEpoch int32
	session      map[TopicPartition]partitionRequest // of the last request; never modified

	// wireBytes is how large a response can be whose records fit fetchMemory, judging by the last.
	wireBytes int32

	cancel context.CancelFunc // ends the request in flight; nil if there is none
	sent   time.Time
	parked bool // the broker is expected to hold the request for fetch.max.wait.ms
}

// interruptAfter is how long a parked fetch may delay a partition that has records.
const interruptAfter = 25 * time.Millisecond

func (c *Consumer) fetcherLocked(broker int32) *fetcher {
	f := c.fetchers[broker]
	if f == nil {
		f = &fetcher{broker: broker}
		c.fetchers[broker] = f
	}
	return f
}

// mayHaveRecords reports whether a fetch is expected to return at once.
func (p *partitionState) mayHaveRecords() bool { return !p.probed || p.position != p.end }

func (c *Consumer) fetchIfDueLocked(f *fetcher, now time.Time) {
	if f.buffered || len(f.wanted) == 0 || c.closed {
		return
	}
	if f.cancel != nil {
		c.interruptIfOutdatedLocked(f, now)
		return
	}
	request, partitions := c.fetchRequestLocked(f)
	ctx, cancel := context.WithCancel(c.background)
	f.session = partitions
	f.cancel = cancel
	f.sent = now
	broker := c.metadata.brokers[f.broker]
	c.tasks.Go(func() {
		defer cancel()
		response, err := c.engine.Broker(int(f.broker)).Request(ctx, request)
		var results []fetchResult
		limit := &decodeLimit{bytes: c.fetchMemory, shared: c.noPausedRecords}
		if err == nil {
			err = kerr.ErrorForCode(response.(*kmsg.FetchResponse).ErrorCode)
		}
		if err == nil {
			results = c.decodeFetch(broker, response.(*kmsg.FetchResponse), partitions, limit)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		defer c.advanceLocked()
		f.cancel = nil
		if err != nil {
			c.fetchFailedLocked(ctx, f, err)
			return
		}
		f.wireBytes = limit.nextWireBytes(f.wireBytes)
		f.continueSession(response.(*kmsg.FetchResponse).SessionID)
		for _, r := range partitions {
			if r.current() {
				r.state.probed = true
			}
		}
		for i := range results {
			c.applyFetchLocked(f.broker, &results[i])
		}
	})
}

// interruptIfOutdatedLocked ends a parked fetch that lacks a partition with records,
// as after Seek, Resume or Assign. That costs a new connection and saves up to
// fetch.max.wait.ms.
func (c *Consumer) interruptIfOutdatedLocked(f *fetcher, now time.Time) {
	if !f.parked {
		return
	}
	for _, p := range f.wanted {
		r := f.session[p.TopicPartition]
		if (r.state == p && r.current()) || !p.mayHaveRecords() || p.failures > 0 {
			continue
		}
		if at := f.sent.Add(interruptAfter); now.Before(at) {
			c.advanceAtLocked(at)
		} else {
			f.cancel()
		}
		return
	}
}

// fetchRequestLocked builds the request for f.wanted. Their order is that of a map, so no
// partition is always last when fetch.max.bytes cuts the response short.
func (c *Consumer) fetchRequestLocked(f *fetcher) (*kmsg.FetchRequest, map[TopicPartition]partitionRequest) {
	request := kmsg.NewPtrFetchRequest()
	request.ReplicaID = -1
	request.Rack = c.rack
	request.IsolationLevel = c.isolation
	request.MaxWaitMillis = int32(c.fetching.maxWait.Milliseconds())
	request.MinBytes = c.fetching.minBytes
	request.MaxBytes = c.fetching.maxBytes
	if c.fetchMemory > 0 {
		request.MaxBytes = min(request.MaxBytes, max(f.wireBytes, minWireBytes))
	}
	partitions := make(map[TopicPartition]partitionRequest, len(f.wanted))
	f.parked = true
	for _, p := range f.wanted {
		partitions[p.TopicPartition] = p.request()
		f.parked = f.parked && p.probed && p.position >= p.end
		if !p.probed {
			request.MaxWaitMillis = 0 // CurrentLag is known at once, even for an idle partition
		}
		if old, ok := f.session[p.TopicPartition]; ok && (old.state != p || old.topicID != p.topicID) {
			f.sessionEpoch = 0 // the session would omit an unchanged high watermark
		}
	}
	request.SessionID = f.sessionID
	request.SessionEpoch = f.sessionEpoch
	if !c.fetching.sessions {
		request.SessionEpoch = -1
	}
	incremental := request.SessionEpoch > 0
	index := map[string]int{}
	for _, p := range f.wanted {
		if old, ok := f.session[p.TopicPartition]; incremental && ok && old.position == p.position && old.leaderEpoch == p.leaderEpoch {
			continue
		}
		i, ok := index[p.Topic]
		if !ok {
			i = len(request.Topics)
			index[p.Topic] = len(request.Topics)
			request.Topics = append(request.Topics, kmsg.FetchRequestTopic{Topic: p.Topic, TopicID: p.topicID})
		}
		one := kmsg.NewFetchRequestTopicPartition()
		one.Partition = p.Partition
		one.FetchOffset = p.position
		one.CurrentLeaderEpoch = p.leaderEpoch
		one.PartitionMaxBytes = c.fetching.maxPartitionBytes
		if c.fetchMemory > 0 && !c.noPausedRecords {
			// Every partition may be paused while it holds its share.
			one.PartitionMaxBytes = min(one.PartitionMaxBytes, max(request.MaxBytes/int32(len(c.partitions)), p.batchBytes, minWireBytes))
		}
		request.Topics[i].Partitions = append(request.Topics[i].Partitions, one)
	}
	for tp, old := range f.session {
		if _, ok := partitions[tp]; incremental && !ok {
			request.ForgottenTopics = append(request.ForgottenTopics, kmsg.FetchRequestForgottenTopic{Topic: tp.Topic, TopicID: old.topicID, Partitions: []int32{tp.Partition}})
		}
	}
	return request, partitions
}

func (f *fetcher) continueSession(id int32) {
	switch {
	case id == 0: // the broker keeps no session, or has throttled the request
		f.sessionEpoch = 0
	case f.sessionEpoch == math.MaxInt32:
		f.sessionEpoch = 1
	default:
		f.sessionID = id
		f.sessionEpoch = f.sessionEpoch + 1
	}
}

func (c *Consumer) fetchFailedLocked(ctx context.Context, f *fetcher, err error) {
	incremental := f.sessionEpoch > 0
	f.sessionEpoch = 0
	if errors.Is(err, kerr.FetchSessionIDNotFound) {
		f.sessionID = 0
	}
	if code, _ := Code(err); ctx.Err() != nil || (code != 0 && incremental) {
		return // a full request follows at once
	}
	var failed []*partitionState
	for _, r := range f.session {
		if r.current() {
			c.retryOrFailLocked(r.state, err)
			failed = append(failed, r.state)
		}
	}
	retryTogether(failed)
}

// retryTogether gives partitions the earliest of their retry times, which differ by jitter.
// Otherwise the first would park a fetch, and the rest would wait for fetch.max.wait.ms,
// because a partition that has failed does not interrupt a fetch.
func retryTogether(partitions []*partitionState) {
	if len(partitions) == 0 {
		return
	}
	first := slices.MinFunc(partitions, func(a, b *partitionState) int { return a.retryAt.Compare(b.retryAt) })
	for _, p := range partitions {
		p.retryAt = first.retryAt
	}
}

// fetchResult is one decoded partition of a fetch response.
type fetchResult struct {
	partitionRequest
	fetchedRecords
	err        error
	end        int64
	replica    int32
	batchBytes int32
}

// decodeFetch decodes a response. It runs without mu.
func (c *Consumer) decodeFetch(broker kgo.BrokerMetadata, response *kmsg.FetchResponse, partitions map[TopicPartition]partitionRequest, limit *decodeLimit) []fetchResult {
	names := map[[16]byte]string{}
	for tp, r := range partitions {
		names[r.topicID] = tp.Topic
	}
	decompressor := &boundedDecompressor{Decompressor: c.fetching.decompressor, left: max(maxExpansion*int64(c.fetching.maxBytes), minDecompressedBytes)}
	var results []fetchResult
	limit.Decompressor = decompressor
	limit.shuffle(response)
	for _, t := range response.Topics {
		if response.Version >= 13 {
			t.Topic = names[t.TopicID]
		}
		for i := range t.Partitions {
			p := &t.Partitions[i]
			request, ok := partitions[TopicPartition{Topic: t.Topic, Partition: p.Partition}]
			if !ok {
				continue
			}
			options := decodeOptions(&c.fetching)
			options.Topic = t.Topic
			options.Partition = p.Partition
			options.Offset = request.position
			decompressor.begun = false
			decompressor.stopped = false
			lengthErr := checkFirstLength(p.RecordBatches)
			batchBytes := limit.cut(p)
			if c.onCompacted != nil && lacksOffsets(p.RecordBatches, request.position) {
				c.onCompacted(t.Topic, p.Partition)
			}
			decoded, next := decodePartition(options, p, limit.decompressor(), func(m kgo.FetchBatchMetrics) {
				for _, hook := range c.hooks.batchRead {
					hook.OnFetchBatchRead(broker, t.Topic, p.Partition, m)
				}
			})
			r := fetchResult{partitionRequest: request, err: limit.finish(cmp.Or(decoded.Err, lengthErr)), end: p.HighWatermark, replica: p.PreferredReadReplica, batchBytes: batchBytes}
			if c.isolation == 1 {
				r.end = p.LastStableOffset
			}
			if decompressor.stopped {
				r.err = nil
			} else if r.err != nil && len(decoded.Records) > 0 {
				// The records before a damaged batch are returned; the next fetch meets it again.
				r.err = nil
				next = decoded.Records[len(decoded.Records)-1].Offset + 1
			} else if r.err != nil && p.ErrorCode == 0 {
				r.err = fmt.Errorf("%w (at offset %d: %w)", kerr.CorruptMessage, request.position, r.err)
			}
			r.records = decoded.Records
			r.next = next
			r.nextEpoch = epochBefore(p.RecordBatches, next)
			c.hooks.onBuffered(r.records)
			results = append(results, r)
		}
	}
	return results
}

// A response is decompressed up to maxExpansion times fetch.max.bytes, but at least up to
// minDecompressedBytes. Batches beyond that are fetched again.
const (
	maxExpansion         = 5
	minDecompressedBytes = 16 << 20
)

// boundedDecompressor decompresses the batches of one response until its limit is reached.
// After that it decompresses one batch per partition, so that each makes progress.
type boundedDecompressor struct {
	kgo.Decompressor
	left    int64
	begun   bool // a batch of the current partition has been decompressed
	stopped bool // a batch of the current partition has been left for the next fetch
}

var errDecompressedEnough = errors.New("the response has reached its limit of decompressed bytes")

func (d *boundedDecompressor) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	d.stopped = d.begun && d.left <= 0
	if d.stopped {
		return nil, errDecompressedEnough
	}
	out, err := d.Decompressor.Decompress(src, codec)
	d.begun = true
	d.left = d.left - int64(len(out))
	return out, err
}

// epochBefore returns the leader epoch of the last batch that starts below an offset, or
// -1. The records cannot tell, because that batch may be a marker, aborted or empty.
func epochBefore(batches []byte, offset int64) int32 {
	const lengthAt, epochAt, magicAt = 8, 12, 16
	epoch := int32(-1)
	for len(batches) > magicAt && int64(binary.BigEndian.Uint64(batches)) < offset {
		size := epochAt + int64(binary.BigEndian.Uint32(batches[lengthAt:]))
		if size > int64(len(batches)) {
			break
		}
		epoch = -1
		if batches[magicAt] == 2 {
			epoch = int32(binary.BigEndian.Uint32(batches[epochAt:]))
		}
		batches = batches[size:]
	}
	return epoch
}

func (c *Consumer) applyFetchLocked(broker int32, r *fetchResult) {
	p := r.state
	if r.err == nil && r.end >= 0 && r.topicID == p.topicID {
		p.end = r.end // even after a seek: a session reports each value only once
	}
	if !r.current() || p.position != r.position || p.buffer != nil {
		c.discardLocked(r.records)
		return
	}
	switch outOfRange := errors.Is(r.err, kerr.OffsetOutOfRange); {
	case outOfRange && (broker != p.leader || r.leaderEpoch != p.leaderEpoch):
		p.replica = -1 // only the current leader can say
	case outOfRange:
		c.resetByPolicyLocked(p, fmt.Errorf("%w (offset %d)", r.err, p.position))
	case r.err != nil:
		c.retryOrFailLocked(p, r.err)
	default:
		p.failures = 0
		p.validated = r.leaderEpoch
		if r.batchBytes > 0 {
			p.batchBytes = r.batchBytes
		}
		if r.replica >= 0 {
			p.replica = r.replica
			p.replicaUntil = time.Now().Add(c.metadataAge)
		}
		if r.next > p.position {
			p.buffer = &fetchedRecords{records: r.records, next: r.next, nextEpoch: r.nextEpoch, broker: broker}
			c.ready = append(c.ready, p)
		}
	}
}

// closeFetchSessions frees the consumer's sessions on the brokers. All requests have ended.
func (c *Consumer) closeFetchSessions(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	var requests sync.WaitGroup
	for _, f := range c.fetchers {
		if f.sessionID == 0 {
			continue
		}
		request := kmsg.NewPtrFetchRequest()
		request.ReplicaID = -1
		request.SessionID = f.sessionID
		request.SessionEpoch = -1
		requests.Go(func() {
			_, _ = c.engine.Broker(int(f.broker)).Request(ctx, request) // the broker also evicts idle sessions
		})
	}
	requests.Wait()
}
