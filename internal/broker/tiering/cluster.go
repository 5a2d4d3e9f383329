package tiering

import (
	"context"
	"strings"

	"barnabas/internal/base/immut"
	"barnabas/internal/broker/tiering/task"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
)

const deleteOnDisableKey = "remote.log.delete.on.disable"

// cluster implements task.Cluster. It does not take Service.mu.
type cluster struct{ s *Service }

func (c cluster) State(p kafka.TopicIDPartition) task.TopicState {
	img := c.s.image.Load()
	topic := img.Topics.ByID(p.ID)
	switch {
	case topic == nil && c.s.deletions.has(p.ID):
		return task.Deleted
	case topic == nil || topic.Partition(p.Partition) == nil:
		return task.Unknown
	case isDisabled(img, topic.Name):
		return task.Disabled
	}
	return task.Live
}

func (c cluster) Refresh(ctx context.Context) error { return c.s.o.Controller.AwaitImage(ctx) }

// sweeperOf returns the broker that sweeps for a partition of the metadata topic. That is its leader,
// unless the leader is Apache Kafka or has no tiered storage. Then it is the first active broker that has.
func sweeperOf(img *image.Image, p *image.Partition) kafka.BrokerID {
	if p == nil || p.Leader == kafka.NoBroker {
		return kafka.NoBroker
	}
	if leader := img.Cluster.Broker(p.Leader); leader != nil && leader.Supports(kafka.FeatureTieredStorage, 1) {
		return p.Leader
	}
	first := kafka.NoBroker
	for b := range immut.Values(img.Cluster.Brokers) {
		if b.Active() && b.Supports(kafka.FeatureTieredStorage, 1) && (first == kafka.NoBroker || b.ID < first) {
			first = b.ID
		}
	}
	return first
}

func topicSetting(img *image.Image, topic, key string) string {
	value, _ := img.Configs.Value(image.ConfigResource{Type: image.TopicResource, Name: topic}, key)
	return strings.ToLower(strings.TrimSpace(value))
}

// isDisabled reports whether a topic is not tiered and asks for the deletion of its segments.
func isDisabled(img *image.Image, topic string) bool {
	enable := topicSetting(img, topic, image.RemoteStorageKey)
	return (enable == "" || enable == "false") && topicSetting(img, topic, deleteOnDisableKey) == "true"
}

// mayHaveSegments reports whether a topic is tiered or may have been.
func mayHaveSegments(img *image.Image, topic string) bool {
	return topicSetting(img, topic, image.RemoteStorageKey) != "" || topicSetting(img, topic, deleteOnDisableKey) != ""
}
