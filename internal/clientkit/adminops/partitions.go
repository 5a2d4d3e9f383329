package adminops

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/sorting"
)

// ComparePartitions orders partitions by topic, and then by number.
func ComparePartitions(a, b client.TopicPartition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// SortedPartitions returns the keys of m in the order of ComparePartitions.
func SortedPartitions[V any](m map[client.TopicPartition]V) []client.TopicPartition {
	return sorting.KeysFunc(m, ComparePartitions)
}

// Leaders holds the leader, or -1, of each partition that exists and that the user may describe.
type Leaders = map[client.TopicPartition]int32

// LeadersOf returns the leaders of the topics of a Metadata response.
func LeadersOf(topics ...kmsg.MetadataResponseTopic) Leaders {
	all := Leaders{}
	for _, t := range topics {
		for _, p := range t.Partitions {
			all[client.TopicPartition{Topic: *t.Topic, Partition: p.Partition}] = p.Leader
		}
	}
	return all
}

// WithLeader leaves out the partitions that ListOffsets would wait for.
func WithLeader(partitions []client.TopicPartition, leaders Leaders) []client.TopicPartition {
	return slices.DeleteFunc(slices.Clone(partitions), func(p client.TopicPartition) bool {
		leader, exists := leaders[p]
		return !exists || leader < 0
	})
}
