package eventtime

import (
	"testing"
	"time"

	"barnabas/client"
)

var inputB = client.TopicPartition{Topic: "b"}

func newDelayRig(t *testing.T) *rig {
	r := newRig(t, time.Second, Layout{Subtopologies: []Subtopology{{}}})
	r.start(0, 0, InputConfig{Topic: "a"}, InputConfig{Topic: "b"})
	return r
}

// afterDelay lets max.task.idle.ms pass, and responds to the listing that is then due.
func (r *rig) afterDelay() {
	r.t.Helper()
	r.now = r.now.Add(time.Second + delaySlack)
	r.expect("before the listing has ended")
	r.respond()
}

func TestRecordsWaitForAListingOfAllInputsThatBeganAfterThem(t *testing.T) {
	r := newDelayRig(t)
	r.fetch("a", 10)
	r.expect("before a listing")
	r.ends[inputB] = -1
	r.afterDelay()
	r.ends[inputB] = 0
	r.fetch("a", 20)
	r.expect("after a listing that lacks an input")
	r.respond()
	r.expect("after the next listing", "a 10")
	r.ends[inputB] = 1
	r.afterDelay()
	r.expect("before the other input is fetched up to its end")
	r.fetch("b", 30)
	r.expect("when it is", "a 20")
}

func TestOverdueRecordBypassesOnlyRecordsThatWereWrittenAfterItBecameReady(t *testing.T) {
	for name, c := range map[string]struct {
		end, lag int64
		want     []string
	}{
		"written later":         {end: 1, want: []string{"a 900"}},
		"written earlier":       {end: 2},
		"in an input that lags": {end: 1, lag: 1},
	} {
		r := newDelayRig(t)
		r.fetch("b", 5)
		r.fetch("a", 900)
		r.expect(name)
		r.ends[inputB] = c.end
		r.afterDelay()
		// A later listing makes a further record ready, which is not overdue.
		r.fetch("a", 901)
		r.lags[inputB] = 1
		r.expect(name, "b 5")
		r.afterDelay()
		r.fetch("b", 10)
		r.lags[inputB] = c.lag
		r.expect(name)
		r.now = r.now.Add(time.Second + delaySlack)
		r.expect(name, c.want...)
	}
}

func TestOverdueRecordDoesNotBypassATaskThatHasStartedSinceItBecameReady(t *testing.T) {
	r := newRig(t, time.Second, Layout{Subtopologies: []Subtopology{{Merged: true}}})
	r.assigned[0] = 2
	r.start(0, 0, InputConfig{Topic: "a"})
	r.fetch("a", 900)
	r.expect("before a listing")
	r.afterDelay()
	r.start(0, 1, InputConfig{Topic: "a"})
	second := client.TopicPartition{Topic: "a", Partition: 1}
	r.input(second).SetPosition(7)
	r.fetchFrom(second, 5)
	r.now = r.now.Add(2 * (time.Second + delaySlack))
	r.expect("while the older records of the new task wait")
}

// A record of b is seen first, and one of a a millisecond later. Durations count from the first.
func TestWhenDelayedRecordsAreListedAndBecomeReady(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name   string
		full   bool
		listed time.Duration
		want   []string
	}{
		{name: "just before the delay and the slack have passed", listed: time.Second + delaySlack - ms},
		{name: "when they have", listed: time.Second + delaySlack, want: []string{"b 10", "a 20"}},
		{name: "with a full buffer, just before the delay has passed", full: true, listed: time.Second - ms},
		{name: "with a full buffer, when it has", full: true, listed: time.Second, want: []string{"b 10", "a 20"}},
	} {
		r := newDelayRig(t)
		r.fetch("b", 10)
		r.expect(c.name)
		first := r.now
		r.fetch("a", 20)
		r.input(inputB).SetFull(c.full)
		r.expect(c.name)
		r.expectAt(first.Add(c.listed), c.name)
		r.respond()
		r.expect(c.name, c.want...)
	}
}

func TestListingMakesReadyTheRecordsThatHaveWaitedForTheWholeDelay(t *testing.T) {
	for waited, want := range map[time.Duration][]string{time.Second: {"a 10", "a 20"}, time.Second - time.Millisecond: {"a 10"}} {
		r := newDelayRig(t)
		r.fetch("a", 10)
		r.expect("with the first record")
		listed := r.now.Add(time.Second + delaySlack)
		r.fetch("a", 20)
		r.expectAt(listed.Add(-waited), "with the second")
		r.expectAt(listed, "at the listing")
		r.respond()
		r.expect("after the second record has waited for "+waited.String(), want...)
	}
}

func TestRecordIsOverdueTwoDelaysAfterItBecameReady(t *testing.T) {
	const overdue = 2 * (time.Second + delaySlack)
	for waited, want := range map[time.Duration][]string{overdue - time.Millisecond: nil, overdue: {"a 900"}} {
		r := newDelayRig(t)
		r.input(inputB).SetPosition(7)
		r.ends[inputB] = 7
		r.fetch("a", 900)
		r.expect("before the listing")
		r.afterDelay()
		readyAt := r.now
		r.fetch("b", 10)
		r.expectAt(readyAt.Add(waited), waited.String()+" after it became ready", want...)
	}
}

func TestDelayedInputIsCaughtUpAtItsListedEnd(t *testing.T) {
	for position, want := range map[int64]bool{9: false, 10: true} {
		d := inputDelay{listedEnd: 10}
		if got := d.hasFetched(position); got != want {
			t.Errorf("at %d of 10 it is caught up: %v", position, got)
		}
	}
}
