package api

import (
	"barnabas/internal/broker/coordinator/group"
	"barnabas/internal/broker/coordinator/runtime"
	"barnabas/internal/protocol/kafka"
)

// withGroup runs an operation with the core in which a group lives, or calls refuse
// with the reason why not.
func (b *Broker) withGroup(id string, op runtime.Operation[*group.Core], refuse func(kafka.ErrorCode)) {
	// A coordinator may be loaded before the image has its topic. Until then the number of
	// partitions is unknown, and the coordinator's own background work cannot find the group.
	topic := b.Image().Topics.ByName(kafka.ConsumerOffsetsTopic)
	if topic == nil {
		refuse(kafka.ErrNotCoordinator)
		return
	}
	b.Groups.Do(kafka.CoordinatorPartition(id, int32(topic.Len())), op, refuse)
}

// groupPartition is the partition of __consumer_offsets in which a group lives.
// While there is no such topic it is one of those that there will be.
func (b *Broker) groupPartition(id string) int32 {
	n := int32(b.Config.InternalTopics.OffsetsPartitions)
	if t := b.Image().Topics.ByName(kafka.ConsumerOffsetsTopic); t != nil {
		n = int32(t.Len())
	}
	return kafka.CoordinatorPartition(id, n)
}
