package groupadmin

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/adminconn"
)

// StreamsGroup describes a streams group, with its members and their tasks as the coordinator sent them.
type StreamsGroup struct {
	kmsg.StreamsGroupDescribeResponseGroup
	Coordinator client.Node
}

// DescribeStreamsGroup returns the state, the members and the subtopologies of a streams group.
func DescribeStreamsGroup(ctx context.Context, conn *adminconn.Conn, group string) (StreamsGroup, error) {
	return describeStreamsGroup(ctx, conn, &kmsg.StreamsGroupDescribeRequest{Groups: []string{group}})
}

// DescribeStreamsTopology is DescribeStreamsGroup, and also asks for the processors of the topology.
// Only a broker with a topology description plugin stores them; see TopologyDescriptionStatus.
func DescribeStreamsTopology(ctx context.Context, conn *adminconn.Conn, group string) (StreamsGroup, error) {
	return describeStreamsGroup(ctx, conn, &kmsg.StreamsGroupDescribeRequest{Groups: []string{group}, IncludeTopologyDescription: true})
}

func describeStreamsGroup(ctx context.Context, conn *adminconn.Conn, request *kmsg.StreamsGroupDescribeRequest) (StreamsGroup, error) {
	return callCoordinator(ctx, conn, request.Groups[0], func(ctx context.Context, c coordinator) (StreamsGroup, error) {
		response, err := request.RequestWith(ctx, c)
		switch {
		case err != nil:
			return StreamsGroup{}, err
		case len(response.Groups) != 1:
			return StreamsGroup{}, errOmitted
		case request.IncludeTopologyDescription && response.Version < 1:
			return StreamsGroup{}, &adminconn.Error{Err: kerr.UnsupportedVersion, Message: "The node does not support topology descriptions."}
		}
		g := response.Groups[0]
		if err := adminconn.ResponseError(g.ErrorCode, g.ErrorMessage); err != nil {
			return StreamsGroup{}, err
		}
		return StreamsGroup{StreamsGroupDescribeResponseGroup: g, Coordinator: c.node}, nil
	})
}

func (g StreamsGroup) subtopologies() []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology {
	if g.Topology == nil {
		return nil
	}
	return g.Topology.Subtopologies
}

// InputTopics returns, in sorted order, the source topics that the application does not manage.
func (g StreamsGroup) InputTopics() []string {
	var topics []string
	for _, s := range g.subtopologies() {
		topics = append(topics, s.SourceTopics...)
	}
	sorting.Sort(topics)
	return slices.Compact(topics)
}

// InternalTopics returns the repartition and changelog topics that the topology declares, in its
// order. An input topic that also serves as a changelog is not one of them.
func (g StreamsGroup) InternalTopics() []string {
	seen := map[string]bool{}
	for _, topic := range g.InputTopics() {
		seen[topic] = true
	}
	var topics []string
	for _, s := range g.subtopologies() {
		for _, t := range slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics) {
			if !seen[t.Topic] {
				topics = append(topics, t.Topic)
			}
			seen[t.Topic] = true
		}
	}
	return topics
}

// ActivePartitions returns, in sorted order, the partitions of the members' active tasks. If the
// topics of a subtopology differ in size, some of these partitions do not exist.
func (g StreamsGroup) ActivePartitions() []client.TopicPartition {
	topicsOf := map[string][]string{}
	for _, s := range g.subtopologies() {
		topics := slices.Clone(s.SourceTopics)
		for _, t := range s.RepartitionSourceTopics {
			topics = append(topics, t.Topic)
		}
		topicsOf[s.SubtopologyID] = topics
	}
	active := map[client.TopicPartition]bool{}
	for _, m := range g.Members {
		for _, tasks := range m.Assignment.ActiveTasks {
			for _, topic := range topicsOf[tasks.SubtopologyID] {
				for _, p := range tasks.Partitions {
					active[client.TopicPartition{Topic: topic, Partition: p}] = true
				}
			}
		}
	}
	return adminops.SortedPartitions(active)
}

// StreamsOffset is the progress of a streams group in one partition.
type StreamsOffset struct {
	Partition client.TopicPartition
	// Committed is nil if the group has no offset. Lag then counts from the log start.
	Committed *client.OffsetAndMetadata
	LogEnd    int64
	Lag       int64
}

// DescribeStreamsOffsets returns the progress of a group in those of its ActivePartitions that exist.
func DescribeStreamsOffsets(ctx context.Context, admin *client.Admin, g StreamsGroup) ([]StreamsOffset, error) {
	partitions, err := existingPartitions(ctx, admin, g.ActivePartitions())
	if err != nil || len(partitions) == 0 {
		return nil, err
	}
	// The commits are read before the log ends, so that no lag is negative.
	committed, err := admin.ListConsumerGroupOffsets(ctx, g.Group)
	if err != nil {
		return nil, err
	}
	starts, err := admin.ListOffsets(ctx, client.EarliestOffset, partitions...)
	if err != nil {
		return nil, err
	}
	ends, err := admin.ListOffsets(ctx, client.LatestOffset, partitions...)
	if err != nil {
		return nil, err
	}
	var offsets []StreamsOffset
	for _, p := range partitions {
		offset := StreamsOffset{Partition: p, LogEnd: ends[p], Lag: ends[p] - starts[p]}
		if c, ok := committed[p]; ok {
			offset.Committed = &c
			offset.Lag = ends[p] - c.Offset
		}
		offsets = append(offsets, offset)
	}
	return offsets, nil
}

// existingPartitions filters sorted partitions.
func existingPartitions(ctx context.Context, admin *client.Admin, partitions []client.TopicPartition) ([]client.TopicPartition, error) {
	if len(partitions) == 0 {
		return nil, nil
	}
	var topics []string
	for _, p := range partitions {
		topics = append(topics, p.Topic)
	}
	described, err := admin.DescribeTopics(ctx, slices.Compact(topics)...)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(partitions, func(p client.TopicPartition) bool { return int(p.Partition) >= len(described[p.Topic].Partitions) }), nil
}
