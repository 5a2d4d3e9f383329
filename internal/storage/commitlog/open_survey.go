package commitlog

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// survey is the first phase of Open. It reads a directory and changes nothing. Its names and
// segments are those that the directory has once garbage and swaps have been dealt with.
type survey struct {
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

	verdict verdict
}

// segmentFile is the inode of a segment's log file, from before Open has read it.
type segmentFile struct {
	segment *segment
	info    vfs.Info
}

// verdict is what the survey concludes. OpenReport.Mismatch has its reason.
type verdict struct {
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

// surveyLog returns a survey even with an error. The caller retires its segments.
func surveyLog(o Options) (*survey, error) {
	sv := &survey{o: o}
	for _, step := range [...]func() error{sv.list, sv.planCleanUp, sv.findSegments, sv.summarize, sv.readEpochs, sv.surveyTiered, sv.judge} {
		if err := step(); err != nil {
			return sv, err
		}
	}
	return sv, nil
}

func (sv *survey) list() error {
	entries, err := sv.o.Env.FS.ReadDir(sv.o.Dir)
	sv.missing = errors.Is(err, fs.ErrNotExist)
	if err != nil && !sv.missing {
		return err
	}
	sv.names = make(map[string]bool, len(entries))
	for _, e := range entries {
		if !e.Dir {
			sv.names[e.Name] = true
		}
	}
	return nil
}

func (sv *survey) sortedNames() []string { return slices.Sorted(maps.Keys(sv.names)) }

// discard plans the removal of a file, and of a ".swap" file that is already listed under that name.
func (sv *survey) discard(name string) {
	if i := slices.Index(sv.swaps, name); i >= 0 && !sv.names[name+swapSuffix] {
		sv.swaps = slices.Delete(sv.swaps, i, i+1)
		sv.garbage = append(sv.garbage, name+swapSuffix)
	}
	delete(sv.names, name)
	sv.garbage = append(sv.garbage, name)
}

// findSegments lists the segments and the producer snapshots. An index without a log file is garbage.
func (sv *survey) findSegments() error {
	for _, name := range sv.sortedNames() {
		switch base, suffix, _ := parseName(name); suffix {
		case logSuffix:
			if err := sv.addSegment(base, name); err != nil {
				return err
			}
		case indexSuffix, timeIndexSuffix, txnIndexSuffix:
			if !sv.names[fileName(base, logSuffix)] {
				sv.orphans = append(sv.orphans, base)
				sv.discard(name)
			}
		case snapshotSuffix:
			sv.snapshots = append(sv.snapshots, base)
			sv.report.NewestSnapshot = base
		}
	}
	return nil
}

func (sv *survey) addSegment(base kafka.Offset, name string) error {
	s := newSegment(base)
	if slices.Contains(sv.swaps, name) {
		s.swapping.Store(true)
		name += swapSuffix
	}
	info, err := sv.o.Env.FS.Stat(joinPath(sv.o.Dir, name))
	if err != nil {
		return err
	}
	if info.Size > maxSegmentBytes {
		return fmt.Errorf("segment %d has %d bytes, more than %d", base, info.Size, maxSegmentBytes)
	}
	s.size = info.Size
	sv.lastFile = segmentFile{segment: s, info: info}
	s.hasTxnIndex.Store(sv.names[fileName(base, txnIndexSuffix)])
	if !sv.names[fileName(base, indexSuffix)] {
		s.indexEntries.Store(0) // a file of that name is garbage
	}
	sv.segments = append(sv.segments, s)
	return nil
}

func (sv *survey) readEpochs() (err error) {
	if text := sv.summary.epochFile; len(text) > 0 {
		sv.epochs, err = parseEpochFile(text)
	} else if sv.names[epochFileName] {
		sv.epochs, err = readEpochs(sv.o.Env.FS, sv.o.Dir)
	}
	if errors.Is(err, errBadEpochs) {
		sv.report.BadEpochs = err
		return nil
	}
	return err
}

// judge gives the verdict.
func (sv *survey) judge() error {
	sv.findGaps()
	v := &sv.verdict
	v.synced = sv.o.RecoveryPoint
	if sv.o.Clean {
		if err := sv.judgeCleanStop(); err != nil {
			return err
		}
	}
	v.scanFrom = len(sv.segments)
	if !v.closed {
		v.scanFrom = max(0, floorSegment(sv.segments, v.synced))
	}
	var err error
	if sv.report.Mismatch == "" {
		sv.report.Mismatch, err = sv.compareLastEpoch()
	}
	v.doubtEpochs = sv.report.Mismatch != "" || sv.report.BadEpochs != nil
	return err
}

// judgeCleanStop decides whether the log is as the clean stop left it (invariant 14). Such a stop, of
// Apache Kafka too, checkpoints the log end as the recovery point and writes a producer snapshot there.
//
// Suppose that the broker stopped at offset 900, and an operator has since put back a copy of the log:
//
//   - A copy from an earlier stop ends elsewhere, say at 500.
//   - A copy from a running broker has no snapshot at its end, even if that is 900.
//   - A copy of another history can end at 900 with a snapshot, but its last batch is not Options.Closed.
//
// In each case the log is recovered as after a crash.
func (sv *survey) judgeCleanStop() error {
	last := sv.summary.Last
	t := tail{end: last.End, whole: true}
	if last.IsZero() {
		var err error
		t, err = sv.tailBefore(len(sv.segments))
		if err != nil {
			return err
		}
		last = t.last.Identity()
	}
	point := sv.o.RecoveryPoint
	snapshot := sv.report.NewestSnapshot
	closed := sv.o.Closed
	v := &sv.verdict
	why := &sv.report.Mismatch
	switch {
	case !t.whole:
		*why = fmt.Sprintf("it has bytes that are no batch after offset %d", t.end)
	case t.end != point && point > 0:
		*why = fmt.Sprintf("it ends at offset %d but was closed at %d", t.end, point)
	case t.end < sv.o.LogStart:
		*why = fmt.Sprintf("it ends at offset %d but started at %d", t.end, sv.o.LogStart)
	case snapshot > t.end:
		*why = fmt.Sprintf("it ends at offset %d but has a producer snapshot at %d", t.end, snapshot)
	case snapshot < t.end && t.end > sv.o.LogStart && t.end > sv.segments[0].base:
		*why = "it lacks the producer snapshot of a clean shutdown, as a copy from a running broker does"
	case !closed.IsZero() && !closed.Same(last):
		*why = fmt.Sprintf("its last batch is not the one at offset %d with which it was closed", closed.Base)
	default:
		v.closed = true
		v.last = last
		v.synced = t.end
	}
	// Suppose that an old backup was copied over the directory. The checkpoints and some segments are
	// old, but the last segment still has the snapshot of the later stop, which synced all before it.
	// What is missing in between is then repaired, and the good segments after it are not cut off.
	if n := len(sv.segments); n > 0 && snapshot > sv.segments[n-1].base && (snapshot > t.end || (snapshot == t.end && t.whole)) {
		v.synced = max(v.synced, snapshot)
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
func (sv *survey) compareLastEpoch() (mismatch string, err error) {
	n := len(sv.segments)
	if !sv.o.Replicated || n == 0 || (sv.verdict.closed && sv.segments[n-1].size > 0 && len(sv.report.Gaps) == 0) {
		return "", nil
	}
	t, err := sv.tailBefore(sv.verdict.scanFrom)
	h := &t.last
	// restoreEarlyEpochs reads what the file lacks at its start.
	stored := sv.epochs.at(h.LastOffset())
	if err != nil || h.Magic < record.MagicV2 || h.LastOffset() < sv.o.LogStart || stored < 0 || h.LeaderEpoch <= stored {
		return "", err
	}
	return fmt.Sprintf("its leader epochs lack epoch %d of offset %d, as in a copy from a running broker", h.LeaderEpoch, h.BaseOffset), nil
}

// tailBefore returns the tail of the first n segments. Its last batch can be before empty ones.
func (sv *survey) tailBefore(n int) (t tail, err error) {
	if n == 0 {
		return tail{end: sv.o.LogStart, whole: true}, nil
	}
	i := n - 1
	for i > 0 && sv.segments[i].size == 0 {
		i--
	}
	v := sv.view(i)
	t, err = v.tail()
	if i < n-1 {
		t.end = sv.segments[n-1].base
		t.whole = true
	}
	return t, err
}

// view is the i-th segment, as its files have it.
func (sv *survey) view(i int) view {
	s := sv.segments[i]
	next := max(s.base, sv.o.RecoveryPoint) // a guess
	if i+1 < len(sv.segments) {
		next = sv.segments[i+1].base
	}
	return sealedView(sv.o.Env, sv.o.Dir, s, next)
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
