package eventtime

import "testing"

func TestOnlyARecordPastTheWatermarkPutsATaskAhead(t *testing.T) {
	for timestamp, want := range map[int64]bool{100: false, 101: true} {
		in := awaitedAt100(timestamp)
		clock := in.task.Clock("window")
		take(in, clock)
		if in.task.Ahead() != want || clock.Time() != 100 {
			t.Errorf("after a record at %d: Ahead = %v, and the clock is at %d", timestamp, in.task.Ahead(), clock.Time())
		}
	}
}

// The task has processed a record at 200 while its watermark was 100.
func TestClockFollowsTheWatermarkUpToTheEventTime(t *testing.T) {
	for _, c := range []struct {
		name         string
		watermark    int64
		moves, ahead bool
		clock        int64
	}{
		{"the watermark stays", 100, false, true, 100},
		{"it moves by a millisecond", 101, true, true, 101},
		{"it is just below the event time", 199, true, true, 199},
		{"it is at the event time", 200, true, false, 200},
		{"it is beyond", 300, true, false, 200},
	} {
		in := awaitedAt100(200)
		task := in.task
		clock := task.Clock("window")
		take(in, clock)
		task.Committed()
		in.Advance(1, c.watermark)
		needsCommit := task.NeedsCommit()
		task.StartRelease()
		if needsCommit != c.moves || task.Releasing() != c.moves || task.CatchingUp() != c.moves {
			t.Errorf("%s: NeedsCommit = %v, Releasing = %v, CatchingUp = %v", c.name, needsCommit, task.Releasing(), task.CatchingUp())
		}
		// One step moves the clock, and the next finds that all have arrived.
		if c.moves && (task.Release() || !task.Release()) {
			t.Errorf("%s: the release does not take two steps", c.name)
		}
		if clock.Time() != c.clock || task.Ahead() != c.ahead || task.Releasing() || task.CatchingUp() {
			t.Errorf("%s: the clock ends at %d with %+v", c.name, clock.Time(), task.levels[0])
		}
	}
}
