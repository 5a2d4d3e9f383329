package eventtime

import (
	"math"
	"slices"
	"testing"
)

func TestWhichPunctuatorsAreDueAndInWhichOrder(t *testing.T) {
	for _, c := range []struct {
		name           string
		secondInterval int64 // that of the first is 100
		now            int64
		want           []string
	}{
		{"just before the interval ends", 100, 99, nil},
		{"both at its end, in the order of scheduling", 100, 100, []string{"first", "second"}},
		{"the more overdue one first", 99, 100, []string{"second", "first"}},
	} {
		task := newTask()
		var got []string
		task.ScheduleWallClock(0, 100, func(int64) { got = append(got, "first") })
		task.ScheduleWallClock(0, c.secondInterval, func(int64) { got = append(got, "second") })
		for range 3 {
			if run, timeMs := task.DueCall(true, c.now); run != nil {
				run(timeMs)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the calls are %v, want %v", c.name, got, c.want)
		}
	}
}

func TestOnlyARecordPastTheWatermarkPostponesACall(t *testing.T) {
	for timestamp, want := range map[int64][]int64{100: {200}, 101: {101, 200}} {
		in := awaitedAt100(200, timestamp)
		in.task.SetMayOutrunWriters(true)
		in.task.ScheduleStreamTime(0, 10, func(int64) {})
		take(in)
		take(in)
		if got := in.task.due.times; !slices.Equal(got, want) {
			t.Errorf("after a record at %d the calls at %v wait, want %v", timestamp, got, want)
		}
	}
}

// The upstream tasks have come together in one thread. Another input keeps the watermark at 100.
func TestPunctuatorsWaitThroughTheLastRecordThatIsNotInTimeOrder(t *testing.T) {
	for orderedFrom, want := range map[int64]int64{1: 100, 0: 200} {
		task := awaitedAt100().task
		in := addInput(task, InputConfig{Awaited: true}, 200)
		in.Advance(0, 100)
		in.upstream.immediate = true
		in.upstream.orderedFrom = orderedFrom
		task.ScheduleStreamTime(0, 10, func(int64) {})
		take(in)
		if _, got := task.DueCall(false, task.StreamTime()); got != want {
			t.Errorf("in time order from offset %d: the record at offset 0 gives a call at %d, want %d", orderedFrom, got, want)
		}
	}
}

// A call at 150 is postponed.
func TestAtWhichCallAReleaseStops(t *testing.T) {
	const nowhere = math.MaxInt64
	for _, c := range []struct {
		name           string
		level          int
		released, goal int64
		want           int64
	}{
		{"a call at the goal", 0, 100, 150, 150},
		{"a call just beyond it", 0, 100, 149, nowhere},
		{"a goal that is a millisecond away", 0, 149, 150, 150},
		{"a goal that is reached", 0, 150, 150, nowhere},
		{"a punctuator that no watermark applies to", NoWatermark, 100, 150, nowhere},
	} {
		task := newTask()
		task.ScheduleStreamTime(c.level, 10, func(int64) {})
		task.due.note(150)
		task.levels[0] = levelLimit{limit: c.released, released: c.released, goal: c.goal}
		if got := task.nextCall(); got != c.want {
			t.Errorf("%s: it stops at %d, want %d", c.name, got, c.want)
		}
	}
}
