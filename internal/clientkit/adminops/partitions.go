package adminops

import (
	"cmp"
	"maps"
	"slices"

	"barnabas/client"
)

// ComparePartitions orders partitions by topic, and then by number.
func ComparePartitions(a, b client.TopicPartition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// SortedPartitions returns the keys of m in the order of ComparePartitions.
func SortedPartitions[V any](m map[client.TopicPartition]V) []client.TopicPartition {
	return slices.SortedFunc(maps.Keys(m), ComparePartitions)
}
