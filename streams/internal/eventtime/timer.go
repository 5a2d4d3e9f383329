package eventtime

import (
	"math"
	"slices"
)

// timer is a punctuator.
type timer struct {
	wallClock  bool
	next       int64
	intervalMs int64
	run        func(timeMs int64)
	cancelled  bool
	frontier   *frontier // of the processor's level
}

// ScheduleStreamTime makes run due once per interval of stream time, and skips intervals that were missed. As in
// Kafka Streams, intervals are aligned to the epoch and the first call follows the first record. level is that of
// the processor, or NoWatermark.
func (t *Task) ScheduleStreamTime(level int, intervalMs int64, run func(timeMs int64)) (cancel func()) {
	t.NoteUse()
	t.due.addInterval(intervalMs)
	return t.addTimer(&timer{intervalMs: intervalMs, run: run, frontier: t.frontierOf(level)})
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
		if s.wallClock == wallClock && !s.cancelled && s.next <= t.timeFor(s, nowMs) && (due == nil || s.next < due.next) {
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
		return min(nowMs, s.frontier.limit)
	}
	return nowMs
}

// SetSpread notes whether the task can get far ahead of its upstream tasks. A Thread does this for its tasks.
func (t *Task) SetSpread(spread bool) { t.spread = spread }

// timersWait reports whether stream-time punctuators wait for the watermark. They go on doing so after the upstream
// tasks have come together in one thread, until the records from before that are processed and the calls have caught up.
func (t *Task) timersWait() bool {
	unordered := func(in *Input) bool { return in.upstream.immediate && in.NextOffset() <= in.upstream.orderedFrom }
	return t.spread || len(t.due.times) > 0 || slices.ContainsFunc(t.awaited, unordered)
}

// inTimeOrder reports whether the next records of all repartition topics are in time order.
func (t *Task) inTimeOrder() bool {
	unordered := func(in *Input) bool { return in.upstream.immediate && in.NextOffset() < in.upstream.orderedFrom }
	return !t.spread && !slices.ContainsFunc(t.awaited, unordered)
}

// nextCall returns the first due time at which a punctuator has a call before the goal of its level,
// or math.MaxInt64.
func (t *Task) nextCall() int64 {
	next := int64(math.MaxInt64)
	for _, s := range t.timers {
		if s.wallClock || s.cancelled || s.frontier.released >= s.frontier.goal {
			continue
		}
		i, _ := slices.BinarySearch(t.due.times, max(s.next, s.frontier.limit+1))
		if i < len(t.due.times) && t.due.times[i] <= s.frontier.goal {
			next = min(next, t.due.times[i])
		}
	}
	return next
}
