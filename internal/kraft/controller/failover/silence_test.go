package failover

import (
	"slices"
	"testing"
	"time"

	"barnabas/internal/base/progress"
)

// awaitingProbe returns an active detector whose only broker has had a probe outstanding since now.
func awaitingProbe(t *testing.T, now time.Time) *Detector {
	d := &Detector{HeartbeatInterval: 2 * time.Second}
	b := Broker{ID: 2, Epoch: 10, Address: "a:1"}
	d.SetBrokers([]Broker{b})
	d.Due(now)
	d.Probed(b.Target, Reached, now)
	d.Activate()
	if probes, _ := d.Due(now); len(probes) != 1 {
		t.Fatalf("the probes are %v", probes)
	}
	return d
}

// runUntilFailure calls Due whenever the detector asks for it.
func runUntilFailure(t *testing.T, d *Detector, now time.Time) (Failure, time.Time) {
	for !now.IsZero() {
		_, next := d.Due(now)
		if failures := d.TakeFailures(); len(failures) > 0 {
			return failures[0], now
		}
		now = next
	}
	t.Fatal("no failure")
	return Failure{}, now
}

func TestPausedControllerJudgesNobody(t *testing.T) {
	began := time.Unix(1000, 0)
	d := awaitingProbe(t, began)
	resumed := began.Add(5 * time.Second)
	f, at := runUntilFailure(t, d, resumed)
	if waited := at.Sub(resumed); f.Cause != Silent || waited != progress.Timeout {
		t.Fatalf("the failure %v came %v after the pause", f, waited)
	}

	resumed = at.Add(5 * time.Second)
	if d.Declare(f, resumed) {
		t.Fatal("a failure from before a pause was declared")
	}
	f, at = runUntilFailure(t, d, resumed)
	if !d.Declare(f, at) || d.Declare(f, at) || d.Dead(f.Registration) {
		t.Error("the broker must be declared once, and not as dead")
	}
}

func TestHeartbeatOvertakesAFailure(t *testing.T) {
	began := time.Unix(1000, 0)
	d := awaitingProbe(t, began)
	f, at := runUntilFailure(t, d, began)
	d.HeartbeatReceived(f.Registration, at)
	if d.Declare(f, at) {
		t.Error("declared after a heartbeat")
	}
}

// The configured interval is 2 s.
func TestWhenABrokerIsProbedAfterItsHeartbeats(t *testing.T) {
	const ms = time.Millisecond
	const suspect = 0
	for _, c := range []struct {
		name   string
		gaps   []time.Duration // between its heartbeats
		stalls bool            // it responds to no probe in the last gap
		want   time.Duration   // from the last heartbeat to the first probe
	}{
		{name: "on time", gaps: []time.Duration{2000 * ms}, want: 2050 * ms},
		{name: "at the end of the slack", gaps: []time.Duration{2050 * ms}, want: 2050 * ms},
		{name: "just after it", gaps: []time.Duration{2051 * ms}, want: suspect},
		{name: "after 2.3 s", gaps: []time.Duration{2300 * ms}, want: suspect},
		{name: "after 2.3 s, and then on time", gaps: []time.Duration{2300 * ms, 2000 * ms}, want: 2050 * ms},
		{name: "twice after 2.3 s", gaps: []time.Duration{2300 * ms, 2300 * ms}, want: 2350 * ms},
		{name: "twice after 2.3 s, with a stall", gaps: []time.Duration{2300 * ms, 2300 * ms}, stalls: true, want: suspect},
		{name: "at its longer interval again", gaps: []time.Duration{2300 * ms, 2300 * ms, 2300 * ms}, want: 2350 * ms},
		{name: "just before its longer interval", gaps: []time.Duration{2300 * ms, 2300 * ms, 2299 * ms}, want: 2350*ms - ms/8},
		{name: "after half the configured interval", gaps: []time.Duration{2300 * ms, 2300 * ms, 1000 * ms}, want: 2350 * ms},
		{name: "five times a second for a minute", gaps: append([]time.Duration{2300 * ms, 2300 * ms}, slices.Repeat([]time.Duration{200 * ms}, 300)...), want: 2350 * ms},
		{name: "out of turn", gaps: []time.Duration{2300 * ms, 2300 * ms, 1500 * ms}, want: 2250 * ms},
	} {
		t.Run(c.name, func(t *testing.T) {
			x := newCluster(t, 2*time.Second, 1)
			for i, gap := range c.gaps {
				if c.stalls && i == len(c.gaps)-1 {
					x.stall(gap)
				} else {
					x.run(gap)
				}
				x.heartbeat(1)
			}
			if c.want == suspect {
				x.run(progress.Period) // ends a probe that is in flight
				for range 3 {
					if x.run(maxSuspectBackoff) == 0 {
						t.Fatal("it is not probed throughout the next interval")
					}
				}
				return
			}
			if x.run(c.want-time.Nanosecond) > 0 {
				t.Fatalf("it is probed before %v", c.want)
			}
			if x.run(time.Nanosecond) != 1 {
				t.Errorf("it is not probed after %v", c.want)
			}
		})
	}
}

func TestSilenceCountsOnlyWithAHeartbeatInterval(t *testing.T) {
	for interval, want := range map[time.Duration]int{0: 0, time.Millisecond: 1} {
		x := newCluster(t, interval, 1)
		x.stall(2 * progress.Timeout)
		if got := x.TakeFailures(); len(got) != want {
			t.Errorf("with an interval of %v the failures are %v", interval, got)
		}
	}
}

// backFromSilence returns a cluster whose only broker was declared silent, and has just sent its next heartbeat.
func backFromSilence(t *testing.T) *cluster {
	x := newCluster(t, 2*time.Second, 1)
	x.stall(4 * time.Second)
	if !x.Declare(Failure{Target: target(1), Cause: Silent}, x.clock) {
		t.Fatal("the broker is not declared silent")
	}
	x.heartbeat(1)
	x.finish(1, Reached)
	return x
}

func TestWhichHeartbeatEndsAProbation(t *testing.T) {
	for _, c := range []struct {
		name          string
		stall, steady time.Duration
		ends          bool
	}{
		{name: "after a steady run of the whole probation", steady: probationPeriod, ends: true},
		{name: "just before that", steady: probationPeriod - time.Millisecond},
		{name: "of a broker that gets the CPU for a moment every few seconds", stall: probationPeriod},
	} {
		x := backFromSilence(t)
		x.stall(c.stall)
		x.run(c.steady)
		x.heartbeat(1)
		if got := x.OnProbation(target(1).Registration); got == c.ends {
			t.Errorf("%s: it is on probation: %v", c.name, got)
		}
	}
}

func TestFencedBrokerIsProbedOnlyDuringItsProbation(t *testing.T) {
	for waited, want := range map[time.Duration]int{probationPeriod - time.Millisecond: 1, probationPeriod: 0} {
		x := backFromSilence(t)
		x.SetBrokers([]Broker{{Target: target(1), Fenced: true}})
		if got := x.checkAfter(waited); len(got) != want {
			t.Errorf("after %v the brokers %v are probed", waited, got)
		}
	}
}
