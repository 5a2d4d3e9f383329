package task

import (
	"context"
	"slices"
	"testing"
	"time"

	"barnabas/client"
)

// newDueFixture is a task that awaits the topic s, with a punctuator that notes its times.
func newDueFixture(t *testing.T, start client.Offsets, intervalMs int64) (f *fixture, calls *[]int64) {
	f = &fixture{t: t, now: time.Unix(1000, 0), offsets: map[string]int64{}}
	plan := &Plan{Sources: []*Source{{Topic: Topic{Name: "s"}, Open: func(*Task) Input { return &noting{f: f} }}}}
	var err error
	f.Task, err = New(ID{}, plan, Config{Context: context.Background(), Now: func() time.Time { return f.now }, Cache: NewCache(1<<20, true),
		Counters: new(Counters), Timing: Timing{Awaited: map[Topic]bool{{Name: "s"}: true}}}, start)
	succeed(t, err)
	f.Input("s").SetCaughtUp(true)
	f.time.SetMayOutrunWriters(true)
	calls = new([]int64)
	f.time.ScheduleStreamTime(0, intervalMs, func(timeMs int64) { *calls = append(*calls, timeMs) })
	return f, calls
}

var atTheStart = client.Offsets{{Topic: "s"}: client.At(0)}

func TestHeldPunctuatorGetsTheCallsOfLiveInput(t *testing.T) {
	f, calls := newDueFixture(t, atTheStart, 10)
	f.add("s", 9000, 25, 47, 12, 21, 5, 41, 9003)
	f.expect("s9000", "s25", "s47", "s12", "s21", "s5", "s41", "s9003")
	f.Input("s").Advance(8, 30)
	succeed(t, f.Flush())
	if want := []int64{5, 12, 21, 30}; !slices.Equal(*calls, want) {
		t.Fatalf("the calls up to the watermark are %v", *calls)
	}

	// An interrupted task makes one call at a time, and reports more work.
	*calls = nil
	f.config.TurnOver.Store(true)
	f.Input("s").Advance(8, 10_000)
	succeed(t, f.Flush())
	if !slices.Equal(*calls, []int64{41}) || ProgressOf(f.Offsets(), []client.TopicPartition{{Topic: "s"}}).Released(0) != 41 {
		t.Fatalf("the calls in an interrupted flush are %v, and the task commits %v", *calls, f.Offsets())
	}
	f.config.TurnOver.Store(false)
	f.expect()
	if !slices.Equal(*calls, []int64{41, 9000}) || f.time.Ahead() {
		t.Fatalf("the calls are %v; held: %v", *calls, f.time.Ahead())
	}
}

func TestRestartKeepsTheNumberOfWaitingCalls(t *testing.T) {
	f, _ := newDueFixture(t, atTheStart, 10)
	f.add("s", 4000, 1000, 3000, 2000)
	f.expect("s4000", "s1000", "s3000", "s2000")
	restarted, calls := newDueFixture(t, f.Offsets(), 10)
	restarted.Input("s").Advance(4, 5000)
	succeed(t, restarted.Flush())
	if want := []int64{1000, 2000, 3000, 4000}; !slices.Equal(*calls, want) {
		t.Fatalf("the calls are %v, want %v", *calls, want)
	}
}
