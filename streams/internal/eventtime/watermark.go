package eventtime

import (
	"math"
	"slices"
	"time"

	"barnabas/client"
)

// maxWatermarks bounds the watermarks that an input keeps for offsets that it has not reached.
const maxWatermarks = 64

// barrier is what a task's inputs had at the moment when a check of its upstream tasks began.
type barrier struct {
	at        time.Time
	eventTime int64
	ends      []int64 // in the order of the inputs
}

// newBarrier returns what the task's inputs are known to have now.
func (t *Task) newBarrier(now time.Time) *barrier {
	b := &barrier{at: now, eventTime: t.eventTime}
	for _, in := range t.inputs {
		b.ends = append(b.ends, max(in.position, in.end))
	}
	return b
}

// precedes reports whether the first record of an input was written before the barrier.
func (b *barrier) precedes(in *Input) bool {
	return in.index < len(b.ends) && in.records[0].Offset < b.ends[in.index]
}

// watermark says what the writers of a repartition topic no longer send from an offset on.
type watermark struct {
	offset int64
	// time is an event time that all writers had reached.
	time int64
	// barrier is a moment before which all writers had processed their input. It is never nil.
	barrier *barrier
}

// covers reports whether no record that the writers still send should precede the first record of an input.
func (w *watermark) covers(in *Input) bool { return in.headTime < w.time || w.barrier.precedes(in) }

// upstream is what a task knows about the writers of an input that it awaits.
type upstream struct {
	// reached is the last watermark whose offset is processed.
	reached watermark
	// pending has the later watermarks. Each includes those before it.
	pending []watermark
	// orderedFrom is the offset from which the records are in the time order of all writers.
	orderedFrom int64
	// immediate is that of the Link. Otherwise the records are never known to be in time order.
	immediate bool
	// lowest has, for an input that is looked up, each buffered timestamp that no later one is below.
	lowest []int64
}

func newUpstream() *upstream {
	return &upstream{reached: watermark{time: -1, barrier: new(barrier)}, orderedFrom: math.MaxInt64}
}

// Advance notes that the writers of an awaited input had reached an event time before they wrote the records
// from an offset on.
func (in *Input) Advance(offset, timeMs int64) {
	u := in.upstream
	if last := u.last(); timeMs > last.time {
		u.add(watermark{offset: max(offset, last.offset), time: timeMs, barrier: last.barrier})
	}
}

// complete notes that the writers have processed all input that existed at a barrier, and that the results
// are before an offset.
func (u *upstream) complete(offset int64, b *barrier) {
	last := u.last()
	u.add(watermark{offset: max(offset, last.offset), time: max(last.time, b.eventTime), barrier: b})
}

func (u *upstream) last() watermark {
	if len(u.pending) == 0 {
		return u.reached
	}
	return u.pending[len(u.pending)-1]
}

func (u *upstream) add(w watermark) {
	if len(u.pending) == maxWatermarks {
		// Fewer watermarks only make time advance in larger steps.
		for i := range maxWatermarks / 2 {
			u.pending[i] = u.pending[2*i+1]
		}
		u.pending = u.pending[:maxWatermarks/2]
	}
	u.pending = append(u.pending, w)
}

// reach applies the watermarks up to the next offset to process.
func (u *upstream) reach(offset int64) {
	for len(u.pending) > 0 && u.pending[0].offset <= offset {
		time := max(u.reached.time, u.pending[0].time)
		u.reached = u.pending[0]
		u.reached.time = time
		u.pending = slices.Delete(u.pending, 0, 1)
	}
}

// fetched returns the last watermark that applies to all records after the buffered ones.
func (u *upstream) fetched(position int64) *watermark {
	for i := len(u.pending) - 1; i >= 0; i-- {
		if u.pending[i].offset <= position {
			return &u.pending[i]
		}
	}
	return &u.reached
}

func (u *upstream) noteBuffered(records []*client.Record) {
	for _, r := range records {
		timestamp := r.Timestamp.UnixMilli()
		for len(u.lowest) > 0 && u.lowest[len(u.lowest)-1] > timestamp {
			u.lowest = u.lowest[:len(u.lowest)-1]
		}
		u.lowest = append(u.lowest, timestamp)
	}
}

func (u *upstream) notePopped(r *client.Record) {
	if len(u.lowest) > 0 && u.lowest[0] == r.Timestamp.UnixMilli() {
		u.lowest = u.lowest[1:]
	}
}

// watermark returns the event time that all inputs from a level up have reached, which for an awaited one is
// that of its writers. next is the input whose first record is about to be processed, or nil.
func (t *Task) watermark(level int, next *Input) int64 {
	lowest := t.directTime(level)
	for _, in := range t.awaited {
		if in.Level < level {
			continue
		}
		u := in.upstream
		u.reach(in.NextOffset())
		if in.decoded && in.NextOffset() >= u.orderedFrom && !in.mayHaveOvertaken() {
			u.reached.time = max(u.reached.time, in.headTime)
		}
		reached := u.reached.time
		if next != nil && u.reached.barrier.precedes(next) {
			reached = max(reached, next.headTime) // only for this record, which may yet be dropped
		}
		lowest = min(lowest, reached)
	}
	if !t.frontiers[level].limited() {
		return max(lowest, t.eventTime) // event time does not go back
	}
	return lowest
}

// directTime returns the event time that the inputs without an upstream have reached, from a level up. They
// can be overtaken by a higher level, and by the rows of a table behind a repartition, which only matters
// to a versioned store. In a task with neither, the result is math.MaxInt64.
func (t *Task) directTime(level int) int64 {
	lowest := int64(math.MaxInt64)
	if !t.config.Versioned && len(t.frontiers) == 1 {
		return lowest
	}
	for _, in := range t.inputs {
		switch {
		case in.upstream != nil, in.Level < level, in.passed(), len(in.records) == 0 && in.caughtUp:
		case in.decoded:
			lowest = min(lowest, max(in.eventTime, in.headTime))
		default:
			lowest = min(lowest, in.eventTime)
		}
	}
	return lowest
}
