package isr

import (
	"slices"

	"barnabas/internal/protocol/kafka"
)

// Member is one replica of a proposed ISR, with the broker epoch that the leader
// knows of it, or NoBrokerEpoch.
type Member struct {
	ID    kafka.BrokerID
	Epoch kafka.BrokerEpoch
}

// Change is the purpose of a proposal.
type Change int8

// The changes.
const (
	Expand Change = iota
	Shrink
	ShrinkStalled // removes a follower that blocks writes, before the maximal lag
	Recover       // ends the recovery state after an unclean election
	Resignation   // removes the leader itself
)

// Proposal is what the leader asks of the controller by AlterPartition. A
// Leader always says Recovered: a leader that serves is whole.
type Proposal struct {
	LeaderEpoch    kafka.LeaderEpoch
	PartitionEpoch kafka.PartitionEpoch
	ISR            []Member
	Recovery       kafka.LeaderRecoveryState
	Change         Change
}

func (p *Proposal) has(id kafka.BrokerID) bool {
	return slices.ContainsFunc(p.ISR, func(m Member) bool { return m.ID == id })
}

// propose makes isr the pending proposal. The leader's own broker epoch is
// filled in by whoever sends it.
func (l *Leader) propose(isr []kafka.BrokerID, change Change) {
	p := &Proposal{LeaderEpoch: l.leaderEpoch, PartitionEpoch: l.partitionEpoch, Recovery: kafka.Recovered, Change: change}
	for _, id := range isr {
		m := Member{ID: id, Epoch: kafka.NoBrokerEpoch}
		if f := l.follower(id); f != nil {
			m.Epoch = f.epoch
		}
		p.ISR = append(p.ISR, m)
	}
	l.pending, l.unsent = p, true
}

// Proposal gives the pending proposal once, for sending.
func (l *Leader) Proposal() (Proposal, bool) {
	if !l.unsent {
		return Proposal{}, false
	}
	l.unsent = false
	return *l.pending, true
}

// Accepted takes in the controller's response to the proposal that was made at the
// given partition epoch: the registration as it now is. It is ignored if the metadata
// came first, even if another proposal is pending by now, or if the leader epoch is over.
func (l *Leader) Accepted(at kafka.PartitionEpoch, r Registration) {
	if l.pending == nil || l.pending.PartitionEpoch != at || r.LeaderEpoch != l.leaderEpoch || r.PartitionEpoch < at {
		return
	}
	l.partitionEpoch, l.recovery = r.PartitionEpoch, r.Recovery
	l.commit(r.ISR)
}

// Refused takes in a refusal of the proposal that was made at the given
// partition epoch.
//
// Depending on the code, the proposal ends, stays pending until the next
// registration, or stays pending and is sent again.
func (l *Leader) Refused(at kafka.PartitionEpoch, code kafka.ErrorCode) {
	if l.pending == nil || l.pending.PartitionEpoch != at {
		return
	}
	if l.Resigning() && (code == kafka.ErrInvalidRequest || code == kafka.ErrIneligibleReplica) {
		// The controller has no successor, or is one that knows no resignations.
		l.resignationRefused = true
		code = kafka.ErrOperationNotAttempted
	}
	switch code {
	case kafka.ErrIneligibleReplica, kafka.ErrOperationNotAttempted:
		// Only these codes say that nothing was applied and that the leader's partition epoch is the right one.
		l.pending, l.unsent = nil, false
		l.advance()
	case kafka.ErrUnknownTopicOrPartition, kafka.ErrUnknownTopicID, kafka.ErrInvalidUpdateVersion,
		kafka.ErrInvalidRequest, kafka.ErrNewLeaderElected, kafka.ErrFencedLeaderEpoch:
		// The leader has missed a registration, which is under way. The proposal may have been applied, so it
		// stays pending and the maximal in-sync set counts until then. Sending it again would not help.
	default:
		l.unsent = true
	}
}
