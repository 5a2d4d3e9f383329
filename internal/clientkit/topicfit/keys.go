package topicfit

import (
	"slices"

	"barnabas/internal/clientkit/partitioner"
)

// MinKeys is the number of keys below which a pattern in their partitions is often chance.
const MinKeys = 4

// placedKey is a key with the partition that has it. The key is not empty, since some clients place that at random.
type placedKey struct {
	key       string
	partition int32
}

// Keys is a small set of keys with their partitions, from which their partitioner can be told.
type Keys []placedKey

// With adds a key, unless it is empty or the set has it in that partition.
func (keys Keys) With(key []byte, partition int32) Keys {
	k := placedKey{key: string(key), partition: partition}
	if len(key) == 0 || slices.Contains(keys, k) {
		return keys
	}
	return append(keys, k)
}

// Partitioners returns those that put the keys where they are. One key in ten may be a stray, such as one that
// somebody wrote by hand.
func (keys Keys) Partitioners(partitions int) []partitioner.Name {
	return slices.DeleteFunc(partitioner.All(), func(by partitioner.Name) bool { return 10*len(keys.misplaced(by, partitions)) > len(keys) })
}

// misplaced returns the keys that a partitioner would put elsewhere.
func (keys Keys) misplaced(by partitioner.Name, partitions int) Keys {
	return slices.DeleteFunc(slices.Clone(keys), func(k placedKey) bool { return by.Partition([]byte(k.key), partitions) == k.partition })
}
