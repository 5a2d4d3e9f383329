package commitlog

import (
	"errors"
	"slices"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/scrub"
)

// Segments can be removed or overwritten while a log is closed. Open looks for the offsets that
// are then missing from a replicated log, and reports them as gaps between two segments. A lost
// first segment becomes such a gap, so that the log start does not move.

// maxBatchOffsets is assumed to exceed the number of offsets of any batch. DeleteRecords can put the log
// start at 500, inside a batch that begins at 480. The placeholder for lost first segments begins this far
// below a checkpointed start, so that a repair can put the whole batch into it.
const maxBatchOffsets = 1 << 24

// recordedStart returns the log start that the epoch file and the checkpoint show, or -1 if they show
// none.
//
// Suppose that the first segment begins at 1000, but the first leader epoch and the checkpointed start are
// at 0. Retention would have recorded the new start, so the offsets below 1000 were lost. The checkpoint
// is not enough by itself: it still has the old start just after a follower has emptied its log to begin
// again at the leader's start.
func (pl *planner) recordedStart() kafka.Offset {
	switch {
	case len(pl.epochs) > 0:
		return max(pl.epochs[0].Start, pl.o.LogStart)
	case !pl.names[epochFileName] && !pl.o.Clean && pl.o.RecoveryPoint == 0:
		return pl.o.LogStart // whatever removes segments writes that file
	}
	return kafka.NoOffset
}

// findGaps reports the gaps after sealed segments that compaction does not explain. It reads the
// link of each one. Where a gap would be a loss, it also searches the index and reads the file's end.
// A segment that cannot be read to its end is for a check to report.
func (pl *planner) findGaps() {
	if !pl.o.Replicated || len(pl.segments) == 0 {
		return
	}
	report := func(v *view, from kafka.Offset) {
		gap := missingBefore(v, from)
		gap.Unconfirmed = true
		pl.report.Gaps = append(pl.report.Gaps, gap)
	}
	if start, first := pl.recordedStart(), pl.segments[0].base; pl.tiered == nil && 0 <= start && start < first {
		if start == pl.o.LogStart {
			start = max(0, start-maxBatchOffsets) // a checkpointed start can be inside a batch
		}
		pl.placeholder = newSegment(start)
		v := sealedView(pl.o.Env, pl.o.Dir, pl.placeholder, first)
		report(&v, start)
	}
	for i := range len(pl.segments) - 1 {
		v := pl.view(i)
		proven := pl.showsLossIn(&v)
		if v.end() <= pl.o.LogStart || (!proven && (pl.o.Config.Compacted || v.end() <= pl.o.Cleaned)) {
			continue
		}
		t, _ := v.tail()
		if t.whole && v.segment.base <= t.end && t.end < v.end() && (proven || (t.end >= pl.o.Cleaned && !pl.showsCompactionAround(i))) {
			report(&v, t.end)
		}
	}
}

// showsLossIn reports whether a gap after a segment would be a loss even in a compacted log. Suppose that
// segment 0 ends at offset 100, and the next one begins at 200. The cleaner can leave such a gap, but not
// with any of these signs:
//
//   - Segment 0 links to a segment 100. Compaction links each segment to the next one that remains.
//   - After a clean stop, there is an index of a segment 100. Compaction removes it with the segment.
//   - After a clean stop, the recovery point is below 200. Compaction stays below the recovery point.
func (pl *planner) showsLossIn(v *view) bool {
	if base, missing := v.missingSuccessor(); missing {
		// Batches beyond the link were appended after it was written.
		if t, _ := v.tail(); t.whole && t.end <= base {
			return true
		}
	}
	orphaned := slices.ContainsFunc(pl.orphans, func(o kafka.Offset) bool { return v.segment.base < o && o < v.end() })
	return pl.o.Clean && (orphaned || (0 < pl.o.RecoveryPoint && pl.o.RecoveryPoint < v.end()))
}

// showsCompactionAround reports whether the i-th segment or the next has signs of compaction. A topic
// whose cleanup.policy was changed from compact to delete still has the cleaner's gaps, and may have no
// cleaner's checkpoint to explain them.
func (pl *planner) showsCompactionAround(i int) bool {
	var signs scrub.CompactionSigns
	for _, v := range [...]view{pl.view(i), pl.view(i + 1)} {
		next := v.segment.base
		_, err := v.headers(0, func(h *record.Header) bool {
			signs.Visit(h, max(next, pl.o.LogStart))
			next = h.NextOffset()
			return !signs.Any()
		})
		if err != nil {
			return false
		}
	}
	return signs.Any()
}

// settleGaps forgets the gaps that recovery has cut off, and creates the placeholder unless it is nil.
// Its link names its own base offset, where the lost segment began, so that a later Open does not take
// it for a segment that compaction has emptied. It is as old as the next one, and so is its repair.
func (ld *loader) settleGaps(placeholder *segment) error {
	last := ld.active().base
	ld.report.Gaps = slices.DeleteFunc(ld.report.Gaps, func(d scrub.Damage) bool { return d.Segment >= last })
	if placeholder == nil {
		return nil
	}
	next := ld.viewOf(0)
	modified, err := next.modified()
	if err != nil {
		return err
	}
	if err := createSegmentFiles(ld.env, ld.dir, placeholder.base, &Config{}); err != nil {
		return err
	}
	ld.segments = slices.Insert(ld.segments, 0, placeholder)
	ld.report.StartRestored = true
	ld.dirty = true
	path := filePath(ld.dir, placeholder.base, logSuffix)
	f, err := ld.env.FS.Open(path, vfs.ReadWrite)
	if err != nil {
		return err
	}
	writeLink(f, placeholder.base)
	if err := errors.Join(ld.env.FS.SetModTime(path, time.UnixMilli(modified)), f.Sync(), f.Close()); err != nil {
		return err
	}
	return ld.env.FS.SyncDir(ld.dir)
}

// DismissGap removes the mark of an unconfirmed gap that no other replica can fill. If the log
// begins with the gap, its start moves to the first segment that has records. The link is corrected,
// so that the next Open takes the gap in a compacted log for the cleaner's.
func (l *Log) DismissGap(gap scrub.Damage) error {
	i := floorSegment(l.segments, gap.Segment)
	if i < 0 || !slices.Contains(l.segments[i].marks(), gap) {
		return nil
	}
	s := l.segments[i]
	if err := l.link(s, gap.LastLost+1); err != nil {
		return err
	}
	s.setDamage(slices.DeleteFunc(slices.Clone(s.marks()), func(d scrub.Damage) bool { return d == gap }), maxSegmentBytes+1)
	if l.config.Load().Tiered {
		return nil // the records may be in remote storage, where a higher log start would delete them
	}
	if end := gap.LastLost + 1; gap.FirstLost <= l.start && l.start < end && end <= l.highWatermark {
		l.raiseStart(end)
		l.publish()
	}
	return nil
}
