package eventtime

import (
	"math"
	"slices"
)

// unlimited is the limit of a level that has seen no timestamp past its watermark.
const unlimited = math.MaxInt64

// NoWatermark is the level of an operator that no watermark applies to.
const NoWatermark = -1

// frontier keeps the event time of a level from passing its watermark (invariant 1). Records are processed
// as they come, but no window closes and nothing expires past the limit.
type frontier struct {
	// limit bounds the clocks, the stream time of punctuators and the retention of stores.
	limit int64
	// released is the limit up to which all results are out. While it is below limit, the clocks are
	// catching up.
	released int64
	// goal is where the limit is going, with a stop for each call of a punctuator. Until it is
	// released, no input is processed.
	goal int64
}

func frontierAt(timeMs int64) frontier {
	return frontier{limit: timeMs, released: timeMs, goal: timeMs}
}

func (f frontier) limited() bool { return f.released != unlimited }

func (t *Task) frontierOf(level int) *frontier {
	if level == NoWatermark {
		return new(frontierAt(unlimited))
	}
	return &t.frontiers[level]
}

// Ahead reports whether the task has processed a record that is past its watermark.
func (t *Task) Ahead() bool { return slices.ContainsFunc(t.frontiers, frontier.limited) }

// LeadMs returns how far the watermark keeps the task's clocks behind its event time.
func (t *Task) LeadMs() int64 {
	if !t.Ahead() {
		return 0
	}
	return max(t.eventTime-max(t.frontiers[0].released, 0), 0)
}

// Released returns the event time up to which all results of a level are out, or math.MaxInt64 if all are.
func (t *Task) Released(level int) int64 { return t.frontiers[level].released }

// Reached returns the event time up to which the stores of a level may expire once a step of the release has ended.
func (t *Task) Reached(level int) int64 {
	return min(t.frontiers[level].limit, t.watermark(level, nil))
}

// Limit stops each level at its watermark if the first record of an input is past it. It reports whether
// that has lowered what is Released.
func (t *Task) Limit(in *Input) (lowered bool) {
	for level, f := range t.frontiers {
		if watermark := t.watermark(level, in); in.headTime > watermark && !f.limited() {
			t.frontiers[level] = frontierAt(watermark)
			lowered = true
		}
	}
	return lowered
}

// nextLimit returns the limit that the watermark of a level allows. It is not below the current one.
func (t *Task) nextLimit(level int) int64 {
	limit := t.frontiers[level].limit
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
	for level, f := range t.frontiers {
		if t.nextLimit(level) > f.limit {
			return true
		}
	}
	return false
}

// Releasing reports whether the limits are on their way to the watermarks.
func (t *Task) Releasing() bool {
	for _, f := range t.frontiers {
		if f.released < f.goal {
			return true
		}
	}
	return false
}

// CatchingUp reports whether the clocks are on their way to the limits.
func (t *Task) CatchingUp() bool {
	return slices.ContainsFunc(t.frontiers, func(f frontier) bool { return f.released < f.limit })
}

// StartRelease makes the watermarks the goals. The task's caches must be flushed: an entry that was
// accepted under the old limit has to arrive downstream before its window closes there.
func (t *Task) StartRelease() {
	if t.Releasing() || !t.releasable() {
		return
	}
	for level := range t.frontiers {
		t.frontiers[level].goal = t.nextLimit(level)
	}
	t.raiseLimits()
}

// raiseLimits moves the limits toward their goals, as far as the next call of a punctuator.
func (t *Task) raiseLimits() {
	stop := t.nextCall()
	for level, f := range t.frontiers {
		t.frontiers[level].limit = max(f.limit, min(f.goal, stop))
	}
	t.changed = true
}

// Release takes one step while the task is Releasing, with its caches flushed. It moves one clock up to its
// limit, since what an operator has kept back must pass the operators after it before their clocks move. When
// all clocks have arrived it reports that, and the caller runs the punctuators that are due and calls EndRelease.
func (t *Task) Release() (arrived bool) {
	t.changed = true
	if !t.CatchingUp() {
		t.raiseLimits()
	}
	if c := t.firstBehind(); c != nil {
		c.time = min(c.seen, c.frontier.limit)
		return false
	}
	for level, f := range t.frontiers {
		t.frontiers[level].released = f.limit
	}
	t.countEarly()
	return true
}

// EndRelease notes that the punctuators have run up to the limits.
func (t *Task) EndRelease() { t.due.dropThrough(t.frontiers[0].released) }

// firstBehind returns the clock furthest upstream that has not reached its limit, or nil.
func (t *Task) firstBehind() (first *Clock) {
	for _, c := range t.clocks {
		if c.time < min(c.seen, c.frontier.limit) && (first == nil || c.precedes(first)) {
			first = c
		}
	}
	return first
}
