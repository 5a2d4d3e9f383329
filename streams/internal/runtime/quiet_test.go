package runtime

import (
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/testnode"
)

// quietInterval is the time between two listings for idle tasks.
const quietInterval = 100 * time.Millisecond

func TestTimeIsIdleOnlyWhileTheInputsAreShownToBeAtTheirEnds(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t).Addr()
	for name, begin := range map[string]func(r *rig) (end func()){
		"fetches stall": func(r *rig) func() {
			check(r.t, r.thread.consumer.Pause(r.in))
			paused := time.Now() // a fetch in progress would still report the new end
			stepUntil(r.t, "fetches have ended", r.step, func() bool { return time.Since(paused) > quietInterval })
			r.write(r.in, "b=2")
			return func() { check(r.t, r.thread.consumer.Resume(r.in)) }
		},
		"a transaction is open": func(r *rig) func() {
			producer, err := client.NewProducer(client.Properties{"bootstrap.servers": addr, "transactional.id": r.in.Topic, "transaction.timeout.ms": "600000"})
			closeAtEnd(r.t, producer, err)
			check(r.t, producer.InitTransactions(r.working))
			check(r.t, producer.BeginTransaction())
			r.writeWith(producer, r.in, "b=2")
			r.write(r.in, "c=3")
			return func() { check(r.t, producer.AbortTransaction(r.working)) }
		},
		"the ends are unknown, and nothing is written": func(r *rig) func() {
			closed, err := client.NewAdmin(r.config.Admin)
			check(r.t, err)
			check(r.t, closed.Close())
			open := r.admin
			r.admin = closed
			return func() {
				r.thread.host.jobs.Wait()
				r.admin = open
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, addr, "processing.guarantee="+atLeastOnce, "isolation.level=read_committed")
			r.timing = r.topology.Timing(false) // the task awaits no upstream task
			r.thread.time = r.newTimeThread(r.thread.host)
			r.change(r.activate)
			start := time.Now()
			r.process("a=1")
			end := begin(r)
			began := time.Now()
			clock := r.thread.tasks[0].Time().Clock("idle")
			clock.Advance(0)
			r.thread.tasks[0].Time().AdvanceWhenIdle(time.Millisecond, clock)
			idle := func() time.Duration { return time.Duration(clock.Time()) * time.Millisecond }

			// The fault lasts for longer than all that could count as idle before it.
			before := began.Sub(start)
			stepUntil(t, "the fault has lasted", r.step, func() bool { return time.Since(began) > before+2*quietInterval })
			r.step()
			if idle() > before {
				t.Fatalf("%v count as idle, but the fault began after %v", idle(), before)
			}
			ended := time.Now()
			end()
			during := idle()
			stepUntil(t, "the task is idle again", r.step, func() bool { return idle() > during })
			if most := before + time.Since(ended); idle() > most {
				t.Errorf("%v count as idle, but only %v were outside the fault", idle(), most)
			}
		})
	}
}
