package catalog

import (
	"sort"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// planUpload finds the sealed segments that whole remote segments do not cover. It looks at every
// one, so a gap in the bucket is filled for as long as the records are local.
func (pl *planner) planUpload() {
	h := pl.view.History
	bytesAfter := pl.view.ActiveSize
	for _, local := range pl.view.Sealed {
		bytesAfter += local.Size
	}
	covered := pl.plan.LogStart
	for _, local := range pl.view.Sealed {
		bytesAfter -= local.Size
		if local.Next > covered {
			covered = pl.partition.finished.wholeRunEnd(h, max(covered, local.Start))
		}
		if local.Next <= covered {
			continue
		}
		if pl.isDelayed(local, bytesAfter) {
			return
		}
		pl.plan.CopyLag.add(local.Size)
		if pl.plan.Upload == nil && local.Next <= pl.view.LastStable && len(h.Epochs) > 0 {
			pl.plan.Upload = describe(h, local)
		}
	}
}

// isDelayed applies KIP-1241: an upload waits until the segment is old enough or enough bytes follow
// it. A limit of 0 is always reached, and a negative one never. A timestamp in the future counts
// as old enough.
func (pl *planner) isDelayed(local remotelog.LocalSegment, bytesAfter int64) bool {
	policy := pl.view.Policy
	switch {
	case policy.CopyLagBytes >= 0 && bytesAfter >= policy.CopyLagBytes:
		return false
	case policy.CopyLag < 0:
		return true
	default:
		return local.MaxTimestamp <= pl.now && !pl.isDue(later(local.MaxTimestamp, policy.CopyLag))
	}
}

func describe(h remotelog.History, local remotelog.LocalSegment) *remotelog.Segment {
	return &remotelog.Segment{
		Partition:    h.Partition,
		Start:        local.Start,
		Last:         local.Next - 1,
		MaxTimestamp: local.MaxTimestamp,
		Epochs:       epochsBetween(h.Epochs, local.Start, local.Next),
		Size:         int32(local.Size),
		State:        remotelog.CopyStarted,
	}
}

// epochsBetween returns the epochs that have records in a range. A range before the first epoch,
// which compaction can leave, belongs to that epoch's log, so it is recorded under that epoch.
func epochsBetween(epochs []kafka.EpochStart, start, end kafka.Offset) []kafka.EpochStart {
	first := max(0, sort.Search(len(epochs), func(i int) bool { return epochs[i].Start > start })-1)
	var within []kafka.EpochStart
	for i := first; i < len(epochs) && epochs[i].Start < end; i++ {
		isEmpty := i+1 < len(epochs) && epochs[i+1].Start == epochs[i].Start
		if !isEmpty {
			within = append(within, kafka.EpochStart{Epoch: epochs[i].Epoch, Start: max(start, epochs[i].Start)})
		}
	}
	if within == nil {
		return []kafka.EpochStart{{Epoch: epochs[0].Epoch, Start: start}}
	}
	return within
}
