package controller

import (
	"strconv"
	"strings"

	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
)

func isFirstEpochKey(key string) bool { return strings.HasPrefix(key, kafka.RestoreFirstEpochPrefix) }

func isReset(op ConfigOp) bool { return isFirstEpochKey(op.Name) }

// resetPartitions decides on a change that sets kafka.RestoreFirstEpochKey for partitions of a followed topic.
// Each partition begins that leader epoch in the same batch, so no broker knows the epoch without the key. The batch
// also deletes kafka.RestoreReadableKey, so no consumer sees the empty log, whatever becomes of the client.
//
// The value must be the next epoch. A request that was delayed or repeated therefore cannot discard the records
// that were imported after its first copy.
func (a *active) resetPartitions(change *ConfigChange, existing map[string]string) ([]metarec.Message, *refusal) {
	if refused := a.checkResourceExists(image.ConfigResource{Type: image.TopicResource, Name: change.Name}); refused != nil {
		return nil, refused
	}
	if existing[kafka.RestoreInProgressKey] != "true" || existing[kafka.RestoreFollowsKey] == "" {
		return nil, refuse(kafka.ErrPolicyViolation, "Only the partitions of a topic with %s and %s can be reset.", kafka.RestoreInProgressKey, kafka.RestoreFollowsKey)
	}
	topic := a.image.Topics.ByName(change.Name)
	var records []metarec.Message
	if _, readable := existing[kafka.RestoreReadableKey]; readable {
		records = append(records, &metarec.ConfigRecord{ResourceType: int8(image.TopicResource), ResourceName: topic.Name, Name: kafka.RestoreReadableKey})
	}
	named := map[string]bool{}
	for _, op := range change.Ops {
		number, ok := resetPartitionOf(op)
		if !ok || change.Replace || named[op.Name] {
			return nil, refuse(kafka.ErrInvalidConfig, "A change with %sPARTITION must be incremental, and can only set such keys, each once.", kafka.RestoreFirstEpochPrefix)
		}
		named[op.Name] = true
		p := topic.Partition(number)
		if p == nil {
			return nil, refuse(kafka.ErrUnknownTopicOrPartition, "The topic '%s' has no partition %d.", topic.Name, number)
		}
		next := strconv.Itoa(int(p.LeaderEpoch) + 1)
		if *op.Value != next {
			return nil, refuse(kafka.ErrFencedLeaderEpoch, "%s must be the next leader epoch, which is %s.", op.Name, next)
		}
		bump := metarec.NewPartitionChangeRecord()
		bump.TopicID = topic.ID
		bump.PartitionID = number
		bump.Leader = p.Leader
		records = append(records, &metarec.ConfigRecord{ResourceType: int8(image.TopicResource), ResourceName: topic.Name, Name: op.Name, Value: &next}, bump)
	}
	return records, nil
}

// resetPartitionOf returns the partition whose first epoch an operation sets.
func resetPartitionOf(op ConfigOp) (number int32, ok bool) {
	n, err := strconv.ParseUint(strings.TrimPrefix(op.Name, kafka.RestoreFirstEpochPrefix), 10, 31)
	return int32(n), err == nil && op.Name == kafka.RestoreFirstEpochKey(int32(n)) && op.Op == opSet && op.Value != nil
}
