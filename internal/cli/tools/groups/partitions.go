package groups

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/kafka"
)

// topicAndPartitions parses "topic:0,1,2".
func topicAndPartitions(word string) ([]client.TopicPartition, error) {
	parts := strings.Split(strings.TrimRight(word, ":"), ":")
	if len(parts) != 2 {
		return nil, &tool.UsageError{Text: fmt.Sprintf("Invalid topic arg '%s', expected topic name and partitions", word)}
	}
	var out []client.TopicPartition
	for number := range strings.SplitSeq(strings.TrimRight(parts[1], ","), ",") {
		n, err := strconv.ParseInt(number, 10, 32)
		if err != nil {
			return nil, &tool.UsageError{Text: fmt.Sprintf("Invalid partition '%s' specified in topic arg '%s''", number, word)}
		}
		out = append(out, client.TopicPartition{Topic: parts[0], Partition: int32(n)})
	}
	return out, nil
}

func topicsOf(partitions []client.TopicPartition) []string {
	var topics []string
	for _, p := range partitions {
		topics = append(topics, p.Topic)
	}
	return tool.Distinct(topics)
}

// inJavaOrder returns the distinct partitions in the order of a java.util.HashMap.
func inJavaOrder(partitions []client.TopicPartition) []client.TopicPartition {
	hash := func(p client.TopicPartition) int32 { return tool.PartitionHash(kafka.TopicPartition(p)) }
	return tool.AsInHashMap(tool.Distinct(partitions), hash, tool.SmallestTable)
}

// topicError is the failure to describe a topic. Its text is Apache Kafka's, which names none.
type topicError struct {
	topic string
	error
}

func (e *topicError) Unwrap() error { return e.error }

// leadersOf returns the leader of each partition of the topics, or -1 if it has none.
func (t *groupsTool) leadersOf(topics []string) (map[client.TopicPartition]int32, error) {
	described, err := t.admin.DescribeTopics(t.o.Context, topics...)
	if resource, ok := errors.AsType[*client.ResourceError](err); ok {
		err = &topicError{topic: strings.TrimPrefix(resource.Resource, "topic "), error: tool.ClientError(err)}
		return nil, tool.WithHint(err, "The error concerns %s. barnabas topics --list lists the topics.", tool.Printable(resource.Resource))
	} else if err != nil {
		return nil, tool.ClientError(err)
	}
	leaders := map[client.TopicPartition]int32{}
	for _, d := range described {
		for _, p := range d.Partitions {
			leaders[p.TopicPartition] = p.Leader
		}
	}
	return leaders, nil
}

// listOffsets leaves out the partitions that have no such offset.
func (t *groupsTool) listOffsets(spec client.OffsetSpec, partitions []client.TopicPartition) (map[client.TopicPartition]int64, error) {
	offsets, err := t.admin.ListOffsets(t.o.Context, spec, partitions...)
	if resource, ok := errors.AsType[*client.ResourceError](err); ok {
		return nil, tool.WithHint(wrapped(err), "The error concerns %s. barnabas topics --describe shows its leader.", tool.Printable(resource.Resource))
	}
	return offsets, wrapped(err)
}

func (t *groupsTool) committedOffsets(group string) (client.Offsets, error) {
	offsets, err := t.admin.ListConsumerGroupOffsets(t.o.Context, group)
	return offsets, wrapped(err)
}
