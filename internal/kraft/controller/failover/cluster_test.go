package failover

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"barnabas/internal/base/progress"
	"barnabas/internal/protocol/kafka"
)

// cluster is an active Detector with a clock, and the probes that it has started.
type cluster struct {
	Detector
	t        *testing.T
	clock    time.Time
	inFlight []Target
}

func target(id kafka.BrokerID) Target {
	return Target{ID: id, Epoch: 10, Address: fmt.Sprintf("broker-%d:9092", id)}
}

// newCluster has verified the addresses of some brokers. Each is connected, and has just sent a heartbeat.
func newCluster(t *testing.T, heartbeatInterval time.Duration, ids ...kafka.BrokerID) *cluster {
	c := &cluster{HeartbeatInterval: heartbeatInterval, t: t, clock: time.Unix(1000, 0)}
	var brokers []Broker
	for _, id := range ids {
		brokers = append(brokers, Broker{Target: target(id)})
	}
	c.SetBrokers(brokers)
	c.checkAfter(0)
	c.Activate()
	for _, id := range ids {
		c.finish(id, Reached)
		c.Connected(target(id).Registration)
		c.heartbeat(id)
	}
	return c
}

func (c *cluster) heartbeat(id kafka.BrokerID) { c.HeartbeatReceived(target(id).Registration, c.clock) }

// checkAfter lets time pass, starts the probes that are due, and returns their brokers.
func (c *cluster) checkAfter(d time.Duration) (probed []kafka.BrokerID) {
	c.clock = c.clock.Add(d)
	probes, _ := c.Due(c.clock)
	c.inFlight = append(c.inFlight, probes...)
	for _, p := range probes {
		probed = append(probed, p.ID)
	}
	return probed
}

// finish ends the probe of a broker.
func (c *cluster) finish(id kafka.BrokerID, result Result) {
	c.t.Helper()
	i := slices.Index(c.inFlight, target(id))
	if i < 0 {
		c.t.Fatalf("broker %d is not being probed", id)
	}
	c.inFlight = slices.Delete(c.inFlight, i, i+1)
	c.Probed(target(id), result, c.clock)
}

// stall checks throughout some time, in which no probe ends.
func (c *cluster) stall(d time.Duration) {
	for ; d > 0; d -= progress.Period {
		c.checkAfter(min(d, progress.Period))
	}
}

// run checks throughout some time, in which every probe succeeds. It returns how many have started.
func (c *cluster) run(d time.Duration) (probes int) {
	for ; d > 0; d -= progress.Period {
		probes += len(c.checkAfter(min(d, progress.Period)))
		for len(c.inFlight) > 0 {
			c.finish(c.inFlight[0].ID, Reached)
		}
	}
	return probes
}
