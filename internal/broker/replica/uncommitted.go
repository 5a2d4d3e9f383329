package replica

import (
	"math"

	"barnabas/internal/broker/replica/purgatory"
	"barnabas/internal/protocol/kafka"
)

// uncommittedBytes is an upper bound of the bytes that were appended above the high watermark.
// Parked fetches are told that bound at each rise: with too much they look once in vain, but with
// too little they would not be woken. Two counts keep it close under a steady load, where the high
// watermark never reaches the log end. The fields are small because a broker has many partitions.
type uncommittedBytes struct {
	// The first earlierOffsets offsets above the high watermark have at most earlierKiB.
	earlierOffsets, earlierKiB uint16
	recent                     int32 // appended since those were set; it saturates
}

func (u *uncommittedBytes) add(bytes int64) {
	u.recent = int32(min(int64(u.recent)+bytes, math.MaxInt32))
}

// commit returns at most how many bytes become readable when the high watermark rises by some
// offsets, and others are left above it.
func (u *uncommittedBytes) commit(risen, left kafka.Offset) int64 {
	bytes := int64(u.earlierKiB)<<10 + int64(u.recent)
	recentKiB := (int64(u.recent) + 1023) >> 10
	switch {
	case left == 0:
		*u = uncommittedBytes{}
	case risen < kafka.Offset(u.earlierOffsets):
		u.earlierOffsets -= uint16(risen)
	case left <= math.MaxUint16 && recentKiB <= math.MaxUint16:
		*u = uncommittedBytes{earlierOffsets: uint16(left), earlierKiB: uint16(recentKiB)}
	}
	if bytes == 0 {
		return purgatory.Event
	}
	return bytes
}
