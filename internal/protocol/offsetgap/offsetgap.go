// Package offsetgap describes the ranges of offsets that a restore has left unused, and counts offsets
// without them. Every lag and every number of records that Barnabas's own tools derive from offsets
// comes from Partition.Count.
//
// A restore stores the gaps of a topic in its configuration, under kafka.RestoreGapsKey, so they are
// deleted with the topic and do not depend on the batches that cover them. docs/formats/offset-gaps.md
// has the format. A gap that is not listed counts like any other offsets, so a count can be too high,
// but never too low.
package offsetgap

import (
	"cmp"
	"math"
	"slices"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// MinLeaderEpoch is the lowest leader epoch that a restore gives to a topic whose offsets it keeps. A
// topic without a partition in such an epoch has no gaps, so a client need not ask for them.
const MinLeaderEpoch kafka.LeaderEpoch = 1_000_000

// Range is the offsets from First up to, but not including, End.
type Range struct{ First, End kafka.Offset }

func (r Range) length() int64 { return int64(r.End - r.First) }

// Partition holds the gaps of a partition. They are in order and do not overlap.
type Partition []Range

// Topic holds the gaps of a topic by the number of the partition.
type Topic map[int32]Partition

// Count returns the number of offsets from first up to end that are in no gap, or 0 if end is not
// above first. It includes transaction markers and compacted records.
func (p Partition) Count(first, end kafka.Offset) int64 {
	return max(0, int64(end-first)) - p.Within(first, end).Size()
}

// Size returns the number of offsets in the gaps.
func (p Partition) Size() (offsets int64) {
	for _, gap := range p {
		offsets += gap.length()
	}
	return offsets
}

// End returns the offset after the last gap, or 0.
func (p Partition) End() kafka.Offset {
	if len(p) == 0 {
		return 0
	}
	return p[len(p)-1].End
}

// Within returns the parts of the gaps from first up to end.
func (p Partition) Within(first, end kafka.Offset) (parts Partition) {
	for _, gap := range p {
		if part := (Range{First: max(gap.First, first), End: min(gap.End, end)}); part.First < part.End {
			parts = append(parts, part)
		}
	}
	return parts
}

// From returns the parts of the gaps from an offset on.
func (p Partition) From(first kafka.Offset) Partition { return p.Within(first, math.MaxInt64) }

// Skip returns the first offset from the given one on that is in no gap.
func (p Partition) Skip(offset kafka.Offset) kafka.Offset {
	for _, gap := range p {
		if gap.First <= offset && offset < gap.End {
			offset = gap.End
		}
	}
	return offset
}

// Back returns the highest offset from which there are count offsets up to end that are in no gap. It
// is negative if there are fewer.
func (p Partition) Back(end kafka.Offset, count int64) kafka.Offset {
	first := end - kafka.Offset(count)
	for _, gap := range slices.Backward(p.Within(0, end)) {
		if first < gap.End {
			first -= kafka.Offset(gap.length())
		}
	}
	return first
}

// With returns the gaps and a further one, which may be empty, or touch or overlap others.
func (p Partition) With(added Range) (merged Partition) {
	all := append(slices.Clone(p), added)
	sorting.SortFunc(all, func(a, b Range) int { return cmp.Compare(a.First, b.First) })
	for _, gap := range all {
		switch last := len(merged) - 1; {
		case gap.End <= gap.First:
		case last >= 0 && gap.First <= merged[last].End:
			merged[last].End = max(merged[last].End, gap.End)
		default:
			merged = append(merged, gap)
		}
	}
	return merged
}

// ShareLag corrects the lag that a coordinator reports for a share partition with the given start
// offset and end. That lag leaves out the offsets that the group has finished above its start, and
// does not say whether those of a gap are among them. Subtracting the gap could therefore hide
// records, so the count from the start serves as a limit instead.
func (p Partition) ShareLag(reported int64, start, end kafka.Offset) int64 {
	return min(reported, p.Count(start, end))
}
