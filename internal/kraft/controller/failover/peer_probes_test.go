package failover

import (
	"slices"
	"testing"
	"time"

	"barnabas/internal/base/progress"
	"barnabas/internal/protocol/kafka"
)

// Broker 1 refuses two probes. Between them broker 2 responds as a peer, and broker 3 does what the row says.
func TestWhichPeerConfirmsAFailure(t *testing.T) {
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
			x.checkAfter(0)
			x.finish(1, Refused)
			x.checkAfter(0)
			x.finish(2, Reached)
			for _, result := range c.results {
				x.finish(3, result)
				x.checkAfter(0)
			}
			x.checkAfter(maxSuspectBackoff)
			x.finish(1, Refused)
			var want []Failure
			if c.failed {
				want = []Failure{{Target: target(1), Cause: ConnectionRefused}}
			}
			if got := x.TakeFailures(); !slices.Equal(got, want) {
				t.Errorf("the failures are %v, want %v", got, want)
			}
		})
	}
}

func TestPeerIsProbedOnceForAFailure(t *testing.T) {
	x := newCluster(t, 0, 1, 2, 3)
	x.Disconnected(target(1).Registration)
	x.checkAfter(0)
	x.finish(1, Refused)
	if got := x.checkAfter(0); !slices.Equal(got, []kafka.BrokerID{2, 3}) {
		t.Fatalf("the peers are %v", got)
	}
	x.finish(2, Reached)
	if got := x.checkAfter(maxSuspectBackoff); !slices.Equal(got, []kafka.BrokerID{1}) {
		t.Errorf("the brokers %v are probed while the other peer is awaited", got)
	}
}

// firstIDs returns the ids 1 to n.
func firstIDs(n int) (ids []kafka.BrokerID) {
	for id := range kafka.BrokerID(n) {
		ids = append(ids, id+1)
	}
	return ids
}

// runWithKilled checks throughout some time in which the killed brokers refuse probes and the others respond.
// It declares the failures, and returns their brokers.
func (c *cluster) runWithKilled(d time.Duration, killed []kafka.BrokerID) (declared []kafka.BrokerID) {
	for _, b := range c.brokers {
		if slices.Contains(killed, b.ID) && c.isConnected(b) {
			c.Disconnected(b.Registration)
		}
	}
	for end := c.clock.Add(d); ; {
		if len(c.checkAfter(0)) == 0 {
			if !c.clock.Before(end) {
				slices.Sort(declared)
				return declared
			}
			c.checkAfter(min(end.Sub(c.clock), progress.Period))
		}
		for len(c.inFlight) > 0 {
			id := c.inFlight[0].ID
			result := Reached
			if slices.Contains(killed, id) {
				result = Refused
			}
			c.finish(id, result)
		}
		for _, f := range c.TakeFailures() {
			if c.Declare(f, c.clock) {
				declared = append(declared, f.ID)
			}
		}
	}
}

func TestHowManyBrokersMayFailTogether(t *testing.T) {
	for _, c := range []struct {
		name           string
		probed, killed int
		local          []Broker // the broker of the controller's process
		failOver       bool
	}{
		{name: "a rack of three", probed: 12, killed: 4, failOver: true},
		{name: "a rack with exactly half of the brokers", probed: 12, killed: 6, failOver: true},
		{name: "more than half", probed: 12, killed: 7},
		{name: "a proxy in front of all", probed: 12, killed: 12},
		{name: "two of three", probed: 3, killed: 2},
		{name: "two of four", probed: 4, killed: 2, failOver: true},
		{name: "two of three combined nodes", probed: 2, killed: 2, local: []Broker{{Local: true}}},
		{name: "two of five combined nodes", probed: 4, killed: 2, local: []Broker{{Local: true}}, failOver: true},
		{name: "three of five combined nodes", probed: 4, killed: 3, local: []Broker{{Local: true}}},
		{name: "three of six combined nodes", probed: 5, killed: 3, local: []Broker{{Local: true}}, failOver: true},
		{name: "the same with a fenced local broker", probed: 5, killed: 3, local: []Broker{{Local: true, Fenced: true}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			x := newCluster(t, 0, firstIDs(c.probed)...)
			brokers := c.local
			for _, b := range x.brokers {
				brokers = append(brokers, b.Broker)
			}
			x.SetBrokers(brokers)
			var want []kafka.BrokerID
			if c.failOver {
				want = firstIDs(c.killed)
			}
			if got := x.runWithKilled(0, firstIDs(c.killed)); !slices.Equal(got, want) {
				t.Errorf("at once %v are declared dead, want %v", got, want)
			}
			if got := x.runWithKilled(10*time.Second, firstIDs(c.killed)); len(got) > 0 {
				t.Errorf("later %v are declared dead", got)
			}
		})
	}
}

func TestFailuresOneAfterAnother(t *testing.T) {
	for _, c := range []struct {
		name          string
		brokers, want int
		apart         time.Duration
	}{
		{name: "a proxy closes its listeners one by one", brokers: 12, apart: 10 * time.Millisecond, want: 6},
		{name: "each failure is still recent", brokers: 3, apart: recentFailureWindow - time.Nanosecond, want: 1},
		{name: "each failure is just no longer recent", brokers: 3, apart: recentFailureWindow, want: 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			x := newCluster(t, 0, firstIDs(c.brokers)...)
			var got []kafka.BrokerID
			for killed := range c.brokers {
				got = append(got, x.runWithKilled(c.apart, firstIDs(killed+1))...)
			}
			if !slices.Equal(got, firstIDs(c.want)) {
				t.Errorf("%v are declared dead, want the first %d", got, c.want)
			}
		})
	}
}

func TestSlowBrokerDoesNotBlockAnotherFailure(t *testing.T) {
	x := newCluster(t, 2*time.Second, 1, 2, 3)
	for stalls := range 3 {
		if stalls > 0 {
			x.heartbeat(1)
			x.finish(1, Reached)
		}
		for deadline := x.clock.Add(time.Minute); !x.Declare(Failure{Target: target(1), Cause: Silent}, x.clock); {
			if x.clock.After(deadline) {
				t.Fatal("broker 1 is not declared silent")
			}
			x.heartbeat(2)
			x.heartbeat(3)
			for _, id := range x.checkAfter(progress.Period) {
				if id != 1 {
					x.finish(id, Reached)
				}
			}
		}
	}
	x.Disconnected(target(2).Registration)
	probeEnds(2, Refused)(x)
	probeEnds(3, Reached)(x)
	if !x.Declare(Failure{Target: target(2), Cause: ConnectionRefused}, x.clock) {
		t.Error("broker 2 is not declared dead")
	}
}

func TestMajorityWaitsBrieflyForTheOtherPeers(t *testing.T) {
	x := newCluster(t, 0, 1, 2, 3, 4)
	x.Disconnected(target(1).Registration)
	x.checkAfter(0)
	x.finish(1, Refused)
	x.checkAfter(0)
	x.finish(2, Reached)
	x.finish(3, Reached)
	death := Failure{Target: target(1), Cause: ConnectionRefused}
	want := x.clock.Add(remainingPeersTimeout)
	x.checkAfter(remainingPeersTimeout - time.Nanosecond)
	if _, next := x.Due(x.clock); !next.Equal(want) || x.Declare(death, x.clock) {
		t.Fatalf("it does not wait until %v; the next call is at %v", want, next)
	}
	x.checkAfter(time.Nanosecond)
	x.finish(1, Refused)
	if got := x.TakeFailures(); !slices.Equal(got, []Failure{death}) {
		t.Errorf("the failures are %v", got)
	}
	if got := x.Unresponsive(death.Registration); !slices.Equal(got, []kafka.BrokerID{4}) {
		t.Errorf("the unresponsive brokers are %v", got)
	}
}

func TestSlowMajorityRestartsTheWaitOfASilentBroker(t *testing.T) {
	for took, want := range map[time.Duration]time.Duration{majorityTimeout - time.Nanosecond: 0, majorityTimeout: progress.Timeout} {
		x := newCluster(t, 2*time.Second, 1, 2)
		staySilent(3100 * time.Millisecond)(x) // broker 1 fails at the last check
		x.stall(took)
		x.finish(2, Reached)
		responded := x.clock
		for range 20 {
			if len(x.TakeFailures()) > 0 {
				break
			}
			staySilent(progress.Period)(x)
		}
		if got := x.clock.Sub(responded); got != want {
			t.Errorf("the peer took %v, and the failure came %v later, want %v", took, got, want)
		}
	}
}
