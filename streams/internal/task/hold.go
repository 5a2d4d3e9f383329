package task

import (
	"math"

	"barnabas/streams/internal/state"
)

// notHeld is the limit of a task that has seen no timestamp past its watermark.
const notHeld = math.MaxInt64

// hold keeps the event time of a task from passing its watermark. Records are processed as they come,
// but no window closes and nothing expires past the limit.
type hold struct {
	// limit bounds the clocks, the stream time of processors and the retention of stores.
	limit int64
	// released is the limit up to which all results are out. While it is below limit, the clocks are
	// catching up, and no input is processed.
	released int64
}

// Held reports whether the task has processed a record that is ahead of its upstream tasks.
func (t *Task) Held() bool { return t.hold.released != notHeld }

func (t *Task) releasing() bool { return t.hold.released < t.hold.limit }

// SetSpread notes whether upstream tasks run in several threads. Only then do punctuators wait for the
// watermark, which can make them skip intervals.
func (t *Task) SetSpread(spread bool) { t.spread = spread }

func (t *Task) punctuationTime() int64 {
	if t.spread {
		return min(t.streamTime, t.hold.limit)
	}
	return t.streamTime
}

// holdBefore starts to hold the task if the head of q is past the watermark.
func (t *Task) holdBefore(q *queue) {
	if watermark := t.watermark(q); q.headTime > watermark && !t.Held() {
		t.hold = hold{limit: watermark, released: watermark}
		t.limitStores(-1)
	}
}

// limitStores gives the limit to the stores, whose retention may catch up to an event time.
func (t *Task) limitStores(reached int64) {
	for _, s := range t.stores {
		if retained, ok := s.Layout.(state.Retained); ok && !s.spec.Global {
			retained.Limit(t.hold.limit, reached)
		}
	}
}

// releasable reports whether the watermark has passed the limit.
func (t *Task) releasable() bool {
	if t.hold.limit == notHeld {
		return false
	}
	watermark := t.watermark(nil)
	return watermark > t.hold.limit || watermark >= t.streamTime
}

// startRelease raises the limit to the watermark. The caches must be flushed: an entry that was
// accepted under the old limit has to arrive downstream before its window closes there.
func (t *Task) startRelease() {
	if t.releasing() || !t.releasable() || t.Backlogged() {
		return
	}
	watermark := t.watermark(nil)
	t.hold.limit = watermark
	if watermark >= t.streamTime {
		t.hold.limit = notHeld
	}
	t.limitStores(-1)
	t.changed = true
}

// release moves the clocks up to the limit, one at a time: what an operator has held back must pass
// the operators after it before their clocks move. It returns early, with the caches flushed, if a
// backlog remains.
func (t *Task) release() error {
	for t.releasing() {
		if err := t.flushCaches(); err != nil || t.Backlogged() {
			return err
		}
		t.changed = true
		if c := t.firstBehind(); c != nil {
			c.time = min(c.seen, t.hold.limit)
			continue
		}
		t.hold.released = t.hold.limit
		t.limitStores(min(t.hold.limit, t.watermark(nil))) // only now can no result reach an old window
		if err := t.punctuate(false, t.punctuationTime()); err != nil {
			return err
		}
		return t.flushCaches()
	}
	return nil
}

// firstBehind returns the clock furthest upstream that has not reached the limit, or nil.
func (t *Task) firstBehind() (first *Clock) {
	for _, c := range t.clocks {
		if c.time < min(c.seen, t.hold.limit) && (first == nil || c.rank < first.rank) {
			first = c
		}
	}
	return first
}
