package controller

import "barnabas/internal/protocol/kafka"

// Brokers find a record of their own topics by its key and the topic's number of partitions. With
// another number they look in another partition, and no request takes partitions away (invariant 11).

// checkKeyedGrowth refuses to grow one of those topics to count partitions. An operator who accepts
// the loss of a coordinator's state says so by setting the topic's key to count on the controller.
func (a *active) checkKeyedGrowth(topic string, count int) *refusal {
	var key, lost string
	var configured int
	switch internal := a.o.Config.InternalTopics; topic {
	case kafka.ConsumerOffsetsTopic:
		key = "offsets.topic.num.partitions"
		configured = internal.OffsetsPartitions
		lost = "groups and their committed offsets"
	case kafka.TransactionStateTopic:
		key = "transaction.state.log.num.partitions"
		configured = internal.TransactionPartitions
		lost = "transactional ids and their open transactions"
	case kafka.ShareGroupStateTopic:
		key = "share.coordinator.state.topic.num.partitions"
		configured = internal.ShareStatePartitions
		lost = "the positions of share groups"
	default:
		return a.checkMetadataGrowth(topic)
	}
	if count == configured && a.o.Config.IsSet(key) {
		return nil
	}
	return refuse(kafka.ErrPolicyViolation, "Adding partitions to %s is refused: coordinators find %s by the number of partitions, and would lose them. "+
		"To accept that loss, restart the controllers with %s=%d and repeat the request.", topic, lost, key, count)
}
