package eventtime

import (
	"testing"
	"time"
)

func TestWhenInputIsLive(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name string
		// processed is the age of the last moment whose records are processed, and replayed that of the last history.
		processed, replayed time.Duration
		live                bool
	}{
		{"processed within the limit", maxLiveLag, time.Hour, true},
		{"just beyond it", maxLiveLag + ms, time.Hour, false},
		{"processed up to the last history", time.Second, time.Second, true},
		{"up to just before it", time.Second + ms, time.Second, false},
	} {
		task := newTask()
		for range 2 {
			addInput(task, InputConfig{}).observe(began.Add(-c.processed), 0, 0)
		}
		task.liveness.replayed = began.Add(-c.replayed)
		task.updateLiveness(began, maxLiveLag, true)
		if task.liveness.live != c.live {
			t.Errorf("%s: the input is live: %v", c.name, task.liveness.live)
		}
	}
}

func TestWhichFetchBringsHistory(t *testing.T) {
	yesterday := began.Add(-24 * time.Hour)
	for _, c := range []struct {
		name    string
		first   time.Time
		span    time.Duration
		history bool
	}{
		{"minutes of yesterday's orders", yesterday, 5 * time.Minute, true},
		{"just over a minute of them", yesterday, time.Minute + time.Millisecond, true},
		{"a minute of them", yesterday, time.Minute, false},
		{"minutes that reach into the future", began, 5 * time.Minute, false},
	} {
		r := newLookupRig(t)
		r.fetch("events", c.first.UnixMilli(), c.first.Add(c.span).UnixMilli())
		if got := r.tasks[0].liveness.replaying; got != c.history {
			t.Errorf("%s: it is history: %v", c.name, got)
		}
	}
}

// The partition ends at 10 in the first round, in which the consumer is at 0.
func TestUpToWhichRoundAnInputIsProcessed(t *testing.T) {
	second := began.Add(time.Second)
	for _, c := range []struct {
		name          string
		position, end int64 // in the second round
		want          time.Time
	}{
		{"just before the end of the first round", 9, 20, time.Time{}},
		{"at that end", 10, 20, began},
		{"just before the end of the second round", 19, 20, began},
		{"at that end too", 20, 20, second},
	} {
		in := addInput(newTask(), InputConfig{})
		in.observe(began, 0, 10)
		in.observe(second, c.position, c.end-c.position)
		if got := in.processedAt(); !got.Equal(c.want) {
			t.Errorf("%s: it is processed up to %v, want %v", c.name, got, c.want)
		}
	}
}

// Empty arrivals would use up the bounded list while a record waits.
func TestOnlyARoundWithNewOffsetsIsAnArrival(t *testing.T) {
	for lag, want := range map[int64]int{0: 1, 1: 2} {
		in := addInput(newTask(), InputConfig{}, 10)
		in.task.liveness.byArrival = true
		in.observe(began, 1, 0)
		in.observe(began.Add(time.Second), 1, lag)
		if got := len(in.arrivals.list); got != want {
			t.Errorf("with %d new offsets there are %d arrivals, want %d", lag, got, want)
		}
	}
}

func TestWhichOffsetsBelongToAnArrivalFrom1To3(t *testing.T) {
	for offset, want := range []bool{false, true, true, false} {
		in := addInput(newTask(), InputConfig{}, 10, 20, 30, 40)
		in.arrivals.add(arrival{from: 1, to: 3})
		for range offset {
			in.Pop()
		}
		if got := in.headArrival() != nil; got != want {
			t.Errorf("offset %d belongs to it: %v", offset, got)
		}
	}
}

func TestWhatMaxTaskIdleTurnsOn(t *testing.T) {
	for _, c := range []struct {
		maxTaskIdle              time.Duration
		live, byArrival, delayed bool
	}{
		{maxTaskIdle: -time.Millisecond},
		{maxTaskIdle: 0, live: true, byArrival: true},
		{maxTaskIdle: time.Millisecond, live: true, delayed: true},
	} {
		r := newRig(t, c.maxTaskIdle, Layout{Subtopologies: []Subtopology{{}}})
		task := r.start(0, 0, InputConfig{Topic: "a"}, InputConfig{Topic: "b"})
		r.expect("without records")
		if l := task.liveness; l.live != c.live || l.byArrival != c.byArrival {
			t.Errorf("%v: live: %v; by arrival: %v", c.maxTaskIdle, l.live, l.byArrival)
		}
		r.fetch("a", 10)
		if c.delayed {
			r.expect("before the delay")
			r.afterDelay()
		}
		r.expect(c.maxTaskIdle.String(), "a 10")
	}
}
