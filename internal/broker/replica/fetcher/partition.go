package fetcher

import (
	"container/heap"
	"errors"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// state is what a fetcher does about a partition.
type state int8

const (
	idle         state = iota // not read yet, or no longer assigned
	fetching                  // in the session, or about to be
	syncing                   // waits for Pool.Wake
	delayed                   // waits for retryAt
	listingStart              // needs the leader's log start offset
	listingEnd                // needs the leader's log end offset
	rebuilding                // needs the leader's answer to a step of its rebuild
	downloading               // waits for a checkpoint
	states
)

// partition is a fetcher's state of one partition. It outlives its assignment until the
// session has forgotten it.
type partition struct {
	*assignment // nil once the partition was removed
	key         key
	state       state
	started     bool     // the position has been read once
	at          Position // as read last

	inSession bool
	sent      Position // what the session has
	resend    bool     // name it in the next request even if its position is the same

	answeredIn uint64 // the round of the last response that had it
	servedIn   uint64 // the round of the last response that had records for it

	backoff   backoff
	retryAt   time.Time
	heapIndex int // in Fetcher.delayed, or -1

	isUnread, isChanged bool // it is in the fetcher's list of that name
}

// setState moves a partition to a state and has the next request look at it.
func (f *Fetcher) setState(p *partition, s state) {
	if p.heapIndex >= 0 {
		heap.Remove(&f.delayed, p.heapIndex)
	}
	f.counts[p.state]--
	f.counts[s]++
	p.state = s
	p.resend = p.resend || s != fetching
	if !p.isChanged {
		p.isChanged = true
		f.changed = append(f.changed, p)
	}
}

func (f *Fetcher) markUnread(p *partition) {
	if !p.isUnread {
		p.isUnread = true
		f.unread = append(f.unread, p)
	}
}

func (f *Fetcher) delay(p *partition, until time.Time) {
	f.setState(p, delayed)
	p.retryAt = until
	heap.Push(&f.delayed, p)
}

// partitionFailed retries a partition after a backoff, whatever the error: the other side
// may catch up with the metadata, space may be freed, a damaged segment may be replaced.
// It logs once for each series of errors.
func (f *Fetcher) partitionFailed(now time.Time, p *partition, err error) {
	if errors.Is(err, ErrNotFollowing) {
		f.setState(p, idle)
		return
	}
	limit := f.pool.o.Config.MaxBackoff
	delay := p.backoff.next(limit)
	f.delay(p, now.Add(delay))
	transient := isTransient(err)
	p.failed.Store(!transient)
	if (transient && delay < min(limit, persistent)) || !p.backoff.firstReport() {
		return
	}
	log := f.log.With("partition", p.Partition.TopicPartition().String(), "leader_epoch", p.LeaderEpoch, "fetch_offset", p.at.LogEnd, "error", err)
	switch {
	case transient && errors.As(err, new(rebuildError)):
		log.Warn("cannot yet rebuild a replica from tiered storage; retrying")
	case errors.Is(err, ErrMayBeElectable):
		log.Warn("a compacted log may have missed tombstones, and is copied again once the replica cannot be elected; if that lasts, reassign the replica")
	case transient:
		log.Warn("the leader keeps refusing to serve a partition; retrying")
	default:
		log.Error("cannot replicate a partition; retrying")
	}
}

// isTransient reports whether an error is expected while a change of the metadata has
// reached only one of the two brokers.
func isTransient(err error) bool {
	var code kafka.ErrorCode
	if !errors.As(err, &code) {
		return errors.Is(err, ErrNewerEpoch) || errors.Is(err, ErrMayBeElectable) ||
			errors.Is(err, remotelog.ErrNotReady) || errors.Is(err, remotelog.ErrNoSegment)
	}
	switch code {
	case kafka.ErrNotLeaderOrFollower, kafka.ErrUnknownLeaderEpoch, kafka.ErrFencedLeaderEpoch,
		kafka.ErrUnknownTopicOrPartition, kafka.ErrUnknownTopicID, kafka.ErrInconsistentTopicID,
		kafka.ErrLeaderNotAvailable, kafka.ErrReplicaNotAvailable, kafka.ErrKafkaStorageError,
		kafka.ErrOffsetOutOfRange, kafka.ErrOffsetNotAvailable:
		return true
	}
	return false
}

const (
	// firstBackoff is short because metadata usually reaches all brokers within milliseconds.
	firstBackoff = 4 * time.Millisecond
	// persistent is the backoff from which an expected error is logged.
	persistent = time.Second
)

// backoff is the exponential delay of a series of errors.
type backoff struct {
	delays   retry.Backoff
	reported bool
}

// next doubles the delay, up to limit. It is never zero, so that errors cannot spin.
func (b *backoff) next(limit time.Duration) time.Duration {
	return b.delays.Next(firstBackoff, max(limit, time.Millisecond))
}

// firstReport is true once in a series.
func (b *backoff) firstReport() bool {
	first := !b.reported
	b.reported = true
	return first
}

// reset ends the series and reports whether it was logged.
func (b *backoff) reset() bool {
	reported := b.reported
	*b = backoff{}
	return reported
}

// delayQueue is a heap of partitions ordered by retryAt.
type delayQueue []*partition

func (q delayQueue) Len() int           { return len(q) }
func (q delayQueue) Less(i, j int) bool { return q[i].retryAt.Before(q[j].retryAt) }

func (q delayQueue) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].heapIndex = i
	q[j].heapIndex = j
}

func (q *delayQueue) Push(x any) {
	p := x.(*partition)
	p.heapIndex = len(*q)
	*q = append(*q, p)
}

func (q *delayQueue) Pop() any {
	last := len(*q) - 1
	p := (*q)[last]
	(*q)[last] = nil
	p.heapIndex = -1
	*q = (*q)[:last]
	return p
}

// earliest is the first retryAt, or the zero time.
func (q delayQueue) earliest() time.Time {
	if len(q) == 0 {
		return time.Time{}
	}
	return q[0].retryAt
}
