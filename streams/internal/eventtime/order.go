package eventtime

import (
	"math"
	"slices"
)

// Next returns the input whose first record is next, or nil if the task has to wait or that record is after
// untilMs. An input whose first record is not decoded comes before all others.
func (t *Task) Next(untilMs int64) *Input {
	in, _ := t.choose()
	if in == nil || !in.decoded {
		return in
	}
	if in.headTime > untilMs {
		return nil
	}
	in = in.earlierRecord()
	// Two inputs can each look up the table of the other.
	for range t.inputs {
		if in.records[0].Offset >= in.delay.waitFrom || in.waitsForTables() {
			return nil
		}
		rows := in.earlierRows()
		wait := false
		if rows == nil {
			rows, wait = in.laterRows()
		}
		if wait {
			return nil
		}
		if rows == nil {
			break
		}
		in = rows
	}
	return in
}

// NextTime returns the event time of the record that is next, or math.MaxInt64 if all inputs are used up. It
// is unknown while the task waits for an input, and until the first records are decoded. Inputs that wait for a
// cycle do not count, since other tasks must go on to end that wait.
func (t *Task) NextTime() (timeMs int64, known bool) {
	in, level := t.choose()
	if in != nil {
		return in.headTime, in.decoded
	}
	pending := func(in *Input) bool {
		return in.Level >= level && !in.passed() && (len(in.records) > 0 || !in.caughtUp)
	}
	return math.MaxInt64, level < len(t.frontiers) && !slices.ContainsFunc(t.inputs, pending)
}

// choose returns an input whose first record is not decoded, else the one whose first record is next by its
// timestamp, or nil if the task has to wait. If that record waits for a watermark, the higher levels go on,
// because the watermark may depend on them. level is the lowest one that does not wait.
func (t *Task) choose() (in *Input, level int) {
	for {
		in = t.oldest(level)
		if in == nil || !in.decoded || len(t.awaited) == 0 {
			return in, level
		}
		if admitted := t.admit(in); admitted != nil {
			return admitted, level
		}
		level = in.Level + 1
	}
}

// oldest is choose for the inputs from a level up, without regard to what upstream tasks may still send.
func (t *Task) oldest(level int) *Input {
	var oldest *Input
	wait := false
	for _, in := range t.inputs {
		switch {
		case in.Level < level:
		case len(in.records) == 0:
			wait = wait || (!in.caughtUp && !t.config.IgnoreLag) // KIP-695
		case in.passed():
		case !in.decoded:
			return in
		case oldest == nil || in.comesBefore(oldest):
			oldest = in
		}
	}
	if wait {
		return nil
	}
	return oldest
}

// comesBefore compares the decoded first records of two inputs by their timestamps, with tables first.
func (in *Input) comesBefore(other *Input) bool {
	return in.headTime < other.headTime || (in.headTime == other.headTime && ((in.Table && !other.Table) || other.looksUp(in)))
}

// admit returns the input to take a record from, if the oldest head is that of in. It returns nil if a
// repartition topic may still get a record that must come first.
func (t *Task) admit(in *Input) *Input {
	for _, other := range t.awaited {
		// A live record waits only for its tables. A row that waited could be overtaken by a record that
		// was sent after it with an older timestamp.
		if other == in || other.Level < in.Level || (t.liveness.live && !in.looksUp(other)) {
			continue
		}
		u := other.upstream
		u.reach(other.NextOffset())
		switch {
		case len(other.records) == 0, other.passed():
			if !u.reached.covers(in) {
				return nil
			}
		case !other.LookedUp || in.LookedUp || other.NextOffset() >= u.orderedFrom:
		// The rows of a table can be behind later ones, and a lookup must not miss them.
		case u.lowest[0] <= in.headTime:
			return other
		case u.fetched(other.position).covers(in):
		case other.full:
			return other
		default:
			return nil
		}
	}
	return in
}

// blocked reports whether the next record waits for a watermark.
func (t *Task) blocked() bool {
	in := t.oldest(0)
	return in != nil && in.decoded && t.admit(in) == nil
}

// UpdatesAhead reports whether the first record of an input is past the watermark of a level. A table that
// it updates must then keep the row that it replaces, for the lookups that upstream tasks still send.
func (t *Task) UpdatesAhead(in *Input, level int) bool {
	return t.frontiers[level].limited() && in.headTime > t.watermark(level, in)
}
