package sharestore

import (
	"barnabas/internal/broker/coordinator/shareshard"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Limits of a request. It takes its first operation whatever the size.
const (
	maxRequestKeys    = 1000
	maxRequestBatches = 50_000
)

// takeRequest splits a queue into the calls of one request and the rest, both in order. The
// request has the kind and the group of the oldest call, and names each key once.
func takeRequest(queue []*call) (batch, rest []*call) {
	if len(queue) <= 1 {
		return queue, nil
	}
	first := queue[0]
	taken := map[sharestate.Key]bool{}
	batches := 0
	for i, c := range queue {
		if c.Kind != first.Kind || c.Key.Group != first.Key.Group || taken[c.Key] {
			rest = append(rest, c)
			continue
		}
		batches += len(c.Batches)
		if i > 0 && (len(batch) == maxRequestKeys || batches > maxRequestBatches) {
			return batch, append(rest, queue[i:]...)
		}
		taken[c.Key] = true
		batch = append(batch, c)
	}
	return batch, rest
}

// byTopic builds the topics of a request, each once, in order of first appearance.
func byTopic[T, P any](batch []*call, topic func(kafka.UUID, []P) T, partition func(*call) P) []T {
	var order []kafka.UUID
	partitions := map[kafka.UUID][]P{}
	for _, c := range batch {
		id := c.Key.TopicID
		if partitions[id] == nil {
			order = append(order, id)
		}
		partitions[id] = append(partitions[id], partition(c))
	}
	topics := make([]T, len(order))
	for i, id := range order {
		topics[i] = topic(id, partitions[id])
	}
	return topics
}

// buildRequest returns the request for calls that takeRequest chose. The connection picks
// the version. Version 0 of the write and of the summary lacks only the count for the lag.
func buildRequest(batch []*call) kmsg.Request {
	switch batch[0].Kind {
	case shareshard.Initialize:
		return initializeRequest(batch)
	case shareshard.Read:
		return readRequest(batch)
	case shareshard.Write:
		return writeRequest(batch)
	case shareshard.Summary:
		return summaryRequest(batch)
	}
	return deleteRequest(batch)
}

func initializeRequest(batch []*call) kmsg.Request {
	type topic = kmsg.InitializeShareGroupStateRequestTopic
	type partition = kmsg.InitializeShareGroupStateRequestTopicPartition
	return &kmsg.InitializeShareGroupStateRequest{GroupID: batch[0].Key.Group, Topics: byTopic(batch,
		func(id kafka.UUID, list []partition) topic { return topic{TopicID: id, Partitions: list} },
		func(c *call) partition {
			return partition{Partition: c.Key.Partition, StateEpoch: c.StateEpoch, StartOffset: int64(c.Start)}
		},
	)}
}

func readRequest(batch []*call) kmsg.Request {
	type topic = kmsg.ReadShareGroupStateRequestTopic
	type partition = kmsg.ReadShareGroupStateRequestTopicPartition
	return &kmsg.ReadShareGroupStateRequest{GroupID: batch[0].Key.Group, Topics: byTopic(batch,
		func(id kafka.UUID, list []partition) topic { return topic{TopicID: id, Partitions: list} },
		func(c *call) partition {
			return partition{Partition: c.Key.Partition, LeaderEpoch: int32(c.LeaderEpoch)}
		},
	)}
}

func writeRequest(batch []*call) kmsg.Request {
	type topic = kmsg.WriteShareGroupStateRequestTopic
	type partition = kmsg.WriteShareGroupStateRequestTopicPartition
	return &kmsg.WriteShareGroupStateRequest{GroupID: batch[0].Key.Group, Topics: byTopic(batch,
		func(id kafka.UUID, list []partition) topic { return topic{TopicID: id, Partitions: list} },
		func(c *call) partition {
			return partition{
				Partition: c.Key.Partition, StateEpoch: c.StateEpoch, LeaderEpoch: int32(c.LeaderEpoch),
				StartOffset: int64(c.Start), DeliveryCompleteCount: c.Complete, StateBatches: writtenBatches(c.Batches),
			}
		},
	)}
}

func writtenBatches(batches []sharestate.Batch) []kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch {
	out := make([]kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch, len(batches))
	for i, b := range batches {
		out[i] = kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch{
			FirstOffset: int64(b.First), LastOffset: int64(b.Last), DeliveryState: int8(b.State), DeliveryCount: b.Count,
		}
	}
	return out
}

func summaryRequest(batch []*call) kmsg.Request {
	type topic = kmsg.ReadShareGroupStateSummaryRequestTopic
	type partition = kmsg.ReadShareGroupStateSummaryRequestTopicPartition
	return &kmsg.ReadShareGroupStateSummaryRequest{GroupID: batch[0].Key.Group, Topics: byTopic(batch,
		func(id kafka.UUID, list []partition) topic { return topic{TopicID: id, Partitions: list} },
		func(c *call) partition { return partition{Partition: c.Key.Partition} },
	)}
}

func deleteRequest(batch []*call) kmsg.Request {
	type topic = kmsg.DeleteShareGroupStateRequestTopic
	type partition = kmsg.DeleteShareGroupStateRequestTopicPartition
	return &kmsg.DeleteShareGroupStateRequest{GroupID: batch[0].Key.Group, Topics: byTopic(batch,
		func(id kafka.UUID, list []partition) topic { return topic{TopicID: id, Partitions: list} },
		func(c *call) partition { return partition{Partition: c.Key.Partition} },
	)}
}
