package commitlog

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"barnabas/internal/base/sorting"
	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// planner is the first phase of Open. It reads the directory of a log and decides which files to remove
// or rename and how much of the log to recover. It changes no file; the loader carries out its plan. The
// fields names and segments describe the directory as it will be once the garbage is removed and the
// swaps are finished.
type planner struct {
	o      Options
	report OpenReport

	missing   bool // there is no directory
	names     map[string]bool
	garbage   []string // files to remove, in this order
	swaps     []string // files that then lose the suffix ".swap"
	segments  []*segment
	snapshots snapshotOffsets
	orphans   []kafka.Offset // base offsets of indexes without a segment
	epochs    epochs         // of the file
	tiered    *tieredOpening // nil unless the log may start below its first segment
	lastFile  segmentFile    // of the last segment
	// placeholder, if not nil, is the empty segment to create for lost first ones.
	placeholder *segment
	// summary, unless it is zero, takes the place of the files that it describes.
	summary summary
	encoded Summary

	recovery recoveryPlan
}

// segmentFile is the inode of a segment's log file, from before Open has read it.
type segmentFile struct {
	segment *segment
	info    vfs.Info
}

// recoveryPlan says how far the files of a log can be trusted, and therefore what recovery must read. If
// the files contradict the checkpoints or each other, OpenReport.Mismatch has the reason.
type recoveryPlan struct {
	// closed says that the log ends as a clean stop has left it, at synced. Nothing is scanned.
	closed bool
	// last is the last batch of a closed log, or zero.
	last record.Identity
	// synced is the offset below which a crash explains no damage.
	synced kafka.Offset
	// scanFrom is the first segment that recovery scans. Producer snapshots above its base do not count.
	scanFrom int
	// doubtEpochs says that the epoch file counts only if all batches agree with it.
	doubtEpochs bool
}

// planOpen runs the first phase of Open. It returns the planner even together with an error, because the
// caller must then retire the segments that were found.
func planOpen(o Options) (*planner, error) {
	pl := &planner{o: o}
	for _, step := range [...]func() error{pl.list, pl.planCleanUp, pl.findSegments, pl.summarize, pl.readEpochs, pl.planTiered, pl.planRecovery} {
		if err := step(); err != nil {
			return pl, err
		}
	}
	return pl, nil
}

func (pl *planner) list() error {
	entries, err := pl.o.Env.FS.ReadDir(pl.o.Dir)
	pl.missing = errors.Is(err, fs.ErrNotExist)
	if err != nil && !pl.missing {
		return err
	}
	pl.names = make(map[string]bool, len(entries))
	for _, e := range entries {
		if !e.Dir {
			pl.names[e.Name] = true
		}
	}
	return nil
}

func (pl *planner) sortedNames() []string { return sorting.Keys(pl.names) }

// discard plans the removal of a file, and of a ".swap" file that is already listed under that name.
func (pl *planner) discard(name string) {
	if i := slices.Index(pl.swaps, name); i >= 0 && !pl.names[name+swapSuffix] {
		pl.swaps = slices.Delete(pl.swaps, i, i+1)
		pl.garbage = append(pl.garbage, name+swapSuffix)
	}
	delete(pl.names, name)
	pl.garbage = append(pl.garbage, name)
}

// findSegments lists the segments and the producer snapshots. An index without a log file is garbage.
func (pl *planner) findSegments() error {
	for _, name := range pl.sortedNames() {
		switch base, suffix, _ := parseName(name); suffix {
		case logSuffix:
			if err := pl.addSegment(base, name); err != nil {
				return err
			}
		case indexSuffix, timeIndexSuffix, txnIndexSuffix:
			if !pl.names[fileName(base, logSuffix)] {
				pl.orphans = append(pl.orphans, base)
				pl.discard(name)
			}
		case snapshotSuffix:
			pl.snapshots = append(pl.snapshots, base)
			pl.report.NewestSnapshot = base
		}
	}
	return nil
}

func (pl *planner) addSegment(base kafka.Offset, name string) error {
	s := newSegment(base)
	if slices.Contains(pl.swaps, name) {
		s.swapping.Store(true)
		name += swapSuffix
	}
	info, err := pl.o.Env.FS.Stat(joinPath(pl.o.Dir, name))
	if err != nil {
		return err
	}
	if info.Size > maxSegmentBytes {
		return fmt.Errorf("segment %d has %d bytes, more than %d", base, info.Size, maxSegmentBytes)
	}
	s.size = info.Size
	pl.lastFile = segmentFile{segment: s, info: info}
	s.hasTxnIndex.Store(pl.names[fileName(base, txnIndexSuffix)])
	if !pl.names[fileName(base, indexSuffix)] {
		s.indexEntries.Store(0) // a file of that name is garbage
	}
	pl.segments = append(pl.segments, s)
	return nil
}

func (pl *planner) readEpochs() (err error) {
	if text := pl.summary.epochFile; len(text) > 0 {
		pl.epochs, err = parseEpochFile(text)
	} else if pl.names[epochFileName] {
		pl.epochs, err = readEpochs(pl.o.Env.FS, pl.o.Dir)
	}
	if errors.Is(err, errBadEpochs) {
		pl.report.BadEpochs = err
		return nil
	}
	return err
}

// planRecovery fills in the recoveryPlan. A log that is as a clean stop left it needs no scan. Any other
// log is scanned from the segment that contains the offset up to which it is known to be synced.
func (pl *planner) planRecovery() error {
	pl.findGaps()
	plan := &pl.recovery
	plan.synced = pl.o.RecoveryPoint
	if pl.o.Clean {
		if err := pl.checkCleanStop(); err != nil {
			return err
		}
	}
	plan.scanFrom = len(pl.segments)
	if !plan.closed {
		plan.scanFrom = max(0, floorSegment(pl.segments, plan.synced))
	}
	var err error
	if pl.report.Mismatch == "" {
		pl.report.Mismatch, err = pl.compareLastEpoch()
	}
	plan.doubtEpochs = pl.report.Mismatch != "" || pl.report.BadEpochs != nil
	return err
}

// checkCleanStop decides whether the log is as the clean stop left it (invariant 14). Such a stop, of
// Apache Kafka too, checkpoints the log end as the recovery point and writes a producer snapshot there.
//
// Suppose that the broker stopped at offset 900, and an operator has since put back a copy of the log:
//
//   - A copy from an earlier stop ends elsewhere, say at 500.
//   - A copy from a running broker has no snapshot at its end, even if that is 900.
//   - A copy of another history can end at 900 with a snapshot, but its last batch is not Options.Closed.
//
// In each case the log is recovered as after a crash.
func (pl *planner) checkCleanStop() error {
	last := pl.summary.Last
	t := tail{end: last.End, whole: true}
	if last.IsZero() {
		var err error
		t, err = pl.tailBefore(len(pl.segments))
		if err != nil {
			return err
		}
		last = t.last.Identity()
	}
	point := pl.o.RecoveryPoint
	snapshot := pl.report.NewestSnapshot
	closed := pl.o.Closed
	plan := &pl.recovery
	why := &pl.report.Mismatch
	switch {
	case !t.whole:
		*why = fmt.Sprintf("it has bytes that are no batch after offset %d", t.end)
	case t.end != point && point > 0:
		*why = fmt.Sprintf("it ends at offset %d but was closed at %d", t.end, point)
	case t.end < pl.o.LogStart:
		*why = fmt.Sprintf("it ends at offset %d but started at %d", t.end, pl.o.LogStart)
	case snapshot > t.end:
		*why = fmt.Sprintf("it ends at offset %d but has a producer snapshot at %d", t.end, snapshot)
	case snapshot < t.end && t.end > pl.o.LogStart && t.end > pl.segments[0].base:
		*why = "it lacks the producer snapshot of a clean shutdown, as a copy from a running broker does"
	case !closed.IsZero() && !closed.Same(last):
		*why = fmt.Sprintf("its last batch is not the one at offset %d with which it was closed", closed.Base)
	default:
		plan.closed = true
		plan.last = last
		plan.synced = t.end
	}
	// Suppose that an old backup was copied over the directory. The checkpoints and some segments are
	// old, but the last segment still has the snapshot of the later stop, which synced all before it.
	// What is missing in between is then repaired, and the good segments after it are not cut off.
	if n := len(pl.segments); n > 0 && snapshot > pl.segments[n-1].base && (snapshot > t.end || (snapshot == t.end && t.whole)) {
		plan.synced = max(plan.synced, snapshot)
	}
	return nil
}

// compareLastEpoch returns a mismatch if the epoch file lacks the epoch of the last batch that recovery
// does not read, against invariant 9. Suppose that a backup of a running broker copied the file in epoch
// 4, and the segments in epoch 5. The batches of epoch 5 would count as epoch 4, and followers would
// truncate by that wrong history.
//
// The comparison is skipped if the log was closed cleanly, has batches in its active segment, and has no
// gap. A batch that disagrees then more likely has a damaged header, which a check settles with another
// replica.
func (pl *planner) compareLastEpoch() (mismatch string, err error) {
	n := len(pl.segments)
	if !pl.o.Replicated || n == 0 || (pl.recovery.closed && pl.segments[n-1].size > 0 && len(pl.report.Gaps) == 0) {
		return "", nil
	}
	t, err := pl.tailBefore(pl.recovery.scanFrom)
	h := &t.last
	// restoreEarlyEpochs reads what the file lacks at its start.
	stored := pl.epochs.at(h.LastOffset())
	if err != nil || h.Magic < record.MagicV2 || h.LastOffset() < pl.o.LogStart || stored < 0 || h.LeaderEpoch <= stored {
		return "", err
	}
	return fmt.Sprintf("its leader epochs lack epoch %d of offset %d, as in a copy from a running broker", h.LeaderEpoch, h.BaseOffset), nil
}

// tailBefore returns the tail of the first n segments. Its last batch can be before empty ones.
func (pl *planner) tailBefore(n int) (t tail, err error) {
	if n == 0 {
		return tail{end: pl.o.LogStart, whole: true}, nil
	}
	i := n - 1
	for i > 0 && pl.segments[i].size == 0 {
		i--
	}
	v := pl.view(i)
	t, err = v.tail()
	if i < n-1 {
		t.end = pl.segments[n-1].base
		t.whole = true
	}
	return t, err
}

// view is the i-th segment, as its files have it.
func (pl *planner) view(i int) view {
	s := pl.segments[i]
	next := max(s.base, pl.o.RecoveryPoint) // a guess
	if i+1 < len(pl.segments) {
		next = pl.segments[i+1].base
	}
	return sealedView(pl.o.Env, pl.o.Dir, s, next)
}

// tail is how a segment ends, as far as its headers lead.
type tail struct {
	last  record.Header // zero if there is no batch
	end   kafka.Offset
	whole bool // the file ends there too
}

// tail walks from the last index entry, or from the start if that does not lead to the end of the file.
func (v *view) tail() (tail, error) {
	if v.size == 0 {
		return tail{end: v.segment.base, whole: true}, nil
	}
	from, err := v.floorPosition(v.segment.base + maxRelativeOffset)
	for err == nil {
		t := tail{end: v.segment.base}
		t.whole, err = v.headers(from, func(h *record.Header) bool {
			t.last = *h
			t.end = h.NextOffset()
			return true
		})
		if t.whole || from == 0 {
			return t, err
		}
		from = 0
	}
	return tail{}, err
}

// headers visits the batches from a position on, until visit returns false or a header is bad. whole
// says that they have led to the end of the file.
func (v *view) headers(from int64, visit func(*record.Header) bool) (whole bool, err error) {
	f, err := v.hold(logSuffix)
	if err != nil {
		return false, err
	}
	defer f.Release()
	sc := scanner{f: f, pos: from, size: v.size, env: v.env}
	defer sc.close()
	for sc.next() {
		if !visit(&sc.header) {
			return false, nil
		}
	}
	if isBadEntry(sc.err) {
		return false, nil
	}
	return sc.pos == v.size, sc.err
}
