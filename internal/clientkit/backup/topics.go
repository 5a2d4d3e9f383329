package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/adminconn"
	"barnabas/internal/clientkit/backup/generation"
	"barnabas/internal/clientkit/backup/inspect"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

func (b *run) readTopics(ctx context.Context) error {
	b.Progress("reading the topics")
	var names []string
	for _, name := range slices.Sorted(maps.Keys(b.topics)) {
		if kafka.IsInternalTopic(name) || name == remotelog.MetadataTopic {
			b.Index.InternalTopics = append(b.Index.InternalTopics, generation.ID(b.topics[name].ID))
		} else {
			names = append(names, name)
		}
	}
	configs, err := b.Cluster.Configs(ctx, client.TopicConfigs, names)
	for _, err := range adminconn.SplitErrors(err) {
		if !errors.Is(err, client.ErrUnknownTopic) {
			b.lack("a topic and its configuration", err)
		}
	}
	for _, name := range names {
		if config, ok := configs[name]; ok {
			b.Index.Topics = append(b.Index.Topics, describeTopic(b.topics[name], config))
		}
	}
	if err := b.readPositions(ctx); err != nil {
		return err
	}
	return b.copyCompacted(ctx)
}

func describeTopic(t inspect.Topic, config inspect.Config) generation.Topic {
	topic := generation.Topic{Name: t.Name, ID: generation.ID(t.ID), Replicas: t.Replicas, LeaderEpoch: t.LeaderEpoch,
		Configs: config.Own, Inherited: map[string]string{}, Partitions: make([]generation.Partition, t.Partitions)}
	for _, key := range generation.KeptKeys() {
		value, known := config.Effective[key]
		if _, own := config.Own[key]; known && !own {
			topic.Inherited[key] = value
		}
	}
	switch {
	case config.Tiered():
		topic.Kind = generation.Tiered
		if inspect.IsTrue(config.Effective["remote.log.copy.disable"]) {
			topic.Reason = "remote.log.copy.disable=true stops its uploads"
		}
	case strings.Contains(config.Effective["cleanup.policy"], "compact"):
		topic.Kind = generation.Copied
	default:
		topic.Kind = generation.Unprotected
		topic.Reason = "it is neither tiered nor compacted"
	}
	return topic
}

func (b *run) readPositions(ctx context.Context) error {
	var partitions []kafka.TopicIDPartition
	for _, t := range b.Index.Topics {
		if t.Kind == generation.Tiered {
			partitions = append(partitions, b.topics[t.Name].AllPartitions()...)
		}
	}
	positions, err := b.Cluster.Positions(ctx, partitions)
	if err != nil {
		return err
	}
	for _, t := range b.Index.Topics {
		for i := 0; t.Kind == generation.Tiered && i < len(t.Partitions); i++ {
			id := b.topics[t.Name].Partition(int32(i))
			if err := b.catalog.Misplaced(id); err != nil {
				b.Misplaced = append(b.Misplaced, fmt.Sprintf("Partition %s: %v. A restore does not need this metadata.", id.TopicPartition(), err))
			}
			if p := positions[id]; p.Err == nil {
				t.Partitions[i] = b.describePartition(p.History)
			} else if !p.Deleted() {
				b.lack("the offsets of partition "+id.TopicPartition().String(), p.Err)
			}
		}
	}
	return nil
}

func (b *run) describePartition(h remotelog.History) generation.Partition {
	p := generation.Partition{LogStart: h.LogStart, End: h.LogEnd}
	for _, e := range h.Epochs {
		p.Epochs = append(p.Epochs, generation.Epoch(e))
	}
	for _, s := range b.catalog.All(h.Partition) {
		if end := h.SharedEnd(s); s.State == remotelog.CopyFinished && end > max(s.Start, h.LogStart) {
			p.Uploaded = max(p.Uploaded, end)
			p.Newest = max(p.Newest, s.MaxTimestamp)
		}
	}
	return p
}
