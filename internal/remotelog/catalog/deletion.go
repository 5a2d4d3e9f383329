package catalog

import (
	"cmp"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// restoreGrace is how long the records of a restore, which have broker id -1, are spared.
const restoreGrace = 24 * time.Hour

// defaultKeepReplaced is as long as a replica keeps the committed records that it has truncated.
const defaultKeepReplaced = 7 * 24 * time.Hour

// planDeletions lists the segments below the new log start, the unfinished copies and deletions
// that the leader can complete, and the segments of other histories.
func (pl *planner) planDeletions() {
	x := pl.partition.finished
	logStart := pl.plan.LogStart
	below := x.reaching(logStart)
	pl.plan.Delete = pl.partition.segments(x[:min(below, MaxDeletions)])
	pl.plan.DeleteLag = x.amount(0, below)
	for _, e := range x[below:] {
		if e.start >= logStart {
			break
		}
		if e.end <= logStart {
			pl.delete(e)
		}
	}
	for _, e := range pl.partition.sortedPending() {
		if e.state == remotelog.DeleteStarted || pl.isUselessCopy(e) {
			pl.delete(e)
		}
	}
	for i := below; i < len(x) && pl.view.AllInSync; {
		end := x.chainEnd(i)
		for _, e := range x[x.wholeEnd(pl.view.History, i, end):end] {
			if e.end > logStart && pl.isSuperseded(e) {
				pl.delete(e)
			}
		}
		i = end
	}
}

func (pl *planner) delete(e *entry) {
	pl.plan.DeleteLag.add(int64(e.size))
	if len(pl.plan.Delete) < MaxDeletions {
		pl.plan.Delete = append(pl.plan.Delete, e.segment(pl.partition.id))
	}
}

// isUselessCopy reports whether an unfinished upload can be deleted. Its uploader may still finish
// it just before the deletion is recorded, so it must be one that no replica could need even then.
func (pl *planner) isUselessCopy(e *entry) bool {
	if e.broker == kafka.NoBroker && !pl.isDue(later(e.eventTime, restoreGrace)) {
		return false
	}
	switch {
	case e.end <= pl.plan.LogStart:
		return true
	case e.isWhole(pl.view.History):
		return pl.isCovered(e.start, e.end)
	default:
		return pl.view.AllInSync && pl.isSuperseded(e)
	}
}

// isSuperseded reports whether a segment that is not whole has been replaced (invariant 4). Every
// replica must be in sync, or one with the other history could be elected. In addition the leader
// must know the epochs of the segment's offsets, whole segments must cover what it shares with the
// segment, and its history must have had an upload of a newer epoch for Policy.KeepReplaced.
func (pl *planner) isSuperseded(e *entry) bool {
	h := pl.view.History
	if max(e.start, pl.plan.LogStart) < pl.knownFrom() {
		return false
	}
	successor := pl.partition.finished.firstWholeAfter(h, e.lastEpoch)
	if successor == nil || !pl.isCovered(e.start, e.sharedEnd(h)) {
		return false
	}
	return pl.isDue(later(successor.eventTime, cmp.Or(pl.view.Policy.KeepReplaced, defaultKeepReplaced)))
}

// isCovered reports whether whole segments hold the offsets of a range that are above the log start.
func (pl *planner) isCovered(start, end kafka.Offset) bool {
	return pl.partition.finished.wholeRunEnd(pl.view.History, max(start, pl.plan.LogStart)) >= end
}
