package tiering

import (
	"fmt"
	"maps"

	"barnabas/internal/base/immut"
	"barnabas/internal/broker/tiering/task"
	"barnabas/internal/config"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/remotelog"
)

// A controller of Barnabas refuses these changes while a tiered topic exists. Apache Kafka's does not.

func growthError(before, now int) error {
	return fmt.Errorf("%w from %d to %d partitions while tiered topics existed, so nothing is uploaded or deleted until this broker restarts; "+
		"it will then not find the segments that were recorded so far, so first copy the records that are only remote to another topic",
		task.ErrTopicChanged, before, now)
}

// retentionError fails if the metadata topic has a setting that drops records.
func retentionError(broker *config.Broker, img *image.Image) error {
	if img.Topics.ByName(remotelog.MetadataTopic) == nil {
		return nil
	}
	overrides := img.Configs.Of(image.ConfigResource{Type: image.TopicResource, Name: remotelog.MetadataTopic})
	t, _ := broker.Topic(maps.Collect(immut.All(overrides))) // the replicas skip an invalid value in the same way
	if drops := t.Compact || (t.Delete && (t.RetentionMs >= 0 || t.RetentionBytes >= 0)); !drops {
		return nil
	}
	return fmt.Errorf("%w to settings that drop records, so nothing is uploaded or deleted; "+
		"set retention.ms=-1, retention.bytes=-1 and cleanup.policy=delete on that topic", task.ErrTopicChanged)
}
