package eventtime

import (
	"math"
	"slices"
)

// timer is a punctuator.
type timer struct {
	wallClock  bool
	next       int64 // the time at which the next call is due
	intervalMs int64
	run        func(timeMs int64)
	cancelled  bool
	level      *levelLimit // of the processor's level
}

// ScheduleStreamTime makes run due once per interval of stream time, and skips intervals that were missed. As in
// Kafka Streams, intervals are aligned to the epoch and the first call follows the first record. level is that of
// the processor, or NoWatermark.
//
// The time of the next call is not committed, and starts at 0 whenever the task starts. So after a crash or a
// rebalance, one call is due with the first record or release, even if the earlier run has made the call of that
// interval.
func (t *Task) ScheduleStreamTime(level int, intervalMs int64, run func(timeMs int64)) (cancel func()) {
	t.NoteUse()
	t.due.addInterval(intervalMs)
	return t.addTimer(&timer{intervalMs: intervalMs, run: run, level: t.limitOf(level)})
}

// ScheduleWallClock is ScheduleStreamTime for the wall clock. The first call is one interval after nowMs.
func (t *Task) ScheduleWallClock(nowMs, intervalMs int64, run func(timeMs int64)) (cancel func()) {
	return t.addTimer(&timer{wallClock: true, next: nowMs + intervalMs, intervalMs: intervalMs, run: run})
}

func (t *Task) addTimer(added *timer) (cancel func()) {
	t.timers = append(t.timers, added)
	t.onUndo(func() { added.cancelled = true })
	return func() {
		if !added.cancelled {
			added.cancelled = true
			t.onUndo(func() { added.cancelled = false })
		}
	}
}

func (t *Task) onUndo(step func()) {
	if t.config.Undo != nil {
		t.config.Undo(step)
	}
}

// HasTimers reports whether the task has a punctuator.
func (t *Task) HasTimers() bool { return len(t.timers) > 0 }

// HasStreamTimers reports whether the task has a stream-time punctuator. The timestamp of every record then counts.
func (t *Task) HasStreamTimers() bool {
	return slices.ContainsFunc(t.timers, func(s *timer) bool { return !s.wallClock })
}

// DueCall returns the most overdue call of the punctuators of one kind, and counts it as made. run is nil if
// none is due. nowMs is the time of that kind.
func (t *Task) DueCall(wallClock bool, nowMs int64) (run func(timeMs int64), timeMs int64) {
	var due *timer
	for _, s := range t.timers {
		isDue := s.wallClock == wallClock && !s.cancelled && s.next <= t.timeFor(s, nowMs)
		if isDue && (due == nil || s.next < due.next) {
			due = s
		}
	}
	if due == nil {
		t.timers = slices.DeleteFunc(t.timers, func(s *timer) bool { return s.cancelled })
		return nil, 0
	}
	timeMs = t.timeFor(due, nowMs)
	due.next += ((timeMs-due.next)/due.intervalMs + 1) * due.intervalMs
	return due.run, timeMs
}

// timeFor returns how much of the current time a punctuator may see.
func (t *Task) timeFor(s *timer, nowMs int64) int64 {
	if t.timersWait() && !s.wallClock {
		return min(nowMs, s.level.limit)
	}
	return nowMs
}

// SetMayOutrunWriters notes whether the task can get far ahead of its upstream tasks. A Thread does this for its tasks.
func (t *Task) SetMayOutrunWriters(mayOutrunWriters bool) { t.mayOutrunWriters = mayOutrunWriters }

// timersWait reports whether stream-time punctuators wait for the watermark. They do in three cases: the task may
// outrun its writers, it still owes calls that it has postponed, or an Immediate link has not yet given it a record
// that is known to be in time order.
//
// The last two matter after a rebalance has brought all writers into this thread. The repartition topic then still has
// unordered records from before, so the punctuators go on waiting until those records are processed and the postponed
// calls are made.
func (t *Task) timersWait() bool {
	// Punctuators run after their record has left the buffer. So when they run for the last unordered record, the next
	// offset can already be orderedFrom, and they must still wait.
	lastUnordered := func(in *Input) bool { return in.upstream.immediate && in.NextOffset() <= in.upstream.orderedFrom }
	return t.mayOutrunWriters || len(t.due.times) > 0 || slices.ContainsFunc(t.awaited, lastUnordered)
}

// nextMayOutrunWriters reports whether the next record can take the task far ahead of its upstream tasks. That is so
// while mayOutrunWriters is set, and while the next record of an Immediate link is not known to be in time order. A
// link that is not Immediate is never ordered, but it counts only through mayOutrunWriters.
func (t *Task) nextMayOutrunWriters() bool {
	// Unlike timersWait, this is called while the record is still in the buffer, so orderedFrom itself is in order.
	nextUnordered := func(in *Input) bool { return in.upstream.immediate && in.NextOffset() < in.upstream.orderedFrom }
	return t.mayOutrunWriters || slices.ContainsFunc(t.awaited, nextUnordered)
}

// nextCall returns the first due time at which a punctuator has a call before the goal of its level,
// or math.MaxInt64.
func (t *Task) nextCall() int64 {
	next := int64(math.MaxInt64)
	for _, s := range t.timers {
		if s.wallClock || s.cancelled || s.level.released >= s.level.goal {
			continue
		}
		i, _ := slices.BinarySearch(t.due.times, max(s.next, s.level.limit+1))
		if i < len(t.due.times) && t.due.times[i] <= s.level.goal {
			next = min(next, t.due.times[i])
		}
	}
	return next
}
