package eventtime

import (
	"testing"
	"time"

	"barnabas/client"
)

func stepIdle(task *Task, now time.Time) {
	for advance := range task.IdleSteps(now) {
		advance()
	}
}

// The timeout is a second. Durations count from the task's last record.
func TestHowFarAnIdleClockAdvances(t *testing.T) {
	const ms, second = time.Millisecond, time.Second
	wall := began.UnixMilli()
	hourAhead := began.Add(time.Hour).UnixMilli()
	for _, c := range []struct {
		name  string
		start int64
		steps []time.Duration
		want  int64
	}{
		{"just before the timeout", 5000, []time.Duration{second - ms}, 5000},
		{"at the timeout", 5000, []time.Duration{second}, 6000},
		{"just before the next step", 5000, []time.Duration{second, second + idleInterval - ms}, 6000},
		{"at the next step", 5000, []time.Duration{second, second + idleInterval}, 6100},
		{"a clock at time 0", 0, []time.Duration{second}, 1000},
		{"a clock without a time", -1, []time.Duration{second}, -1},
		{"a clock at the wall clock", wall, []time.Duration{second}, wall + 1000},
		{"a clock an hour ahead stands still", hourAhead, []time.Duration{second, time.Hour}, hourAhead},
		{"until the wall clock has caught up", hourAhead, []time.Duration{second, time.Hour + second}, hourAhead + 1000},
	} {
		task := newTask()
		clock := task.Clock("window")
		clock.Recover(c.start)
		task.AdvanceWhenIdle(second, clock)
		for _, step := range c.steps {
			stepIdle(task, began.Add(step))
		}
		if clock.Time() != c.want {
			t.Errorf("%s: the clock is at %d, want %d", c.name, clock.Time(), c.want)
		}
	}
}

// The clock has advanced from 0 for a second. Durations count from then, and the next step is at 2 s.
func TestOnlyTimeThatIsKnownToBeIdleCounts(t *testing.T) {
	const ms, now = time.Millisecond, 2 * time.Second
	for _, c := range []struct {
		name                     string
		lastRecord, own, writers time.Duration
		want                     int64
	}{
		{"all of it", 0, now, now, 3000},
		{"not that before a record", ms, now, now, 2999},
		{"not that after the listing of its inputs", 0, now - ms, now, 2999},
		{"not that after the check of its writers", 0, now, now - ms, 2999},
	} {
		task := newTask()
		in := addInput(task, InputConfig{Awaited: true})
		clock := task.Clock("window")
		clock.Recover(0)
		task.AdvanceWhenIdle(time.Second, clock)
		then := began.Add(time.Second)
		in.upstream.complete(0, task.newCheckStart(then))
		stepIdle(task, then)

		task.ResetIdle(then.Add(c.lastRecord))
		task.idle.knownUntil = then.Add(c.own)
		in.upstream.complete(0, task.newCheckStart(then.Add(c.writers)))
		stepIdle(task, then.Add(now))
		if clock.Time() != c.want {
			t.Errorf("%s: the clock is at %d, want %d", c.name, clock.Time(), c.want)
		}
	}
}

// newIdleRig has a task with an idle clock, and has just begun to list the end of its input.
func newIdleRig(t *testing.T) (*rig, *Task) {
	r := newRig(t, 0, Layout{Subtopologies: []Subtopology{{}}})
	task := r.start(0, 0, InputConfig{Topic: "in"})
	task.AdvanceWhenIdle(time.Second, task.Clock("window"))
	r.expect("at the start")
	return r, task
}

func TestTaskIsKnownToBeIdleOnceItHasFetchedUpToAListedEnd(t *testing.T) {
	for _, c := range []struct {
		name  string
		end   int64
		known bool
	}{
		{"it is at the end", 0, true},
		{"it lacks one record, although its lag is 0", 1, false},
		{"the broker is unreachable, and the lag stays 0", -1, false},
	} {
		r, task := newIdleRig(t)
		listed := r.now
		r.ends[client.TopicPartition{Topic: "in"}] = c.end
		r.respond()
		r.expect(c.name)
		if got := task.idle.knownUntil.Equal(listed); got != c.known {
			t.Errorf("%s: it is known to be idle until the listing: %v", c.name, got)
		}
	}
}

func TestIdleTimeStartsAgainOnlyAfterAnOutage(t *testing.T) {
	for firstEnd, want := range map[int64]bool{0: false, -1: true} {
		r, task := newIdleRig(t)
		r.ends[client.TopicPartition{Topic: "in"}] = firstEnd
		r.respond()
		clear(r.ends)
		r.expectAt(r.now.Add(idleListingInterval), "at the second listing")
		r.respond()
		if got := task.idle.since.Equal(r.now); got != want {
			t.Errorf("after a listing with the end %d, idle time starts again: %v", firstEnd, got)
		}
	}
}

func TestWhenTheInputsOfAnIdleTaskAreListedAgain(t *testing.T) {
	for waited, want := range map[time.Duration]int{idleListingInterval - time.Millisecond: 0, idleListingInterval: 1} {
		r, _ := newIdleRig(t)
		r.respond()
		r.expectAt(r.now.Add(waited), "without input")
		if len(r.jobs) != want {
			t.Errorf("after %v there are %d listings, want %d", waited, len(r.jobs), want)
		}
	}
}
