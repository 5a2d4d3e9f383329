package controller

import (
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
)

func isImportEndKey(key string) bool { return strings.HasPrefix(key, kafka.RestoreEndPrefix) }

func isImportEnd(op ConfigOp) bool { return isImportEndKey(op.Name) }

// setImportEnds decides on a change that sets kafka.RestoreEndKey for partitions of a held topic. After the release
// the values are final, because readers and writers rely on them.
func (a *active) setImportEnds(change *ConfigChange, existing map[string]string) ([]metarec.Message, *refusal) {
	if refused := a.checkResourceExists(image.ConfigResource{Type: image.TopicResource, Name: change.Name}); refused != nil {
		return nil, refused
	}
	if existing[kafka.RestoreInProgressKey] != "true" {
		return nil, refuse(kafka.ErrPolicyViolation, "Only a topic with %s takes %sPARTITION.", kafka.RestoreInProgressKey, kafka.RestoreEndPrefix)
	}
	topic := a.image.Topics.ByName(change.Name)
	var records []metarec.Message
	for _, op := range change.Ops {
		number, isEndKey := offsetgap.PartitionOfEndKey(op.Name)
		setsValue := op.Op == opSet && op.Value != nil
		if !isEndKey || !setsValue || change.Replace {
			return nil, refuse(kafka.ErrInvalidConfig, "A change with %sPARTITION must be incremental, and can only set such keys.", kafka.RestoreEndPrefix)
		}
		if topic.Partition(number) == nil {
			return nil, refuse(kafka.ErrUnknownTopicOrPartition, "The topic '%s' has no partition %d.", topic.Name, number)
		}
		end, ok := offsetgap.DecodeEnd(*op.Value)
		if !ok {
			return nil, malformedEnd(op.Name)
		}
		records = append(records, importEndRecord(topic.Name, number, end))
	}
	return records, nil
}

func malformedEnd(key string) *refusal {
	return refuse(kafka.ErrInvalidConfig, "%s must be 1, the end of the records, and a next offset that is at most %d above it.", key, offsetgap.MaxPending)
}

func importEndRecord(topic string, partition int32, end offsetgap.End) metarec.Message {
	return &metarec.ConfigRecord{ResourceType: int8(image.TopicResource), ResourceName: topic, Name: kafka.RestoreEndKey(partition), Value: new(end.Encode())}
}

// setEnd takes a kafka.RestoreEndKey of a new topic.
func (k *restoreKeys) setEnd(key, value string) *refusal {
	number, isEndKey := offsetgap.PartitionOfEndKey(key)
	if !isEndKey {
		return refuse(kafka.ErrInvalidConfig, "%s does not end with the number of a partition.", key)
	}
	end, ok := offsetgap.DecodeEnd(value)
	if !ok {
		return malformedEnd(key)
	}
	if k.ends == nil {
		k.ends = map[int32]offsetgap.End{}
	}
	k.ends[number] = end
	return nil
}

// endRecords stores the ends of a new topic. They are in the batch that creates it, so no producer comes before them.
func (k *restoreKeys) endRecords(topic string, partitions int) ([]metarec.Message, *refusal) {
	var records []metarec.Message
	for _, number := range sorting.Keys(k.ends) {
		if int(number) >= partitions {
			return nil, refuse(kafka.ErrInvalidConfig, "%s names a partition that the topic does not have.", kafka.RestoreEndKey(number))
		}
		records = append(records, importEndRecord(topic, number, k.ends[number]))
	}
	return records, nil
}

// omitImportEnds removes the keys from a topic's configuration that a change must leave as they are. They are no
// settings and are not described, so a client that replaces all keys cannot know of them. That includes the gaps,
// from which a backup learns of offsets that the log has not reached yet.
func omitImportEnds(change *ConfigChange, existing map[string]string) {
	for key := range existing {
		if isImportEndKey(key) || (change.Replace && key == kafka.RestoreGapsKey) {
			delete(existing, key)
		}
	}
}
