package runtime

import (
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/streams/internal/config"
)

func TestPausedThreadCommitsAndThenRunsNothingUntilItResumes(t *testing.T) {
	forEachGuarantee(t, func(t *testing.T, addr, guarantee string) {
		r := newBusyRig(t, addr, guarantee)
		punctuations := 0
		r.thread.tasks[0].Time().ScheduleWallClock(0, 1, func(int64) { punctuations++ })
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
		stepUntil(t, "the task works again", r.step, func() bool { return r.processed == 2 && punctuations > 0 })
	})
}

func TestListenerFollowsReadiness(t *testing.T) {
	forEachGuarantee(t, func(t *testing.T, addr, guarantee string) {
		r := newBusyRig(t, addr, guarantee)
		changes := make(chan string, 10)
		r.config.StateChanged = func(state string) { changes <- state }
		end := r.watchState(t.Context())
		expect := func(when string, want string) {
			t.Helper()
			if state := testwait.Receive(t, "a call of the listener "+when, changes); state != want {
				t.Fatalf("%s, the state is %s", when, state)
			}
		}
		expect("at the start", config.Rebalancing)
		expect("with a running task", config.Running)
		check(t, r.follow(beginRebalance))
		expect("in a rebalance", config.Rebalancing)
		check(t, r.follow(func(p *plan) { p.rebalancing = false }))
		expect("after the rebalance", config.Running)
		check(t, r.thread.dropAll())
		expect("after a failure", config.Rebalancing)
		stepUntil(t, "the task has restarted", r.step, r.Ready)
		expect("after the restart", config.Running)
		r.fail(errSourcesChanged)
		check(t, r.thread.dropAll())
		expect("after a change of the topics", config.Rebalancing)
		r.fail(errFault)
		expect("after a final error", config.Stopping)
		end(errFault)
		expect("at the end", config.Failed)
	})
}
