package task

import (
	"testing"
	"time"
)

func TestStopwatchChargesEachTaskUntilTheNextOneWorks(t *testing.T) {
	watch := new(Stopwatch)
	a := newFixture(t, true, nil)
	b := newFixture(t, true, nil)
	a.config.Stopwatch = watch
	b.config.Stopwatch = watch
	b.time.ScheduleWallClock(b.now.UnixMilli(), 1, func(int64) {})
	a.expect()
	b.now = time.Unix(1003, 0)
	succeed(t, b.Punctuate())
	a.now = time.Unix(1004, 0)
	a.expect()
	a.expect()
	watch.Stop(time.Unix(1006, 0))
	watch.Start(b.Task, time.Unix(1100, 0))
	watch.Stop(time.Unix(1107, 0))
	if a.Usage().Busy != 5*time.Second || b.Usage().Busy != 8*time.Second {
		t.Errorf("the tasks took %v and %v", a.Usage().Busy, b.Usage().Busy)
	}
}

func TestUsageShowsBufferedOffsetsLatencyAndTheLead(t *testing.T) {
	f := newFixture(t, true, nil)
	expect := func(want Usage) {
		t.Helper()
		if got := f.Usage(); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	f.add("s", 999_000, 998_000)
	f.SetPosition("s", 3)
	expect(Usage{Buffered: 3, LatencyMs: -1})
	f.expect("s999000", "s998000")
	expect(Usage{LatencyMs: 2000})

	f = newLoopFixture(t, nil)
	f.add("s", 999_000)
	f.expect("s999000")
	expect(Usage{LatencyMs: 1000, WatermarkLagMs: 999_000})
	f.Input("loop").Advance(0, 990_000)
	succeed(t, f.Flush())
	expect(Usage{LatencyMs: 1000, WatermarkLagMs: 9000})
}
