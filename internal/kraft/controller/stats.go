package controller

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"barnabas/internal/kraft/controller/failover"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
)

// Stats count what this controller decided while it was active, since the process
// started. A decision counts when it is appended.
type Stats struct {
	// UncleanElections chose a leader that was in neither the ISR nor the ELR.
	UncleanElections int64
	// ELRElections chose an eligible leader replica (KIP-966).
	ELRElections int64
	// FastFences are brokers fenced because their address refused a dial.
	FastFences int64
	// SilentFences are brokers fenced because they did not respond to a probe.
	SilentFences int64
	// ExpiredSessions are brokers fenced because their session timed out.
	ExpiredSessions int64
	// TimedOutHeartbeats waited in the queue until the broker had given up on them.
	TimedOutHeartbeats int64
	// Activations is how often this controller became active.
	Activations int64
}

type counters struct {
	uncleanElections, elrElections, fastFences, silentFences, expiredSessions, timedOutHeartbeats, activations atomic.Int64

	mu        sync.Mutex
	failovers map[Failover]int64 // guarded by mu
}

// Stats returns the counters. It does not wait for the executor.
func (c *Controller) Stats() Stats {
	n := &c.counters
	return Stats{
		UncleanElections: n.uncleanElections.Load(), ELRElections: n.elrElections.Load(),
		FastFences: n.fastFences.Load(), SilentFences: n.silentFences.Load(), ExpiredSessions: n.expiredSessions.Load(),
		TimedOutHeartbeats: n.timedOutHeartbeats.Load(), Activations: n.activations.Load(),
	}
}

// Failover names a broker that failed before its session ended, and how.
type Failover struct {
	Broker kafka.BrokerID
	Cause  failover.Cause
}

// maxFailovers bounds the counters of Failovers. Beyond it they start again.
const maxFailovers = 4096

// Failovers returns how often this controller has acted on each failure. It does not wait for the executor.
func (c *Controller) Failovers() map[Failover]int64 {
	c.counters.mu.Lock()
	defer c.counters.mu.Unlock()
	return maps.Clone(c.counters.failovers)
}

func (n *counters) countFailover(f failover.Failure) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.failovers == nil || len(n.failovers) >= maxFailovers {
		n.failovers = map[Failover]int64{}
	}
	n.failovers[Failover{Broker: f.ID, Cause: f.Cause}]++
}

// countElection classifies the leader that a record sets by the state before it.
func (n *counters) countElection(before *image.Image, r *metarec.PartitionChangeRecord) {
	if r.Leader < 0 {
		return
	}
	switch p := before.Topics.Partition(r.TopicID, r.PartitionID); {
	case slices.Contains(p.ISR, r.Leader):
	case slices.Contains(p.ELR(), r.Leader):
		n.elrElections.Add(1)
	case r.Replicas != nil && slices.Contains(p.Removing(), p.Leader) && !slices.Contains(r.Replicas, p.Leader):
		// It joined the ISR with the change that completed a reassignment and removed
		// the old leader.
	default:
		n.uncleanElections.Add(1)
	}
}
