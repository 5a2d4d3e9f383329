package node

import "barnabas/internal/broker/coordinator/group"

// streamsConfig returns the current configuration of a streams group.
func (n *broker) streamsConfig(id string) group.StreamsConfig {
	return group.StreamsConfig(n.effective.Load().StreamsGroup(n.groupOverrides(id)))
}
