package quorum

import (
	"sync/atomic"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/peer"
)

// Traffic counts the work of the quorum since the start. Anyone may read it.
type Traffic struct {
	// Appended counts the records written as the leader, and Fetched those written as a follower.
	Appended, Fetched atomic.Int64
	// Commits counts the timed writes of the leader, and CommitNanos their time until the commit.
	// A write is timed unless an earlier one still is.
	Commits, CommitNanos atomic.Int64
	// Channel counts the requests to other nodes.
	Channel peer.Traffic
}

// Traffic returns the quorum's counters.
func (q *Quorum) Traffic() *Traffic { return &q.traffic }

// timedWrite is the write whose commit is being timed. The zero value is none.
type timedWrite struct {
	epoch kafka.LeaderEpoch
	end   kafka.Offset
	at    time.Time
}

// countAppended counts the leader's write of the offsets from first to the end of the log.
func (q *Quorum) countAppended(first kafka.Offset) {
	end := q.log.LogEnd()
	q.traffic.Appended.Add(int64(end - first))
	if q.timed.end == 0 || q.timed.epoch != q.machine.Epoch() {
		q.timed = timedWrite{epoch: q.machine.Epoch(), end: end, at: q.opts.Now()}
	}
}

// countCommitted ends the timing of a write that the high watermark has passed in its epoch.
func (q *Quorum) countCommitted(hw kafka.Offset) {
	if q.timed.end == 0 || q.timed.end > hw || q.timed.epoch != q.machine.Epoch() {
		return
	}
	q.traffic.CommitNanos.Add(int64(q.opts.Now().Sub(q.timed.at)))
	q.traffic.Commits.Add(1)
	q.timed = timedWrite{}
}
