package eventtime

import (
	"math"
	"slices"
)

// unlimited is the limit of a level that has seen no timestamp past its watermark.
const unlimited = math.MaxInt64

// NoWatermark is the level of an operator that no watermark applies to.
const NoWatermark = -1

// levelLimit keeps the event time of a level from passing its watermark (invariant 1).
//
// Suppose that one writer of a repartition topic has reached 12:00 in a backlog, and another only 9:00. If the reader's
// clocks followed the first writer's records, the windows up to 12:00 would close, and the second writer's records
// would be dropped as late. So the reader processes records as they come, but no window closes and nothing expires past
// the limit.
//
// The three fields are equal between releases, and unlimited while no record is past the watermark. A release sets
// goal, raises limit toward it, moves the clocks to limit, and then raises released. So released <= limit <= goal.
type levelLimit struct {
	// limit is the time to which Release moves the clocks, one by one. It also bounds the stream time of punctuators
	// that wait, and ExpiryTime.
	limit int64
	// released is the limit up to which all results are out, and the furthest that Clock.Advance moves a clock. While
	// it is below limit, the clocks are catching up.
	released int64
	// goal is where the limit is going, with a stop for each call of a punctuator. Until it is
	// released, no input is processed.
	goal int64
}

func limitAt(timeMs int64) levelLimit {
	return levelLimit{limit: timeMs, released: timeMs, goal: timeMs}
}

func (l levelLimit) limited() bool { return l.released != unlimited }

func (t *Task) limitOf(level int) *levelLimit {
	if level == NoWatermark {
		return new(limitAt(unlimited))
	}
	return &t.levels[level]
}

// Ahead reports whether the task has processed a record that is past its watermark.
func (t *Task) Ahead() bool { return slices.ContainsFunc(t.levels, levelLimit.limited) }

// WatermarkLagMs returns how far the watermark keeps the task's clocks behind its event time.
func (t *Task) WatermarkLagMs() int64 {
	if !t.Ahead() {
		return 0
	}
	return max(t.eventTime-max(t.levels[0].released, 0), 0)
}

// Released returns the event time up to which all results of a level are out, or math.MaxInt64 if all are.
func (t *Task) Released(level int) int64 { return t.levels[level].released }

// ExpiryTime returns the event time up to which the stores of a level may expire once a step of the release has ended.
func (t *Task) ExpiryTime(level int) int64 {
	return min(t.levels[level].limit, t.watermark(level, nil))
}

// SetLimitsFor is called before the head of an input is processed. It gives a limit, at the watermark, to each level
// that has none yet and whose watermark that record is past. It reports whether that has lowered what is Released.
func (t *Task) SetLimitsFor(in *Input) (lowered bool) {
	for level, l := range t.levels {
		if watermark := t.watermark(level, in); in.headTime > watermark && !l.limited() {
			t.levels[level] = limitAt(watermark)
			lowered = true
		}
	}
	return lowered
}

// nextLimit returns the limit that the watermark of a level allows, which is never below the current one. Once the
// watermark has reached the task's event time, nothing is left to keep back, and the result is unlimited.
func (t *Task) nextLimit(level int) int64 {
	limit := t.levels[level].limit
	if limit == unlimited {
		return unlimited
	}
	watermark := t.watermark(level, nil)
	if watermark >= t.eventTime {
		return unlimited
	}
	return max(limit, watermark)
}

// releasable reports whether a watermark has passed its limit.
func (t *Task) releasable() bool {
	for level, l := range t.levels {
		if t.nextLimit(level) > l.limit {
			return true
		}
	}
	return false
}

// Releasing reports whether the limits are on their way to the watermarks.
func (t *Task) Releasing() bool {
	for _, l := range t.levels {
		if l.released < l.goal {
			return true
		}
	}
	return false
}

// CatchingUp reports whether the clocks are on their way to the limits.
func (t *Task) CatchingUp() bool {
	return slices.ContainsFunc(t.levels, func(l levelLimit) bool { return l.released < l.limit })
}

// StartRelease begins a release up to the current watermarks, unless one is in progress or no watermark has passed its
// limit. The task's caches must be flushed: an entry that was accepted under the old limit has to arrive downstream
// before its window closes there.
func (t *Task) StartRelease() {
	if t.Releasing() || !t.releasable() {
		return
	}
	for level := range t.levels {
		t.levels[level].goal = t.nextLimit(level)
	}
	t.raiseLimits()
}

// raiseLimits moves the limits toward their goals, as far as the next call of a punctuator.
func (t *Task) raiseLimits() {
	stop := t.nextCall()
	for level, l := range t.levels {
		t.levels[level].limit = max(l.limit, min(l.goal, stop))
	}
	t.changed = true
}

// Release takes one step while the task is Releasing. The task's caches must be flushed before each step.
//
// A step moves only one clock to its limit, the one furthest upstream. The results that its operator then emits must
// pass the operators after it before their clocks move, or they would be late there. When no clock is behind, Release
// returns true. The caller then runs the punctuators that are due, and calls EndRelease.
func (t *Task) Release() (arrived bool) {
	t.changed = true
	if !t.CatchingUp() {
		t.raiseLimits()
	}
	if c := t.firstBehind(); c != nil {
		c.time = min(c.seen, c.level.limit)
		return false
	}
	for level, l := range t.levels {
		t.levels[level].released = l.limit
	}
	t.countEarlyRecords()
	return true
}

// EndRelease notes that the punctuators have run up to the limits.
func (t *Task) EndRelease() { t.due.dropThrough(t.levels[0].released) }

// firstBehind returns the clock furthest upstream that has not reached its limit, or nil.
func (t *Task) firstBehind() (first *Clock) {
	for _, c := range t.clocks {
		if c.time < min(c.seen, c.level.limit) && (first == nil || c.precedes(first)) {
			first = c
		}
	}
	return first
}
