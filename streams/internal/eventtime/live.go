package eventtime

import (
	"time"

	"barnabas/client"
)

// A backlog shows the order of sending only by its timestamps. Live input shows it by the order of arrival, which
// does not depend on the producers' clocks.

const (
	// replayMs is how far the timestamps of one fetch must advance, in the past, to show that a producer
	// is sending history faster than it happened. A job that loads yesterday's orders into a running
	// application may cause no lag, but one fetch then spans minutes of event time, and must be ordered as
	// a backlog.
	replayMs = 60_000
	// maxArrivals bounds the arrivals that an input keeps. Further ones count as part of the last.
	maxArrivals = 1024
)

// liveness says whether a task keeps up with its input.
type liveness struct {
	live bool
	// byArrival is true while the order of arrival counts. With max.task.idle.ms a user has asked for timestamps.
	byArrival bool
	// observed is the time of the last round. replayed is that of the last round in which a fetch brought history, as
	// replayMs defines it.
	observed, replayed time.Time
	replaying          bool // whether the current round brings history
}

// arrivals is when the records of an input appeared in their partition.
type arrivals struct {
	// list has the arrivals of the records that are not processed, as far as they came while the task was live.
	list []arrival
	// emptyAt is the last round in which the partition had no further record. The consumer's lag comes from an earlier
	// fetch response, so the partition was really empty at some time between emptySince, the round before, and emptyAt.
	emptyAt, emptySince time.Time
	// The task has processed all records that the partition was known to have at processedAt. pendingAt is a later
	// moment, when the partition ended at pendingEnd. It becomes processedAt once the task has reached that offset.
	processedAt, pendingAt time.Time
	pendingEnd             int64
	greatestMs             int64 // the greatest record timestamp at the edge of a fetch
	// newest is the timestamp of the last record of the current round, or zero.
	newest time.Time
	ages   ages
}

// arrival is the offsets [from, to), which the thread first saw in the round at seen. The partition did not seem to
// have them in the round at after, and they were not written before earliest. Those two are the input's emptyAt and
// emptySince at the time.
type arrival struct {
	from, to              int64
	earliest, after, seen time.Time
}

// noteFetchTimestamps notes the newest timestamp of a fetch, and whether the fetch brings history; see replayMs.
func (in *Input) noteFetchTimestamps(records []*client.Record) {
	l := &in.task.liveness
	from := max(in.arrivals.greatestMs, records[0].Timestamp.UnixMilli())
	to := records[len(records)-1].Timestamp.UnixMilli()
	in.arrivals.greatestMs = max(from, to)
	in.arrivals.newest = records[len(records)-1].Timestamp
	l.replaying = l.replaying || min(to, l.observed.UnixMilli())-from > replayMs
}

// observe notes the consumer's position in the partition, and how many offsets follow it.
func (in *Input) observe(now time.Time, position, lag int64) {
	a := &in.arrivals
	end := position + lag
	next := position
	if len(in.records) > 0 {
		next = in.records[0].Offset
	}
	if in.task.liveness.byArrival && end > in.end {
		a.add(arrival{from: in.end, to: end, earliest: a.emptySince, after: a.emptyAt, seen: now})
	}
	a.dropBefore(next)
	if in.task.liveness.byArrival && !a.newest.IsZero() {
		a.ages.add(now.Sub(a.newest))
	}
	a.newest = time.Time{}
	in.fetched = position
	in.end = end
	if lag == 0 && !in.full {
		a.emptyAt = now
		a.emptySince = in.task.liveness.observed
	}
	if !a.pendingAt.IsZero() && next >= min(a.pendingEnd, end) {
		a.processedAt = a.pendingAt
		a.pendingAt = time.Time{}
	}
	if next >= end {
		a.processedAt = now
	} else if a.pendingAt.IsZero() {
		a.pendingAt = now
		a.pendingEnd = end
	}
}

func (a *arrivals) add(next arrival) {
	if len(a.list) < maxArrivals {
		a.list = append(a.list, next)
		return
	}
	last := &a.list[len(a.list)-1]
	last.to = next.to
	last.seen = next.seen
}

func (a *arrivals) dropBefore(offset int64) {
	for len(a.list) > 0 && a.list[0].to <= offset {
		a.list = a.list[1:]
	}
}

// headArrival returns the arrival of the first record, or nil if it is unknown.
func (in *Input) headArrival() *arrival {
	a := &in.arrivals
	offset := in.records[0].Offset
	a.dropBefore(offset)
	if len(a.list) == 0 || offset < a.list[0].from {
		return nil
	}
	return &a.list[0]
}

// processedAt returns a moment such that the task has processed all records that the input had by then. For an awaited
// input, that includes the results of all that its writers had to read at that moment. It is zero until the records
// from before the task's start are processed. processedAt applies the input's pending watermarks.
func (in *Input) processedAt() time.Time {
	if in.upstream == nil {
		return in.arrivals.processedAt
	}
	in.upstream.applyPending(in.NextOffset())
	return in.upstream.reached.checkStart.at
}

// updateLiveness decides whether the task's input is live. It is if, in every input, the task has processed the records
// from before its start, those from before the last fetch of history, and those that arrived longer ago than within. A
// task with one input has no order to choose, and never counts as live.
func (t *Task) updateLiveness(now time.Time, within time.Duration, byArrival bool) {
	l := &t.liveness
	l.observed = now
	if l.replaying {
		l.replayed = now
		l.replaying = false
	}
	l.live = len(t.inputs) > 1
	for _, in := range t.inputs {
		at := in.processedAt()
		pastBacklog := !at.IsZero() && !at.Before(l.replayed)
		keepsUp := now.Sub(at) <= within
		l.live = l.live && pastBacklog && keepsUp
	}
	l.byArrival = l.live && byArrival
}
