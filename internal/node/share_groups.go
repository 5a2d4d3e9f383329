package node

import (
	"barnabas/internal/broker/coordinator/consumergroup"
	"barnabas/internal/broker/coordinator/group"
	"barnabas/internal/broker/coordinator/runtime"
	"barnabas/internal/broker/coordinator/shareoffsets"
	"barnabas/internal/protocol/kafka"
)

// makeShareOffsets connects the group coordinator with the share coordinators. It needs both,
// and the watcher.
func (n *broker) makeShareOffsets() {
	n.shareOffsets = shareoffsets.New(shareoffsets.Options{
		WithGroup: n.withGroup, Store: n.shareStates, HighWatermarks: n.watcher.HighWatermarks,
		Topics: func() consumergroup.Topics { return n.topics.Load() },
		Now:    n.clock.Now, Log: n.log.With("part", "groups"),
	})
}

// withGroup runs an operation on the core that holds a group, or calls refuse.
func (n *broker) withGroup(id string, op runtime.Operation[*group.Core], refuse func(kafka.ErrorCode)) {
	partitions := n.offsetsPartitions()
	if partitions == 0 {
		refuse(kafka.ErrNotCoordinator)
		return
	}
	n.groups.Do(kafka.CoordinatorPartition(id, int32(partitions)), op, refuse)
}

// shareMembershipConfig returns the current timeouts and intervals of a share group.
func (n *broker) shareMembershipConfig(id string) group.GroupConfig {
	c := n.effective.Load().ShareGroup(n.groupOverrides(id))
	return group.GroupConfig{SessionTimeout: c.SessionTimeout, HeartbeatInterval: c.HeartbeatInterval, AssignmentInterval: c.AssignmentInterval}
}
