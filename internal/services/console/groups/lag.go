package groups

import (
	"cmp"
	"errors"

	"barnabas/client"
	"barnabas/internal/base/phrase"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/services/console/backend"
)

// errNoEnd is the reason for a log end offset that is missing.
var errNoEnd = errors.New("there is no leader, or it did not respond")

// LagBound is what is known of a group's lag, also if a part of it is not.
type LagBound struct {
	// MinLag is the sum over the partitions whose lag is known.
	MinLag int64 `json:"minLag"`
	// LagIncomplete is set if the lag of a partition is unknown.
	LagIncomplete bool `json:"lagIncomplete"`
	// Uncommitted counts the assigned partitions that may hold records and have no committed offset.
	Uncommitted int `json:"uncommitted"`
	// BeyondEnd counts the partitions whose committed offset is past the log end. Their lag is unknown.
	BeyondEnd int `json:"beyondEnd"`
}

// logs holds what could be read of the partitions of some groups.
type logs struct {
	leaders      adminops.Leaders
	starts, ends offsetMap
	gaps         adminops.Gaps
}

// lacksEnd is false for a partition of a deleted topic, which has no lag.
func (l logs) lacksEnd(p client.TopicPartition) bool {
	_, exists := l.leaders[p]
	_, read := l.ends[p]
	return exists && !read
}

func (l logs) isBeyondEnd(p client.TopicPartition, committed int64) bool {
	end, read := l.ends[p]
	return read && l.gaps.IsBeyondEnd(p, committed, end)
}

func (l logs) mayHoldRecords(p client.TopicPartition) bool {
	return l.lacksEnd(p) || l.starts[p] < l.ends[p]
}

// reportMissingEnds records those of the partitions whose end could not be read.
func (l logs) reportMissingEnds(to *backend.Partial, partitions []client.TopicPartition) {
	missing := 0
	for _, p := range partitions {
		if l.lacksEnd(p) {
			missing++
		}
	}
	if missing > 0 {
		to.Lacks("the end of "+phrase.Counted(missing, "partition"), errNoEnd)
	}
}

func (l logs) lagBound(committed client.Offsets, members []client.MemberDescription) (bound LagBound) {
	for p, c := range committed {
		switch end, read := l.ends[p]; {
		case l.isBeyondEnd(p, c.Offset):
			bound.BeyondEnd++
			bound.LagIncomplete = true
		case read:
			bound.MinLag += l.gaps.Count(p, c.Offset, end)
		case l.lacksEnd(p):
			bound.LagIncomplete = true
		}
	}
	for _, p := range withoutCommit(committed, members) {
		if l.mayHoldRecords(p) {
			bound.Uncommitted++
			bound.LagIncomplete = true
		}
	}
	return bound
}

// withoutCommit returns the assigned partitions that have no committed offset.
func withoutCommit(committed client.Offsets, members []client.MemberDescription) (partitions []client.TopicPartition) {
	for _, m := range members {
		for _, p := range m.Assignment {
			if _, ok := committed[p]; !ok {
				partitions = append(partitions, p)
			}
		}
	}
	return partitions
}

func shareLagBound(offsets []groupadmin.ShareOffset) (bound LagBound) {
	for _, o := range offsets {
		if lacksShareLag(o) {
			bound.LagIncomplete = true
		} else if o.StartOffset >= 0 {
			bound.MinLag += o.Lag
		}
	}
	return bound
}

func lacksShareLag(o groupadmin.ShareOffset) bool {
	return o.Err != nil || (o.StartOffset >= 0 && o.Lag < 0)
}

// compareLags puts a group whose lag could not be read above all others, since it may be the worst.
func compareLags(a, b Row) int {
	isUnknown := func(row Row) bool { return row.LagIncomplete && row.Lag == nil }
	return cmp.Or(compareFlags(isUnknown(a), isUnknown(b)), cmp.Compare(a.MinLag, b.MinLag), compareFlags(a.LagIncomplete, b.LagIncomplete))
}

// compareFlags orders false before true.
func compareFlags(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
