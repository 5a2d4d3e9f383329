package quorum

import "barnabas/internal/kafka"

// SoleVoter reports whether the node with that id is the only voter.
func (s Status) SoleVoter(id kafka.BrokerID) bool { return len(s.Voters) == 1 && s.Voters[0].ID == id }
