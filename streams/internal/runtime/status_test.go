package runtime

import (
	"testing"
	"time"
)

func TestPausedThreadCommitsAndThenRunsNothingUntilItResumes(t *testing.T) {
	forEachGuarantee(t, func(t *testing.T, addr, guarantee string) {
		r := newBusyRig(t, addr, guarantee)
		punctuations := 0
		r.thread.tasks[0].Schedule(true, 1, func(int64) { punctuations++ })
		r.Pause()
		r.write(r.in, "b=2")
		for range 10 {
			r.step()
		}
		r.expectCommitted(1, "a=1")
		if r.processed != 1 || punctuations != 0 {
			t.Fatalf("%d records and %d punctuations", r.processed, punctuations)
		}
		r.Resume()
		until(t, "the task works again", r.step, func() bool { return r.processed == 2 && punctuations > 0 })
	})
}

func TestListenerFollowsReadiness(t *testing.T) {
	forEachGuarantee(t, func(t *testing.T, addr, guarantee string) {
		r := newBusyRig(t, addr, guarantee)
		changes := make(chan bool, 10)
		r.config.ReadyChanged = func(ready bool) { changes <- ready }
		stop := r.watchReady(t.Context())
		defer stop()
		expect := func(when string, want bool) {
			t.Helper()
			select {
			case ready := <-changes:
				if ready != want {
					t.Fatalf("%s, ready is %v", when, ready)
				}
			case <-time.After(time.Minute):
				t.Fatalf("%s, the listener is not called", when)
			}
		}
		expect("with a running task", true)
		check(t, r.follow(beginRebalance))
		expect("in a rebalance", false)
		check(t, r.follow(func(p *plan) { p.rebalancing = false }))
		expect("after the rebalance", true)
		check(t, r.thread.dropAll())
		expect("after a failure", false)
		until(t, "the task has restarted", r.step, r.Ready)
		expect("after the restart", true)
		stop()
		expect("at the stop", false)
	})
}
