package tool

import (
	"slices"

	"barnabas/internal/base/java"
	"barnabas/internal/protocol/kafka"
)

// Apache's tools print what they keep in java.util.HashMap as it lies there, and
// scripts and eyes know that order. It follows from the hash codes, so it can be
// had without a Java machine: by bucket, and in a bucket as the keys came.

// SmallestTable is the number of buckets of a java.util.HashMap that was given no
// size.
const SmallestTable = java.DefaultBuckets

// AsInHashMap orders keys, which come in the order of insertion, as a
// java.util.HashMap that began with the given number of buckets holds them.
func AsInHashMap[K any](keys []K, hash func(K) int32, buckets int) []K {
	out := slices.Clone(keys)
	java.SortByBucket(out, hash, java.Buckets(buckets, len(keys)))
	return out
}

// PartitionHash is the hash code of org.apache.kafka.common.TopicPartition.
func PartitionHash(p kafka.TopicPartition) int32 {
	return 31*(31+p.Partition) + java.StringHash(p.Topic)
}

// PowerOfTwo is the number of buckets of a java.util.HashMap that was made for n
// keys.
func PowerOfTwo(n int) int {
	buckets := 1
	for buckets < n {
		buckets *= 2
	}
	return buckets
}
