package transactions

import (
	"barnabas/internal/broker/coordinator/cluster"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Limits of a channel. A request always takes at least one entry, whatever its size.
const (
	maxQueuedEntries     = 10_000
	maxRequestEntries    = 1000
	maxRequestPartitions = 20_000
)

// entry is the part of an inter-broker request that belongs to one transaction.
type entry[K comparable] interface {
	// key identifies the entry in the response. A request holds one entry per key.
	key() K
	partitions() []kafka.TopicPartition
}

// newChannels returns the queues of one type of request.
func newChannels[K comparable, E entry[K]](o *Options, request func([]E) kmsg.Request, complete func([]E, kmsg.Response, error)) *cluster.Channels[E] {
	return cluster.NewChannels(cluster.ChannelOptions[E]{
		Connect: o.Cluster.Connect, Timeout: o.RequestTimeout, MaxQueued: maxQueuedEntries,
		Take: takeBatch[K, E], Request: request, Complete: complete,
	})
}

// takeBatch splits the queue into the entries of one request and the rest, both in order.
func takeBatch[K comparable, E entry[K]](queue []E) (batch, rest []E) {
	if len(queue) <= 1 {
		return queue, nil
	}
	taken := map[K]bool{}
	partitions := 0
	for i, e := range queue {
		if len(batch) == maxRequestEntries || (len(batch) > 0 && partitions+len(e.partitions()) > maxRequestPartitions) {
			return batch, append(rest, queue[i:]...)
		}
		if taken[e.key()] {
			rest = append(rest, e)
			continue
		}
		taken[e.key()] = true
		partitions = partitions + len(e.partitions())
		batch = append(batch, e)
	}
	return batch, rest
}

// topicPartitions is the shape in which requests list partitions.
type topicPartitions struct {
	topic      string
	partitions []int32
}

// groupByTopic lists each topic once, in order of first appearance.
func groupByTopic(list []kafka.TopicPartition) []topicPartitions {
	var topics []topicPartitions
	index := map[string]int{}
	for _, tp := range list {
		i, ok := index[tp.Topic]
		if !ok {
			i = len(topics)
			index[tp.Topic] = len(topics)
			topics = append(topics, topicPartitions{topic: tp.Topic})
		}
		topics[i].partitions = append(topics[i].partitions, tp.Partition)
	}
	return topics
}

// result names one partition of one entry in a response.
type result[K comparable] struct {
	key K
	kafka.TopicPartition
}

// codesOf returns the error code of each partition of an entry. A partition that the
// response omits gets the code missing: silence is never success.
func codesOf[K comparable](e entry[K], results map[result[K]]kafka.ErrorCode, missing kafka.ErrorCode) []kafka.ErrorCode {
	codes := make([]kafka.ErrorCode, len(e.partitions()))
	for i, tp := range e.partitions() {
		code, ok := results[result[K]{key: e.key(), TopicPartition: tp}]
		if !ok {
			code = missing
		}
		codes[i] = code
	}
	return codes
}
