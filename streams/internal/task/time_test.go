package task

import (
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"barnabas/client"
)

func TestSkippedUnitNeitherSchedulesNorCancelsNorMovesAClock(t *testing.T) {
	f := newFixture(t, true, nil)
	f.withOutput(Limits{}, HandlerResponse{Skip: true})
	var ran []string
	var cancel func()
	succeed(t, f.RunFinal(func() {
		cancel = f.time.ScheduleWallClock(f.now.UnixMilli(), 10, func(int64) { ran = append(ran, "kept") })
	}))
	succeed(t, f.run(Process, Origin{}, nil, func() {
		cancel()
		f.time.ScheduleWallClock(f.now.UnixMilli(), 10, func(int64) { ran = append(ran, "skipped") })
		f.time.Clock("c").Advance(5)
		f.Fail(Process, errors.New("bad"))
	}))
	f.now = f.now.Add(time.Second)
	succeed(t, f.Punctuate())
	if !slices.Equal(ran, []string{"kept"}) || f.time.Clock("c").Time() != -1 {
		t.Errorf("%v ran, and the clock is at %d", ran, f.time.Clock("c").Time())
	}
}

// flushNoter is a cache that notes its flushes.
type flushNoter struct{ f *fixture }

func (n flushNoter) Flush() error {
	n.f.order = append(n.f.order, "flush")
	return nil
}

func (flushNoter) Evict() {}

func TestTaskIsIdleOnlyWithoutAnyInputAndCountsThatTimeOnce(t *testing.T) {
	f := newFixture(t, true, nil)
	f.caches = []*cacheHandle{{StoreCache: flushNoter{f}, account: new(Account)}}
	clock := f.time.Clock("c")
	clock.Advance(0)
	f.time.AdvanceWhenIdle(time.Second, clock)
	after := func(when string, seconds time.Duration, want ...string) {
		f.order = nil
		f.now = f.now.Add(seconds * time.Second)
		before := clock.Time()
		succeed(t, f.Punctuate())
		if advance := time.Duration(clock.Time()-before) * time.Millisecond; advance > 0 {
			f.order = append(f.order, advance.String())
		}
		if !slices.Equal(f.order, want) || f.time.Drained() != (len(want) > 0) {
			t.Fatalf("%s: got %v, want %v; drained: %v", when, f.order, want, f.time.Drained())
		}
	}
	f.Input("s").SetCaughtUp(true)
	after("while an input lags", 10)
	f.Input("t").SetCaughtUp(true)
	after("without input", 2, "flush", "2s")
	after("still without input", 3, "flush", "3s")
	f.add("s", 1)
	after("while a record waits", 10)
}

func TestRestartKeepsTheGreatestTimesAndTheLeaderEpochs(t *testing.T) {
	s := client.TopicPartition{Topic: "s"}
	table := client.TopicPartition{Topic: "t"}
	f := newFixture(t, true, nil)
	f.Add("s", &client.Record{Offset: 4, LeaderEpoch: 1, Timestamp: time.UnixMilli(30)}, &client.Record{Offset: 5, LeaderEpoch: 2, Timestamp: time.UnixMilli(20)},
		&client.Record{Offset: 8, LeaderEpoch: 3, Timestamp: time.UnixMilli(10)})
	for _, want := range []struct {
		offset int64
		epoch  int32
	}{{offset: 5, epoch: 2}, {offset: 8, epoch: 3}, {offset: 9, epoch: 3}} {
		_, err := f.Process(1)
		succeed(t, err)
		restarted := newFixture(t, true, f.Offsets())
		if at := restarted.Offsets()[s]; at.Offset != want.offset || !reflect.DeepEqual(at.LeaderEpoch, &want.epoch) || restarted.time.StreamTime() != 30 {
			t.Errorf("the task resumes at %+v and the time %d, want %+v and 30", at, restarted.time.StreamTime(), want)
		}
	}

	// The offset of one input was committed by an earlier run.
	f.time.Clock("c").Advance(5)
	earlier := f.Offsets()
	f.time.Clock("c").Advance(9)
	if got := newFixture(t, true, client.Offsets{s: f.Offsets()[s], table: earlier[table]}).time.Clock("c").Time(); got != 9 {
		t.Errorf("the clock is at %d", got)
	}
}

// steps is a backlog of so many steps without any other effect.
type steps int

func (s *steps) Due() bool { return *s > 0 }

func (s *steps) Step() error {
	*s--
	return nil
}

func TestBacklogOfAForwardedEntryIsDoneAtOnceAndNeedsACommit(t *testing.T) {
	f := newFixture(t, true, nil)
	backlog := new(steps)
	f.AddBacklog(backlog)
	succeed(t, f.Flush())
	succeed(t, f.Forward(Origin{}, func() { *backlog = 3 }, nil))
	if f.Backlogged() || !f.NeedsCommit() {
		t.Errorf("%d steps remain; needs a commit: %v", *backlog, f.NeedsCommit())
	}
}
