package logcompare

import "barnabas/internal/protocol/kafka"

// Missing names a committed batch by its end and its leader epoch.
type Missing struct {
	End   kafka.Offset
	Epoch kafka.LeaderEpoch
}

// Range is the offsets from First up to End. It is empty if they are equal.
type Range struct{ First, End kafka.Offset }

// LostIn returns the offsets up to the end of the missing batch that a serving leader certainly lacks too.
// Earlier offsets may be lost as well. The arguments describe the leader's log: its log start, its latest
// epoch that is not above the batch's epoch, and the end offset of that epoch.
//
// Suppose that the batch ended at 900 in epoch 7. If the leader's epoch 7 ends at 850, the offsets 850 to
// 899 are lost. If the leader has no epoch 7, and its epoch 6 ends at 950, only offset 899 is certain,
// because it is unknown where epoch 7 began.
func (m Missing) LostIn(start kafka.Offset, epoch kafka.LeaderEpoch, epochEnd kafka.Offset) Range {
	first := epochEnd
	if epoch != m.Epoch {
		first = min(first, m.End-1) // the leader has other records there, or none
	}
	first = max(first, start) // records below the log start are deleted, not lost
	if first >= m.End {
		return Range{}
	}
	return Range{First: first, End: m.End}
}
