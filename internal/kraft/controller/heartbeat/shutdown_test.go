package heartbeat

import "testing"

func TestABrokerThatStillLeadsIsNotToldToShutDown(t *testing.T) {
	b := NewBrokers()
	b.Register(1, false)
	b.BeginShutdown(1, 10)
	for leads, want := range map[bool]State{true: ControlledShutdown, false: ShutdownNow} {
		if _, next := b.Next(1, Heartbeat{WantShutdown: true}, Facts{Leads: func() bool { return leads }}); next != want {
			t.Errorf("leads: %v: %s", leads, next)
		}
	}
}
