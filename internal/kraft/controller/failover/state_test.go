package failover

import (
	"slices"
	"testing"
	"time"

	"barnabas/internal/base/progress"
)

// reachable returns the states to which the table leads from a state without one event.
func reachable(from state, without event) []state {
	found := []state{from}
	for i := 0; i < len(found); i++ {
		for e, next := range transitions[found[i]] {
			if e != without && !slices.Contains(found, next) {
				found = append(found, next)
			}
		}
	}
	return found
}

func TestEveryTransitionKeepsTheRules(t *testing.T) {
	if got := reachable(responsive, reset); len(got) != len(transitions) {
		t.Errorf("of %d states, only %v are reachable", len(transitions), got)
	}
	for from := range transitions {
		for e := probeReached; e <= reset; e++ {
			to := from.after(e)
			signOfLife := e == probeReached || e == suspicionEnded
			for rule, broken := range map[string]bool{
				"a reset forgets everything":                  e == reset && to != responsive,
				"a sign of life drops a failure":              signOfLife && (to.hasOpenFailure() || to == awaitsSessionExpiry),
				"only a heartbeat revives a dead broker":      from == dead && to != dead && e != suspicionEnded && e != reset,
				"a response clears a broker that is not dead": e == probeReached && from != dead && to != responsive,
				"failed peers drop a failure":                 e == peersFailed && to.hasOpenFailure(),
				"only the peers confirm a failure":            to != from && to.isConfirmed() && e != peersResponded,
				"only a confirmed failure is declared":        to != from && !from.isConfirmed() && (e == deathDeclared || e == silenceDeclared),
				"only a declaration makes a broker dead":      to != from && to == dead && e != deathDeclared,
				"a silence begins only after the lease":       to == silent && from != silent && from != silenceConfirmed && e != leaseExpired,
				"a silence counts once":                       from == awaitsProbeResponse && (to == probesOverdue || to == silent),
				"a suspected network needs a sign of life":    from == awaitsSessionExpiry && to != from && !signOfLife && e != reset,
			} {
				if broken {
					t.Errorf("state %d and event %d lead to state %d, but %s", from, e, to, rule)
				}
			}
		}
	}
}

// step is something that happens to a cluster of brokers 1 and 2, of which 1 is judged.
type step func(*cluster)

// probeEnds ends the broker's next probe with a result.
func probeEnds(id int, result Result) step {
	return func(x *cluster) {
		broker := x.brokers[id-1]
		for range 10 {
			if !broker.inFlight {
				x.checkAfter(time.Millisecond)
			}
		}
		x.finish(broker.ID, result)
	}
}

func declare(cause Cause) step {
	return func(x *cluster) { x.Declare(Failure{Target: target(1), Cause: cause}, x.clock) }
}

// staySilent lets time pass in which broker 2 sends heartbeats and no probe ends.
func staySilent(d time.Duration) step {
	return func(x *cluster) {
		for left := d; left > 0; left -= progress.Period {
			x.heartbeat(2)
			x.stall(progress.Period)
		}
	}
}

// TestDetectorWalksTheTable brings a broker into each state through the API, and causes each event that the
// table lists for that state.
func TestDetectorWalksTheTable(t *testing.T) {
	const interval = 2 * time.Second
	disconnect := func(x *cluster) { x.Disconnected(target(1).Registration) }
	refuse := func(x *cluster) {
		if x.isConnected(x.brokers[0]) {
			disconnect(x)
		}
		probeEnds(1, Refused)(x)
	}
	stall := staySilent(progress.Timeout + progress.Period)
	fallSilent := staySilent(interval + progress.Timeout + progress.Period)
	ways := map[state][]step{
		responsive:          {disconnect},
		refusing:            {disconnect, staySilent(interval + progress.Timeout - progress.Period), refuse},
		refusalConfirmed:    {refuse, probeEnds(2, Reached)},
		dead:                {refuse, probeEnds(2, Reached), declare(ConnectionRefused)},
		probesOverdue:       {disconnect, stall},
		silent:              {disconnect, fallSilent},
		silenceConfirmed:    {disconnect, fallSilent, probeEnds(2, Reached)},
		awaitsProbeResponse: {disconnect, fallSilent, probeEnds(2, Reached), declare(Silent)},
		awaitsSessionExpiry: {refuse, probeEnds(2, Refused)},
	}
	causes := map[event]step{
		probeReached:       probeEnds(1, Reached),
		probeRefused:       refuse,
		responseOverdue:    stall,
		leaseExpired:       fallSilent,
		responseNotOverdue: func(x *cluster) { x.checkAfter(time.Second) },
		peersResponded:     probeEnds(2, Reached),
		peersFailed:        failPeer,
		suspicionEnded:     func(x *cluster) { x.heartbeat(1) },
		silenceDeclared:    declare(Silent),
		deathDeclared:      declare(ConnectionRefused),
		reset:              func(x *cluster) { x.Activate() },
	}
	// The wait of these brokers is overdue already, or their peer has responded already, so a second event follows.
	type transition struct {
		from state
		on   event
	}
	followedBy := map[transition]event{
		{from: refusalConfirmed, on: leaseExpired}:    peersResponded,
		{from: awaitsProbeResponse, on: probeRefused}: leaseExpired,
	}
	for from, row := range transitions {
		for e, want := range row {
			x := newCluster(t, interval, 1, 2)
			for _, step := range ways[from] {
				step(x)
			}
			if got := x.brokers[0].state; got != from {
				t.Fatalf("the way to state %d leads to state %d", from, got)
			}
			causes[e](x)
			if second, ok := followedBy[transition{from: from, on: e}]; ok {
				want = want.after(second)
			}
			if got := x.brokers[0].state; got != want {
				t.Errorf("state %d and event %d lead to state %d, want %d", from, e, got, want)
			}
		}
	}
}

// failPeer has both brokers fail a probe, broker 2 first.
func failPeer(x *cluster) {
	x.Disconnected(target(2).Registration)
	probeEnds(2, Refused)(x)
	probeEnds(1, Inconclusive)(x)
}
