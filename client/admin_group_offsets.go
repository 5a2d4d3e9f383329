package client

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
)

// These requests stay below version 10, which identifies topics by id. Names need no metadata,
// which could be stale after a topic is deleted and created again.
type (
	groupOffsetFetch  struct{ *kmsg.OffsetFetchRequest }
	groupOffsetCommit struct{ *kmsg.OffsetCommitRequest }
)

func (groupOffsetFetch) MaxVersion() int16  { return 9 }
func (groupOffsetCommit) MaxVersion() int16 { return 9 }

// ListConsumerGroupOffsets returns all offsets that a group has committed
// (listConsumerGroupOffsets). Unlike Consumer.Committed it does not wait for open transactions:
// it returns the offsets from before them.
func (a *Admin) ListConsumerGroupOffsets(ctx context.Context, group string) (offsets Offsets, err error) {
	all, err := a.ListOffsetsOfGroups(ctx, group)
	return all[group], err
}

// ListOffsetsOfGroups is ListConsumerGroupOffsets for several groups, with one request to each
// coordinator. A group that does not exist has no offsets.
func (a *Admin) ListOffsetsOfGroups(ctx context.Context, groups ...string) (map[string]Offsets, error) {
	return callCoordinators(ctx, a, groupKey, groups, fetchGroupOffsets)
}

func fetchGroupOffsets(ctx context.Context, coordinator brokerRoute, groups []string) (outcomes[string, Offsets], error) {
	results := outcomes[string, Offsets]{}
	for i, first := range groups {
		request := kmsg.NewPtrOffsetFetchRequest()
		request.Group = first // Versions before 8 carry one group.
		for _, group := range groups[i:] {
			g := kmsg.NewOffsetFetchRequestGroup()
			g.Group = group
			request.Groups = append(request.Groups, g)
		}
		r, err := coordinator.Request(ctx, groupOffsetFetch{request})
		if err != nil {
			return results, err
		}
		response := r.(*kmsg.OffsetFetchResponse)
		if response.Version < 8 {
			results[first] = offsetsOfGroup(asBatchedGroup(response))
			continue
		}
		for _, g := range response.Groups {
			results[g.Group] = offsetsOfGroup(g)
		}
		break
	}
	return results, nil
}

func asBatchedGroup(response *kmsg.OffsetFetchResponse) kmsg.OffsetFetchResponseGroup {
	g := kmsg.OffsetFetchResponseGroup{ErrorCode: response.ErrorCode}
	for _, t := range response.Topics {
		topic := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition(p))
		}
		g.Topics = append(g.Topics, topic)
	}
	return g
}

func offsetsOfGroup(g kmsg.OffsetFetchResponseGroup) outcome[Offsets] {
	offsets := Offsets{}
	err := kerr.ErrorForCode(g.ErrorCode)
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			if err == nil {
				err = kerr.ErrorForCode(p.ErrorCode)
			}
			if p.Offset >= 0 {
				offsets[TopicPartition{Topic: t.Topic, Partition: p.Partition}] = OffsetAndMetadata{
					Offset:      p.Offset,
					LeaderEpoch: epochOf(p.LeaderEpoch),
					Metadata:    ptr.Value(p.Metadata),
				}
			}
		}
	}
	return outcome[Offsets]{value: offsets, err: err}
}

// AlterConsumerGroupOffsets sets offsets of a group that has no members
// (alterConsumerGroupOffsets). With members: ErrUnknownMember.
func (a *Admin) AlterConsumerGroupOffsets(ctx context.Context, group string, offsets Offsets) error {
	if len(offsets) == 0 {
		return nil
	}
	partitions := byTopic(sorting.KeysFunc(offsets, compareTopicPartitions))
	return a.callCoordinator(ctx, groupKey, group, func(ctx context.Context, coordinator brokerRoute) error {
		request := kmsg.NewPtrOffsetCommitRequest()
		request.Group = group
		for _, topic := range sorting.Keys(partitions) {
			t := kmsg.OffsetCommitRequestTopic{Topic: topic}
			for _, partition := range partitions[topic] {
				offset := offsets[TopicPartition{Topic: topic, Partition: partition}]
				p := kmsg.NewOffsetCommitRequestTopicPartition()
				p.Partition = partition
				p.Offset = offset.Offset
				p.LeaderEpoch = epochOrUnknown(offset.LeaderEpoch)
				p.Metadata = &offset.Metadata
				t.Partitions = append(t.Partitions, p)
			}
			request.Topics = append(request.Topics, t)
		}
		response, err := coordinator.Request(ctx, groupOffsetCommit{request})
		if err != nil {
			return err
		}
		var refused refusedParts
		for _, t := range response.(*kmsg.OffsetCommitResponse).Topics {
			for _, p := range t.Partitions {
				refused.add("partition "+TopicPartition{Topic: t.Topic, Partition: p.Partition}.String(), p.ErrorCode)
			}
		}
		return refused.orNil()
	})
}

// DeleteConsumerGroupOffsets deletes offsets of a group (deleteConsumerGroupOffsets).
// While a member reads the topic: ErrSubscribedToTopic.
func (a *Admin) DeleteConsumerGroupOffsets(ctx context.Context, group string, partitions ...TopicPartition) error {
	if len(partitions) == 0 {
		return nil
	}
	topics := byTopic(sortedPartitionSet(partitions))
	return a.callCoordinator(ctx, groupKey, group, func(ctx context.Context, coordinator brokerRoute) error {
		request := kmsg.NewPtrOffsetDeleteRequest()
		request.Group = group
		for _, topic := range sorting.Keys(topics) {
			t := kmsg.OffsetDeleteRequestTopic{Topic: topic}
			for _, partition := range topics[topic] {
				t.Partitions = append(t.Partitions, kmsg.OffsetDeleteRequestTopicPartition{Partition: partition})
			}
			request.Topics = append(request.Topics, t)
		}
		response, err := request.RequestWith(ctx, coordinator)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
			return err
		}
		var refused refusedParts
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				refused.add("partition "+TopicPartition{Topic: t.Topic, Partition: p.Partition}.String(), p.ErrorCode)
			}
		}
		return refused.orNil()
	})
}
