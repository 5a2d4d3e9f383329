package task

import "github.com/twmb/franz-go/pkg/kgo"

// PartitionOf returns the partition among n that the Java producer chooses for a key.
func PartitionOf(key []byte, n int32) int32 {
	if key == nil {
		key = []byte{}
	}
	return int32(kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(&kgo.Record{Key: key}, int(n)))
}
