package eventtime

import "testing"

// The clock is at 100, and has seen 200.
func TestWhichTimestampChangesAClock(t *testing.T) {
	for _, c := range []struct {
		name                string
		released, timestamp int64
		time, seen          int64
		changed             bool
	}{
		{"the clock's own time", 150, 100, 100, 200, false},
		{"a millisecond more", 150, 101, 101, 200, true},
		{"the greatest so far, past the watermark", 100, 200, 100, 200, false},
		{"a millisecond more than that", 100, 201, 100, 201, true},
	} {
		in := awaitedAt100(200)
		clock := in.task.Clock("window")
		take(in, clock)
		in.task.Committed()
		in.task.levels[0] = limitAt(c.released)
		if got := clock.Advance(c.timestamp); got != c.time || clock.seen != c.seen || in.task.NeedsCommit() != c.changed {
			t.Errorf("%s: the clock is at %d and has seen %d; NeedsCommit = %v", c.name, got, clock.seen, in.task.NeedsCommit())
		}
	}
}
