package replica

import (
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
)

// leadHistory says whether this replica is the last leader that served its partition. The metadata
// only names the last one that was elected, and a recovering leader may never have served.
type leadHistory uint8

const (
	mayHaveLedLast leadHistory = iota
	ledLast
	otherLedLast
)

// after returns what broker self knows once the registration has changed from old to now. There may
// have been others in between.
func (h leadHistory) after(old, now registration, self kafka.BrokerID) leadHistory {
	switch {
	case now.leader != self && now.lastLeader != self:
		return otherLedLast
	case now.Recovery == kafka.Recovered:
		return ledLast
	case h != mayHaveLedLast && noServiceBetween(old, now):
		return h
	case now.leader == kafka.NoBroker:
		// This is wrong only after a handover or a forced election (docs/design/failover.md).
		return ledLast
	case h == ledLast && old.lastLeader == self:
		return ledLast
	}
	return mayHaveLedLast
}

// noServiceBetween reports whether no leader can have begun to serve between a registration and a
// later one that is recovering.
func noServiceBetween(old, now registration) bool {
	if now.LeaderEpoch == old.LeaderEpoch || now.PartitionEpoch == old.PartitionEpoch+1 {
		return true
	}
	// Without eligible leader replicas, the crash of a leader starts a recovery without an election.
	crashed := now.leader == kafka.NoBroker && len(now.ISR) > 0
	return now.LeaderEpoch == old.LeaderEpoch+1 && !crashed
}

// lastLeaderOf returns the broker that led a leaderless partition last, or NoBroker. Without
// eligible leader replicas that is the one that remains in the ISR.
func lastLeaderOf(p *image.Partition) kafka.BrokerID {
	switch {
	case p.Leader != kafka.NoBroker:
	case len(p.LastKnownELR()) == 1:
		return p.LastKnownELR()[0]
	case len(p.ISR) == 1:
		return p.ISR[0]
	}
	return kafka.NoBroker
}
