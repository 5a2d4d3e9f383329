package failover

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// TestInvariants drives one broker through random events and compares each failure with
// a model of the rule.
func TestInvariants(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var (
			d        Detector
			now      = time.Unix(1000, 0)
			b        = Broker{ID: 2, Epoch: 10, Address: "a:1"}
			inFlight []Target
			open     int

			active, reached, declared, settled, alive bool
		)
		d.SetBrokers([]Broker{b})
		for range 200 {
			switch rapid.IntRange(0, 11).Draw(t, "event") {
			case 0:
				d.Activate()
				active = true
				settled = false
			case 1:
				d.Resign()
				active = false
			case 2:
				d.Connected(b.Registration)
				if got, want := d.HeartbeatReceived(b.Registration, now), declared && !alive; got != want {
					t.Fatalf("HeartbeatReceived = %v, want %v", got, want)
				}
				open = open + 1
				alive = declared
			case 3, 4, 5:
				if open > 0 {
					d.Disconnected(b.Registration)
					open--
				}
			case 6:
				alive = alive || (b.Fenced && declared)
				b.Fenced = !b.Fenced
			case 7:
				for ; open > 0; open-- {
					d.Disconnected(b.Registration)
				}
				b.Epoch++
				reached = false
				declared = false
				settled = false
				alive = false
			default:
				if len(inFlight) == 0 {
					break
				}
				target := inFlight[0]
				result := Result(rapid.IntRange(0, 2).Draw(t, "result"))
				inFlight = inFlight[1:]
				want := target == b.Target && result == Refused && reached && active && open == 0 && !b.Fenced && !settled && !alive
				d.Probed(target, result, now)
				failure := Failure{Target: b.Target, Cause: ConnectionRefused}
				if got := d.TakeFailures(); slices.Contains(got, failure) != want || len(got) > 1 {
					t.Fatalf("TakeFailures = %v, want a refusal: %v", got, want)
				}
				reached = reached || (target == b.Target && result == Reached)
				if want {
					if !d.Declare(failure, now) || d.Declare(failure, now) {
						t.Fatal("Declare must succeed exactly once")
					}
					declared = true
					settled = true
				}
			}
			d.SetBrokers([]Broker{b})
			now = now.Add(maxVerifyBackoff)
			probing := len(inFlight) > 0 && inFlight[len(inFlight)-1] == b.Target
			want := !probing && !b.Fenced && (!reached || (active && open == 0 && !settled && !alive))
			probes, _ := d.Due(now)
			if (len(probes) == 1) != want {
				t.Fatalf("Due = %v, want a probe: %v", probes, want)
			}
			inFlight = append(inFlight, probes...)
		}
	})
}

func TestNewAddressMustBeVerifiedAgain(t *testing.T) {
	var d Detector
	now := time.Unix(1000, 0)
	b := Broker{ID: 2, Epoch: 10, Address: "old:1"}
	d.Activate()
	d.SetBrokers([]Broker{b})
	d.Due(now)
	d.Probed(b.Target, Reached, now)
	b.Address = "new:1"
	d.SetBrokers([]Broker{b})
	if probes, _ := d.Due(now); len(probes) != 1 || probes[0] != b.Target {
		t.Fatalf("Due = %v, want %v", probes, b.Target)
	}
	d.Probed(b.Target, Refused, now)
	if len(d.TakeFailures()) > 0 {
		t.Error("declared dead by an address that was never reached")
	}
}

func TestWhenTheNextProbeStarts(t *testing.T) {
	for _, c := range []struct {
		name     string
		verified bool
		result   Result
		probes   int
		backoff  time.Duration
	}{
		{"a killed process still listens after its heartbeat connection has closed", true, Reached, 1, firstBackoff},
		{"it responds again", true, Reached, 2, 2 * firstBackoff},
		{"it goes on responding", true, Reached, 20, maxSuspectBackoff},
		{"an unfenced broker does not listen yet", false, Refused, 1, firstBackoff},
		{"it never listens", false, Refused, 20, maxVerifyBackoff},
	} {
		t.Run(c.name, func(t *testing.T) {
			x := newCluster(t, 0, 1)
			id := target(1).ID
			if c.verified {
				x.Disconnected(target(id).Registration)
			} else {
				id = 2
				x.SetBrokers([]Broker{{Target: target(id)}})
			}
			for range c.probes {
				x.checkAfter(maxVerifyBackoff)
				x.finish(id, c.result)
			}
			if len(x.checkAfter(c.backoff-time.Nanosecond)) > 0 {
				t.Fatalf("it is probed before %v", c.backoff)
			}
			if len(x.checkAfter(time.Nanosecond)) != 1 {
				t.Errorf("it is not probed after %v", c.backoff)
			}
		})
	}
}

func TestDueAsksToBeCalledForTheEarliestProbe(t *testing.T) {
	for _, apart := range []time.Duration{0, time.Nanosecond} {
		x := newCluster(t, 0)
		x.SetBrokers([]Broker{{Target: target(1)}, {Target: target(2)}})
		x.checkAfter(0)
		x.finish(2, Refused)
		want := x.clock.Add(firstBackoff)
		x.checkAfter(apart)
		x.finish(1, Refused)
		if _, next := x.Due(x.clock); !next.Equal(want) {
			t.Errorf("with probes %v apart the next call is at %v, want %v", apart, next, want)
		}
	}
}
