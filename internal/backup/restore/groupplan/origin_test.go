package groupplan

import (
	"math"
	"testing"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

func TestTwoPointsDifferFromATruncationOn(t *testing.T) {
	const never = kafka.Offset(math.MaxInt64)
	copied := func(end kafka.Offset, epoch kafka.LeaderEpoch, extents ...state.Extent) state.Partition {
		return state.Partition{End: end, Extents: extents, Progress: state.Progress{Last: state.Batch{Epoch: epoch}}}
	}
	first := state.Extent{Copy: 1}
	for name, c := range map[string]struct {
		other     state.Partition
		compacted bool
		want      kafka.Offset
	}{
		"grown":                     {other: copied(200, 1, first), want: never},
		"truncated":                 {other: copied(200, 1, first, state.Extent{Copy: 2, From: 100}), want: 100},
		"truncated above the end":   {other: copied(200, 1, first, state.Extent{Copy: 2, From: 150}), want: never},
		"not copied from the start": {other: copied(200, 1, state.Extent{Copy: 1, From: 100}), want: never},
		"replaced":                  {other: copied(200, 0, state.Extent{Copy: 2}), want: 0},
		"compacted":                 {other: copied(200, 0, state.Extent{Copy: 2}), compacted: true, want: never},
		"compacted, new leader":     {other: copied(200, 1, state.Extent{Copy: 2}), compacted: true, want: 0},
	} {
		atPoint := copied(150, 0, first)
		if got := firstDifference(atPoint, c.other, c.compacted); got != c.want || got != firstDifference(c.other, atPoint, c.compacted) {
			t.Errorf("%s: %d, want %d in both orders", name, got, c.want)
		}
	}
	tiered := state.Partition{Wanted: 150, Epochs: []state.Epoch{{}}}
	elected := state.Partition{Wanted: 200, Epochs: []state.Epoch{{}, {Epoch: 1, Start: 100}}}
	if got := firstDifference(tiered, elected, false); got != 100 {
		t.Errorf("tiered: %d", got)
	}
}
