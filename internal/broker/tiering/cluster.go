package tiering

import (
	"context"
	"strings"

	"barnabas/internal/broker/tiering/task"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
)

const (
	enableKey          = "remote.storage.enable"
	deleteOnDisableKey = "remote.log.delete.on.disable"
)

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

func topicSetting(img *image.Image, topic, key string) string {
	value, _ := img.Configs.Value(image.ConfigResource{Type: image.TopicResource, Name: topic}, key)
	return strings.ToLower(strings.TrimSpace(value))
}

// isDisabled reports whether a topic is not tiered and asks for the deletion of its segments.
func isDisabled(img *image.Image, topic string) bool {
	enable := topicSetting(img, topic, enableKey)
	return (enable == "" || enable == "false") && topicSetting(img, topic, deleteOnDisableKey) == "true"
}

// mayHaveSegments reports whether a topic is tiered or may have been.
func mayHaveSegments(img *image.Image, topic string) bool {
	return topicSetting(img, topic, enableKey) != "" || topicSetting(img, topic, deleteOnDisableKey) != ""
}
