package remotelog

import (
	"slices"
	"sort"

	"barnabas/internal/protocol/kafka"
)

// SharedEnd returns the end, exclusive, of the part of s that belongs to h. That is s.Last+1 for
// an ordinary segment, and s.Start for one of another history. It is between them if s continues
// past the end of h, or past the point where an unclean election ended the epoch for h.
//
// Two logs that have a leader epoch in common are both copies of that leader's log, up to where
// the first of them leaves the epoch. So only the highest common epoch is compared. Where epochs
// begin is not compared, because trimming and compaction move it.
func (h History) SharedEnd(s Segment) kafka.Offset {
	end := s.Last + 1
	for _, v := range slices.Backward(s.Epochs) {
		if ownEnd, ok := h.EpochEnd(v.Epoch); ok {
			return max(s.Start, min(end, ownEnd))
		}
		end = min(end, v.Start)
	}
	return s.Start
}

// EpochEnd returns the end of a leader epoch, exclusive, and whether h has that epoch.
func (h History) EpochEnd(epoch kafka.LeaderEpoch) (kafka.Offset, bool) {
	i := sort.Search(len(h.Epochs), func(i int) bool { return h.Epochs[i].Epoch >= epoch })
	switch {
	case i == len(h.Epochs) || h.Epochs[i].Epoch != epoch:
		return kafka.NoOffset, false
	case i == len(h.Epochs)-1:
		return h.LogEnd, true
	default:
		return min(h.Epochs[i+1].Start, h.LogEnd), true
	}
}
