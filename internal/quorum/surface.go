package quorum

import (
	"context"
	"errors"

	"barnabas/internal/kafka"
)

// Leader returns the leader that this node knows, its epoch, and the address of its
// controller listener. The id is kafka.NoBroker and the address empty when unknown.
func (q *Quorum) Leader() (kafka.BrokerID, kafka.LeaderEpoch, string) {
	s := q.Status()
	voter, _ := s.Voters.ByID(s.LeaderID)
	if len(voter.Endpoints) == 0 {
		return s.LeaderID, s.Epoch, ""
	}
	return s.LeaderID, s.Epoch, voter.Endpoints[0].Address()
}

// Resign gives up the leadership of epoch. A sole voter has no successor and keeps it.
func (q *Quorum) Resign(epoch kafka.LeaderEpoch) {}

// Shutdown hands the leadership over before Close. A sole voter has no successor.
func (q *Quorum) Shutdown(ctx context.Context) error { return nil }

// UpgradeKRaftVersion raises the finalized kraft.version.
func (q *Quorum) UpgradeKRaftVersion(level int16, validateOnly bool) error {
	if level == q.Status().KRaftVersion {
		return nil
	}
	return errors.New("This release does not move voters from controller.quorum.voters into the log.")
}
