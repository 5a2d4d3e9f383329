package commitlog

import (
	"slices"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/scrub"
)

// Segments can be removed or overwritten while a log is closed. Open looks for the offsets that
// are then missing from a replicated log, and reports them as gaps between two segments. A lost
// first segment becomes such a gap, so that the log start does not move.

// maxBatchOffsets is assumed to exceed the number of offsets of any batch.
const maxBatchOffsets = 1 << 24

// placeholderTime is the modification time by which the next Open recognizes the empty segment
// that stands for lost first ones.
var placeholderTime = time.Unix(1, 0)

// recordedStart returns the log start that the epoch file and the checkpoint show, or -1 if they
// show none. The checkpoint alone shows nothing, because it lags after a restart of the log.
// It is called before recovery changes the epochs.
func (ld *loader) recordedStart() kafka.Offset {
	switch {
	case len(ld.epochs) > 0:
		return max(ld.epochs[0].Start, ld.o.LogStart)
	case !ld.names[epochFileName] && !ld.o.Clean && ld.o.RecoveryPoint == 0:
		return ld.o.LogStart // whatever removes segments writes that file
	}
	return kafka.NoOffset
}

// restoreStart puts an empty segment in the place of lost first ones.
func (ld *loader) restoreStart(start kafka.Offset) error {
	if !ld.o.Replicated || ld.tiered != nil || start < 0 || start >= ld.segments[0].base {
		return nil
	}
	base := start
	if start == ld.o.LogStart {
		base = max(0, start-maxBatchOffsets) // a checkpointed start can be inside a batch
	}
	if err := createSegmentFiles(ld.env, ld.dir, base, &Config{}); err != nil {
		return err
	}
	if err := ld.env.FS.SetModTime(filePath(ld.dir, base, logSuffix), placeholderTime); err != nil {
		return err
	}
	ld.segments = slices.Insert(ld.segments, 0, newSegment(base))
	ld.report.StartRestored = true
	ld.dirty = true
	return ld.env.FS.SyncDir(ld.dir)
}

// findGaps reports the gaps after sealed segments that compaction does not explain. It reads the
// link of each one. Where a gap would be a loss, it also searches the index and reads the file's end.
func (ld *loader) findGaps() {
	if !ld.o.Replicated {
		return
	}
	ld.findPlaceholder()
	for i := range len(ld.segments) - 1 {
		v := ld.viewOf(i)
		proven := ld.showsLossIn(&v)
		if v.end() <= ld.start || (!proven && (ld.o.Config.Compacted || v.end() <= ld.o.Cleaned)) {
			continue
		}
		next, ok := v.endOfBatches()
		if !ok || next >= v.end() || (!proven && (next < ld.o.Cleaned || ld.showsCompactionAround(i))) {
			continue
		}
		gap := missingBefore(&v, next)
		gap.Unconfirmed = true
		ld.report.Gaps = append(ld.report.Gaps, gap)
	}
}

// showsLossIn reports whether a gap after a segment would be a loss even in a compacted log.
// Compaction leaves no index without its segment, stays below the checkpointed recovery point,
// keeps the first segment's base offset, and links each segment to the next.
func (ld *loader) showsLossIn(v *view) bool {
	if base, missing := v.missingSuccessor(); missing {
		// Batches beyond the link were appended after it was written.
		if next, ok := v.endOfBatches(); ok && next <= base {
			return true
		}
	}
	if ld.o.Clean && slices.ContainsFunc(ld.orphans, func(o kafka.Offset) bool { return v.segment.base < o && o < v.end() }) {
		return true
	}
	if ld.checkpointIsOld() && v.end() > ld.o.RecoveryPoint {
		return true
	}
	return v.segment == ld.placeholder
}

// findPlaceholder recognizes a first segment that restoreStart has made. It takes the time of the
// next one, which is then also the time of the segment that repairs it.
func (ld *loader) findPlaceholder() {
	if len(ld.segments) < 2 || ld.segments[0].size > 0 {
		return
	}
	first := ld.viewOf(0)
	second := ld.viewOf(1)
	if modified, err := first.modified(); err != nil || modified != placeholderTime.UnixMilli() {
		return
	}
	ld.placeholder = first.segment
	if modified, err := second.modified(); err == nil {
		ld.placeholder.modified = modified
	}
}

// checkpointIsOld reports whether the log is longer than a clean stop has left it, as when an
// older copy of the checkpoints was put back.
func (ld *loader) checkpointIsOld() bool {
	return ld.o.Clean && 0 < ld.o.RecoveryPoint && ld.o.RecoveryPoint < ld.end
}

// endOfBatches is the offset after the last batch of a segment. ok is false if the segment cannot
// be read to its end, which is for a check to report.
func (v *view) endOfBatches() (next kafka.Offset, ok bool) {
	next = v.segment.base
	from, err := v.floorPosition(next + maxRelativeOffset)
	if err != nil {
		return next, false
	}
	f, err := v.hold(logSuffix)
	if err != nil {
		return next, false
	}
	defer f.Release()
	sc := scanner{f: f, pos: from, size: v.size, env: v.env}
	defer sc.close()
	for sc.next() {
		next = sc.header.NextOffset()
	}
	return next, sc.err == nil && sc.pos == v.size && next >= v.segment.base
}

// showsCompactionAround reports whether the i-th segment or the next has signs of compaction.
func (ld *loader) showsCompactionAround(i int) bool {
	var signs scrub.CompactionSigns
	first := ld.viewOf(i)
	second := ld.viewOf(i + 1)
	next := first.segment.base
	err := ld.scanHeaders(i, func(h *record.Header) bool {
		if h.BaseOffset >= second.end() {
			return false
		}
		if h.BaseOffset >= second.segment.base {
			next = max(next, second.segment.base)
		}
		signs.Visit(h, max(next, ld.start))
		next = h.NextOffset()
		return !signs.Any()
	})
	return err == nil && signs.Any()
}

// learnLaterEpochs adds the epochs that the file lacks because it is an older copy. Without
// them, this replica as a leader would make its followers truncate good records.
func (ld *loader) learnLaterEpochs() error {
	if len(ld.epochs) == 0 || (len(ld.report.Gaps) == 0 && (!ld.o.Replicated || !ld.checkpointIsOld())) {
		return nil
	}
	newer := false
	err := ld.scanHeaders(floorSegment(ld.segments, max(ld.end-1, ld.start)), func(h *record.Header) bool {
		newer = h.LeaderEpoch > ld.epochs.latest()
		return !newer
	})
	if err != nil || !newer {
		return err
	}
	ld.epochsDirty = true
	return ld.scanHeaders(max(0, floorSegment(ld.segments, ld.epochs[len(ld.epochs)-1].Start)), func(h *record.Header) bool {
		if h.LeaderEpoch > ld.epochs.latest() {
			ld.epochs, _ = ld.epochs.assign(h.LeaderEpoch, h.BaseOffset)
		}
		return true
	})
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
