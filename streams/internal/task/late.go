package task

import "time"

// lateLinesPerSecond bounds the lines that a task logs about single late records.
const lateLinesPerSecond = 10

// lateLog limits the rate of those lines.
type lateLog struct {
	second int64 // of the wall clock
	lines  int
	// unlogged counts the records that had no line of their own, since the last commit.
	unlogged int64
}

// Late counts and logs a record that an operator drops because its window has closed or expired.
func (t *Task) Late(operator string, timestampMs, operatorTimeMs int64) {
	t.config.Counters.Late.Add(1)
	l := &t.late
	if second := t.nowMs / 1000; second != l.second {
		l.second = second
		l.lines = 0
	}
	if l.lines == lateLinesPerSecond {
		l.unlogged++
		return
	}
	l.lines++
	topic, offset := t.unit.origin.Record()
	t.config.Log.Warn("a record is too late for its window", "operator", operator, "topic", topic, "partition", t.id.Partition,
		"offset", offset, "timestamp", time.UnixMilli(timestampMs).UTC(), "stream_time", time.UnixMilli(operatorTimeMs).UTC())
}

// logRemainingLate logs how many late records had no line of their own.
func (t *Task) logRemainingLate() {
	if t.late.unlogged > 0 {
		t.config.Log.Warn("more records were too late for their windows", "task", t.id.String(), "records", t.late.unlogged)
		t.late.unlogged = 0
	}
}
