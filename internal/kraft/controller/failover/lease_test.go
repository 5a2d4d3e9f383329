package failover

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"barnabas/internal/base/progress"
)

// The configured interval is 2 s. After its last heartbeat the broker loses its connection and responds to no probe.
func TestWhenASilentBrokersLeaseEnds(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name        string
		onProbation bool
		gaps        []time.Duration // between its heartbeats
		want        time.Duration   // from the last heartbeat to its failure
	}{
		{name: "its first heartbeat", want: 3000 * ms},
		{name: "a heartbeat on time", gaps: []time.Duration{2000 * ms}, want: 3000 * ms},
		{name: "at the end of the slack", gaps: []time.Duration{2050 * ms}, want: 3000 * ms},
		{name: "a late heartbeat", gaps: []time.Duration{2051 * ms}, want: 1000 * ms},
		{name: "one out of turn after a late one", gaps: []time.Duration{2051 * ms, 200 * ms}, want: 3000 * ms},
		{name: "a longer interval that was learned", gaps: []time.Duration{4000 * ms, 4000 * ms}, want: 5000 * ms},
		{name: "five a second after that", gaps: []time.Duration{4000 * ms, 4000 * ms, 200 * ms, 200 * ms}, want: 5000 * ms},
		{name: "one that shortens the learned interval", gaps: []time.Duration{20000 * ms, 20000 * ms, 1100 * ms}, want: 19900 * ms},
		{name: "on probation after a late heartbeat", onProbation: true, want: 1000 * ms},
		{name: "on probation after one on time", onProbation: true, gaps: []time.Duration{2000 * ms}, want: 3000 * ms},
	} {
		t.Run(c.name, func(t *testing.T) {
			x := newCluster(t, 2*time.Second, 1)
			if c.onProbation {
				x = backFromSilence(t)
			}
			for _, gap := range c.gaps {
				x.run(gap)
				x.heartbeat(1)
			}
			x.Disconnected(target(1).Registration)
			x.checkAfter(0)
			x.stall(c.want - time.Nanosecond)
			silence := Failure{Target: target(1), Cause: Silent}
			if len(x.TakeFailures()) > 0 || x.Declare(silence, x.clock) {
				t.Fatalf("it is silent before %v", c.want)
			}
			x.stall(time.Nanosecond)
			if len(x.TakeFailures()) != 1 || !x.Declare(silence, x.clock) {
				t.Errorf("it is not silent after %v", c.want)
			}
		})
	}
}

func TestLeaseDoesNotProtectAgainstARefusal(t *testing.T) {
	x := newCluster(t, 2*time.Second, 1)
	x.Disconnected(target(1).Registration)
	x.checkAfter(0)
	x.finish(1, Refused)
	if !x.Declare(Failure{Target: target(1), Cause: ConnectionRefused}, x.clock) {
		t.Error("the broker is not declared dead")
	}
}

func TestStallWithinALeaseRestartsAProbationOnce(t *testing.T) {
	x := backFromSilence(t)
	for heartbeat, want := range []bool{true, true, true, false} {
		if heartbeat == 0 {
			x.run(2 * time.Second)
		} else {
			x.stall(2 * time.Second)
		}
		x.heartbeat(1)
		if got := x.OnProbation(target(1).Registration); got != want {
			t.Fatalf("after heartbeat %d it is on probation: %v", heartbeat, got)
		}
	}
}

func TestStallWithinALeaseDoesNotHideTheNextSilence(t *testing.T) {
	x := newCluster(t, 2*time.Second, 1)
	r := target(1).Registration
	x.Disconnected(r)
	x.stall(1500 * time.Millisecond)
	x.Connected(r)
	x.heartbeat(1)
	x.finish(1, Inconclusive)
	x.run(time.Second)
	x.stall(3 * time.Second)
	if got := x.TakeFailures(); len(got) != 1 {
		t.Errorf("the failures are %v", got)
	}
}

func TestUnreachableBrokerIsProbedOnceForEachHeartbeat(t *testing.T) {
	x := newCluster(t, 2*time.Second, 1)
	r := target(1).Registration
	x.Disconnected(r)
	x.stall(1500 * time.Millisecond)
	x.finish(1, Inconclusive)
	x.Connected(r)
	for range 3 {
		x.heartbeat(1)
		x.checkAfter(0) // the probe starts at the time of the heartbeat
		x.finish(1, Inconclusive)
		if got := x.run(2 * time.Second); got > 0 {
			t.Fatalf("%d more probes follow the heartbeat", got)
		}
	}
}

// TestNoBrokerIsSilentWithinItsLease compares random events with the lease that the broker itself would assume.
func TestNoBrokerIsSilentWithinItsLease(t *testing.T) {
	const interval = 2 * time.Second
	rapid.Check(t, func(r *rapid.T) {
		x := newCluster(t, interval, 1)
		registration := target(1).Registration
		heard := x.clock
		leaseEnd := heard.Add(interval + progress.Timeout)
		for range 100 {
			switch rapid.IntRange(0, 5).Draw(r, "event") {
			case 0:
				if x.clock.Sub(heard) <= interval+progress.HeartbeatSlack {
					leaseEnd = x.clock.Add(interval + progress.Timeout)
				}
				heard = x.clock
				x.heartbeat(1)
			case 1:
				if x.isConnected(x.brokers[0]) {
					x.Disconnected(registration)
				} else {
					x.Connected(registration)
				}
			case 2:
				if len(x.inFlight) > 0 {
					x.finish(1, Result(rapid.IntRange(0, 2).Draw(r, "result")))
				}
			default:
				x.stall(time.Duration(rapid.IntRange(1, 1500).Draw(r, "milliseconds")) * time.Millisecond)
			}
			declared := x.Declare(Failure{Target: target(1), Cause: Silent}, x.clock)
			if declared && x.clock.Before(leaseEnd) {
				r.Fatalf("it is declared silent %v before its lease ends", leaseEnd.Sub(x.clock))
			}
		}
	})
}
