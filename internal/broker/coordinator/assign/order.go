package assign

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"barnabas/internal/base/java"
	"barnabas/internal/protocol/kafka"
)

// javaUUID is org.apache.kafka.common.Uuid.hashCode.
func javaUUID(u kafka.UUID) int32 {
	x := binary.BigEndian.Uint64(u[:8]) ^ binary.BigEndian.Uint64(u[8:])
	return int32(x>>32) ^ int32(x)
}

func javaInt(n int32) int32 { return n }

// grownTable is the number of buckets of a HashMap that was made without a size and
// has had n keys at most.
func grownTable(n int) int { return java.Buckets(java.DefaultBuckets, n) }

// copiedTable is the number of buckets of a HashSet that was made from a collection
// that says that it has said elements, and has n at most.
func copiedTable(said, n int) int {
	want := max(uint32(float32(said)/.75)+1, 16)
	return java.Buckets(1<<bits.Len32(want-1), n)
}

// hashOrder returns keys, which are in the order in which they were put, as a HashMap
// with that many buckets iterates over them.
func hashOrder[K any](keys []K, hash func(K) int32, buckets int) []K {
	out := slices.Clone(keys)
	java.SortByBucket(out, hash, buckets)
	return out
}

// SetOfNames is the order of a set of strings that was made from a list of them.
func SetOfNames(list []string) []string {
	return hashOrder(list, java.StringHash, copiedTable(len(list), len(list)))
}

// MapOfNames is the order of a map whose keys were put one by one.
func MapOfNames(keys []string) []string {
	return hashOrder(keys, java.StringHash, grownTable(len(keys)))
}

// MapOfTopics is the order of a map whose keys were put one by one.
func MapOfTopics(keys []kafka.UUID) []kafka.UUID {
	return hashOrder(keys, javaUUID, grownTable(len(keys)))
}

// TimelineOrder sorts keys, which are in the order in which they were put, as a
// TimelineHashMap of Apache's walks over them: buckets are the highest bits of a
// product, and in a bucket the newest comes first. Its table begins with
// TimelineTable(0, 0) buckets and never shrinks.
func TimelineOrder(keys []string, table uint32) []string {
	shift := 65 - bits.Len32(table)
	type placed struct {
		slot uint64
		key  string
	}
	list := make([]placed, len(keys))
	for i, k := range slices.Backward(keys) {
		list[len(keys)-1-i] = placed{uint64(int64(java.StringHash(k))*-7046029254386353131) >> shift, k}
	}
	slices.SortStableFunc(list, func(a, b placed) int { return int(a.slot) - int(b.slot) })
	out := make([]string, len(keys))
	for i := range list {
		out[i] = list[i].key
	}
	return out
}

// TimelineTable is the number of buckets of a TimelineHashMap that had table buckets,
// 0 if it is new, and gets its n-th key.
func TimelineTable(table uint32, n int) uint32 {
	table = max(table, 2)
	for n*3 > int(table)*4 {
		table *= 2
	}
	return table
}
