package controller

import (
	"slices"
	"strconv"

	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// restoreKeys are the values of the keys with which a restore creates a topic. The zero value is
// that of an ordinary creation: a random id, and leader epoch 0.
type restoreKeys struct {
	id    kafka.UUID
	epoch kafka.LeaderEpoch
	// ends are those of a topic that is not held, because its records are remote segments.
	ends map[int32]offsetgap.End
}

func isRestoreKey(c kmsg.CreateTopicsRequestTopicConfig) bool {
	return c.Name == kafka.RestoreTopicIDKey || c.Name == kafka.RestoreLeaderEpochKey || isImportEndKey(c.Name)
}

// splitRestoreKeys returns the values of the restore keys, and the topic without them. They need
// ALTER on the cluster, because a topic serves all remote segments that carry its id.
func splitRestoreKeys(ctx *Context, t *kmsg.CreateTopicsRequestTopic) (restoreKeys, *kmsg.CreateTopicsRequestTopic, *refusal) {
	var keys restoreKeys
	if !slices.ContainsFunc(t.Configs, isRestoreKey) {
		return keys, t, nil
	}
	if !ctx.may(kmsg.ACLOperationAlter, "") {
		return keys, nil, refuse(kafka.ErrClusterAuthorizationFailed, "%s, %s and %sPARTITION need ALTER on the cluster.",
			kafka.RestoreTopicIDKey, kafka.RestoreLeaderEpochKey, kafka.RestoreEndPrefix)
	}
	rest := *t
	rest.Configs = nil
	for _, c := range t.Configs {
		if !isRestoreKey(c) {
			rest.Configs = append(rest.Configs, c)
			continue
		}
		if refused := keys.set(c.Name, c.Value); refused != nil {
			return keys, nil, refused
		}
	}
	return keys, &rest, nil
}

func (k *restoreKeys) set(name string, value *string) *refusal {
	if value == nil {
		return refuse(kafka.ErrInvalidConfig, "Null value not supported for topic configs: %s", name)
	}
	if isImportEndKey(name) {
		return k.setEnd(name, *value)
	}
	if name == kafka.RestoreTopicIDKey {
		id, err := kafka.ParseUUID(*value)
		if err != nil || id.Reserved() {
			return refuse(kafka.ErrInvalidConfig, "%s must be a topic id that is not reserved.", name)
		}
		k.id = id
		return nil
	}
	epoch, err := strconv.ParseInt(*value, 10, 32)
	if err != nil || epoch < 0 || epoch > int64(kafka.MaxRestoreLeaderEpoch) {
		return refuse(kafka.ErrInvalidConfig, "%s must be a number from 0 to %d.", name, kafka.MaxRestoreLeaderEpoch)
	}
	k.epoch = kafka.LeaderEpoch(epoch)
	return nil
}

// checkChosenID refuses the id of another topic. taken has the ids of the request's earlier topics,
// which the image does not have yet.
func (a *active) checkChosenID(id kafka.UUID, taken map[kafka.UUID]bool) *refusal {
	if !id.IsZero() && (taken[id] || a.image.Topics.ByID(id) != nil) {
		return refuse(kafka.ErrInvalidConfig, "%s: the id %s is in use.", kafka.RestoreTopicIDKey, id)
	}
	return nil
}

// checkNewHold checks the key that holds a new topic for a restore. It needs ALTER on the cluster, as
// the imports do.
func checkNewHold(ctx *Context, t *kmsg.CreateTopicsRequestTopic) *refusal {
	for _, c := range t.Configs {
		switch {
		case c.Name != kafka.RestoreInProgressKey:
		case !ctx.may(kmsg.ACLOperationAlter, ""):
			return refuse(kafka.ErrClusterAuthorizationFailed, "%s needs ALTER on the cluster.", c.Name)
		case c.Value == nil || *c.Value != "true":
			return refuse(kafka.ErrInvalidConfig, "%s can only be true.", c.Name)
		case kafka.IsInternalTopic(t.Topic):
			return refuse(kafka.ErrInvalidConfig, "%s cannot be set on the topic of a coordinator.", c.Name)
		}
	}
	return nil
}

// checkHoldChange lets a topic keep or lose its hold, but not get one. Brokers rely on that: a held log
// has nothing but imports.
func checkHoldChange(resource image.ConfigResource, existing, wanted map[string]string) *refusal {
	value, set := wanted[kafka.RestoreInProgressKey]
	before, was := existing[kafka.RestoreInProgressKey]
	if resource.Type != image.TopicResource || !set || (was && value == before) {
		return nil
	}
	return refuse(kafka.ErrInvalidConfig, "%s can be set only when a topic is created. To release the topic, delete the key.", kafka.RestoreInProgressKey)
}

// epochOfAddedPartitions returns the leader epoch in which further partitions of a topic begin. That of a
// restore is not stored, but no partition of a held topic is in an earlier one.
func (a *active) epochOfAddedPartitions(topic *image.Topic) kafka.LeaderEpoch {
	configs := a.image.Configs.Of(image.ConfigResource{Type: image.TopicResource, Name: topic.Name})
	if _, held := immut.Get(configs, kafka.RestoreInProgressKey); held {
		return topic.Partition(0).LeaderEpoch
	}
	return 0
}
