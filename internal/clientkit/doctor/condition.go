package doctor

import (
	"slices"

	"barnabas/internal/clientkit/balance"
)

// Condition is the state of a partition's replication. A topic has the worst one of its partitions.
type Condition string

// The conditions, from the best to the worst.
const (
	InSync          Condition = "inSync"
	Moving          Condition = "moving"          // a reassignment runs, and only its new replicas are out of sync
	UnderReplicated Condition = "underReplicated" // a replica is out of sync
	AtMinimum       Condition = "atMinimum"       // it is under-replicated, and refuses writes if one more replica fails
	RefusesWrites   Condition = "refusesWrites"   // it is below min.insync.replicas, and rejects writes with acks=all
	Offline         Condition = "offline"         // it has no leader
)

// Rank orders the conditions. A higher one is worse.
func (c Condition) Rank() int {
	return slices.Index([]Condition{InSync, Moving, UnderReplicated, AtMinimum, RefusesWrites, Offline}, c)
}

// ConditionOf judges a partition. minISR is the min.insync.replicas of its topic. If that is unknown, pass 0;
// UnderReplicated is then a lower bound. Without p.Adding, the new replicas of a reassignment count as out of sync.
func ConditionOf(p *balance.Partition, minISR int) Condition {
	minISR = min(minISR, len(p.Replicas)-len(p.Adding)) // as brokers apply it
	lacksReplica := slices.ContainsFunc(p.Replicas, func(id int32) bool { return isMissing(p, id) })
	switch {
	case p.Leader < 0:
		return Offline
	case len(p.ISR) < minISR:
		return RefusesWrites
	case lacksReplica && len(p.ISR) == minISR:
		return AtMinimum
	case lacksReplica:
		return UnderReplicated
	case p.Moving():
		return Moving
	}
	return InSync
}

// isMissing reports whether a replica should be in the ISR and is not.
func isMissing(p *balance.Partition, id int32) bool {
	return !slices.Contains(p.ISR, id) && !slices.Contains(p.Adding, id)
}
