package controller

import (
	"strings"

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
			return nil, refuse(kafka.ErrInvalidConfig, "%s must be 1, the end of the records, and a next offset that is at most %d above it.", op.Name, offsetgap.MaxPending)
		}
		records = append(records, &metarec.ConfigRecord{ResourceType: int8(image.TopicResource), ResourceName: topic.Name, Name: op.Name, Value: new(end.Encode())})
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
