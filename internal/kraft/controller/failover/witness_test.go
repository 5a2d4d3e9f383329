package failover

import (
	"slices"
	"testing"

	"barnabas/internal/protocol/kafka"
)

// Broker 1 refuses two probes. Between them broker 2 responds as a witness, and broker 3 does what the row says.
func TestWhichWitnessConfirmsAFailure(t *testing.T) {
	for _, c := range []struct {
		name string
		// early says that the first probe of broker 3 starts before the failure.
		early   bool
		results []Result
		failed  bool
	}{
		{name: "it responds", results: []Result{Reached}, failed: true},
		{name: "it has not responded yet"},
		{name: "a proxy that restarts makes it refuse too", results: []Result{Refused}},
		{name: "a firewall that restarts drops its probe", results: []Result{Inconclusive}},
		{name: "it responds to a probe from before the failure", early: true, results: []Result{Reached}},
		{name: "it responds to that probe and to the next", early: true, results: []Result{Reached, Reached}, failed: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			x := newCluster(t, 0, 1, 2, 3)
			x.Disconnected(target(1).Registration)
			if c.early {
				x.Disconnected(target(3).Registration)
			}
			x.lookAfter(0)
			x.finish(1, Refused)
			x.lookAfter(0)
			x.finish(2, Reached)
			for _, result := range c.results {
				x.finish(3, result)
				x.lookAfter(0)
			}
			x.lookAfter(maxSuspectPause)
			x.finish(1, Refused)
			var want []Verdict
			if c.failed {
				want = []Verdict{{Target: target(1), Cause: ConnectionRefused}}
			}
			if got := x.Verdicts(); !slices.Equal(got, want) {
				t.Errorf("the verdicts are %v, want %v", got, want)
			}
		})
	}
}

func TestWitnessIsProbedOnceForAFailure(t *testing.T) {
	x := newCluster(t, 0, 1, 2, 3)
	x.Disconnected(target(1).Registration)
	x.lookAfter(0)
	x.finish(1, Refused)
	if got := x.lookAfter(0); !slices.Equal(got, []kafka.BrokerID{2, 3}) {
		t.Fatalf("the witnesses are %v", got)
	}
	x.finish(2, Reached)
	if got := x.lookAfter(maxSuspectPause); !slices.Equal(got, []kafka.BrokerID{1}) {
		t.Errorf("the brokers %v are probed while the other witness is awaited", got)
	}
}
