package remoterec

import (
	"encoding/binary"
	"math"

	"barnabas/internal/protocol/kafka"
)

// Partition returns the partition of __remote_log_metadata that holds the records of p. count is
// the topic's number of partitions, and is positive. The name of p's topic has no effect.
func Partition(p kafka.TopicIDPartition, count int32) int32 {
	// This is Java's Objects.hash of the id's low half, its high half and the partition.
	hash := uint32(1)
	for _, half := range [][]byte{p.ID[8:], p.ID[:8]} {
		hash = 31*hash + (binary.BigEndian.Uint32(half) ^ binary.BigEndian.Uint32(half[4:]))
	}
	hash = 31*hash + uint32(p.Partition)
	var key [4]byte
	binary.BigEndian.PutUint32(key[:], hash)
	return int32(murmur2(key)&math.MaxInt32) % count
}

// murmur2 is the hash of Kafka's default partitioner, for a key of four bytes.
func murmur2(key [4]byte) uint32 {
	const seed, multiplier = 0x9747b28c, 0x5bd1e995
	word := binary.LittleEndian.Uint32(key[:]) * multiplier
	word = (word ^ word>>24) * multiplier
	hash := uint32(seed) ^ uint32(len(key))
	hash = hash*multiplier ^ word
	hash = (hash ^ hash>>13) * multiplier
	return hash ^ hash>>15
}
