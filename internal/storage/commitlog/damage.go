package commitlog

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/scrub"
)

// ErrDamaged is wrapped by the error of a read that meets damaged batches.
var ErrDamaged = errors.New("the log is damaged")

// setDamage replaces the marks below a position.
func (s *segment) setDamage(found []scrub.Damage, upTo int64) {
	for _, d := range s.marks() {
		if d.From >= upTo {
			found = append(found, d)
		}
	}
	if len(found) == 0 {
		s.damage.Store(nil)
		return
	}
	marks := found // &found would allocate for a healthy segment too
	s.damage.Store(&marks)
}

// marks are the damaged ranges that are known, in order.
func (s *segment) marks() []scrub.Damage {
	if d := s.damage.Load(); d != nil {
		return *d
	}
	return nil
}

// Damage lists the damaged ranges that checks have found and that are not repaired, in order.
// Reads do not return their bytes.
func (s *Snapshot) Damage() (all []scrub.Damage) {
	for _, seg := range s.segments {
		all = append(all, seg.marks()...)
	}
	return all
}

// MarkDamage marks the ranges that Open has reported, before the log is first read.
func (l *Log) MarkDamage(found []scrub.Damage) {
	for _, d := range found {
		if i := floorSegment(l.segments, d.Segment); i >= 0 && l.segments[i].base == d.Segment {
			l.segments[i].setDamage(append(l.segments[i].marks(), d), maxSegmentBytes)
		}
	}
}

// Suspect asks the owner for a check near an offset, or of the whole log (-1).
func (s *Snapshot) Suspect(near kafka.Offset) {
	v := view{env: s.log.env, dir: s.dir}
	v.suspect(near)
}

// HasTxnIndex reports whether any segment has a transaction index.
func (s *Snapshot) HasTxnIndex() bool {
	return slices.ContainsFunc(s.segments, func(seg *segment) bool { return seg.hasTxnIndex.Load() })
}

// suspect reports that the bytes or indexes around an offset contradict each other.
func (v *view) suspect(o kafka.Offset) {
	if v.env.Suspect != nil {
		v.env.Suspect(v.dir, o)
	}
}

// firstIntact is first with the checks that keep damage from readers. A batch that holds the
// offset and has the expected epoch needs none, so the usual read costs no additional I/O. With
// marked damage ahead, it shortens v to the bytes before it.
func (s *Snapshot) firstIntact(v *view, f io.ReaderAt, r *ReadRequest) (at place, found bool, err error) {
	if marks := v.segment.damage.Load(); marks != nil {
		at, found, err = v.seekBetween(f, r.obstacles(*marks), r.From)
	} else {
		at, found, err = v.first(f, *r)
		if isBadEntry(err) || (err == nil && (!found || at.base > r.From)) {
			at, found, err = v.seekChecked(f, 0, r.From)
		}
		if err == nil && !found && v.sealed {
			err = v.checkTail(r.From)
		}
	}
	if !found || !r.CheckEpoch || at.legacy {
		return at, found, err
	}
	if want := s.ExpectedEpoch(at.base, at.last, at.epoch); want != at.epoch && want >= 0 {
		v.suspect(at.base)
		return at, false, v.check(fmt.Errorf("%w: the batch at offset %d has leader epoch %d, expected %d", ErrDamaged, at.base, at.epoch, want))
	}
	// The first batch of the next epoch is checked when it comes first in a read.
	if n := len(s.epochs); n > 0 && s.epochs[n-1].Start > at.last {
		r.UpTo = min(r.UpTo, s.epochs[s.epochs.after(at.last)].Start)
	}
	return at, true, nil
}

// obstacles returns those marks of a segment that the read must not pass. A gap is the last mark.
func (r *ReadRequest) obstacles(marks []scrub.Damage) []scrub.Damage {
	if last := len(marks) - 1; r.SkipUnconfirmed && marks[last].Unconfirmed {
		return marks[:last]
	}
	return marks
}

// seekBetween finds target in the intact range between two marks.
func (v *view) seekBetween(f io.ReaderAt, marks []scrub.Damage, target kafka.Offset) (place, bool, error) {
	var from int64
	for i := range marks {
		d := &marks[i]
		if max(target, v.segment.base) < d.FirstLost || (d.From >= v.size && !v.sealed) {
			v.size = min(v.size, d.From)
			break
		}
		if target <= d.LastLost {
			return place{}, false, v.check(fmt.Errorf("%w at offsets [%d, %d]: %s", ErrDamaged, d.FirstLost, d.LastLost, d.Reason))
		}
		from = d.To
	}
	return v.seekChecked(f, from, target)
}

// seekCut is seek for a truncation. A damaged range that holds o goes as a whole. kept are the
// marks before the cut.
func (v *view) seekCut(o kafka.Offset) (at place, found bool, kept []scrub.Damage, err error) {
	marks := v.segment.marks()
	if len(marks) == 0 {
		at, found, err = v.seek(o)
		return at, found, nil, err
	}
	var from int64
	for _, d := range marks {
		if d.FirstLost <= o && o <= d.LastLost {
			return place{pos: d.From}, true, kept, nil
		}
		if d.LastLost < o {
			from = d.To
			kept = append(kept, d)
		}
	}
	f, err := v.hold(logSuffix)
	if err != nil {
		return at, false, nil, err
	}
	defer f.Release()
	at, found, err = v.walk(f, from, o)
	return at, found, kept, err
}

// seekChecked finds target and makes sure that a gap before the batch is one that compaction
// left, and not the effect of a wrong offset, length or index entry. least is the position of
// a batch at or before target.
func (v *view) seekChecked(f io.ReaderAt, least int64, target kafka.Offset) (place, bool, error) {
	from, err := v.floorPosition(target - 1)
	if err != nil {
		return place{}, false, err
	}
	if from > least {
		if at, found, err := v.walkChecked(f, from, target, true); !errors.Is(err, ErrDamaged) {
			return at, found, v.check(err)
		}
	}
	at, found, err := v.walkChecked(f, least, target, false)
	if from > least || errors.Is(err, ErrDamaged) {
		v.suspect(target)
	}
	return at, found, v.check(err)
}

// walkChecked is walk with a check of the order of offsets. indexed says that the batch at from
// should be before target.
func (v *view) walkChecked(f io.ReaderAt, from int64, target kafka.Offset, indexed bool) (at place, found bool, err error) {
	sc := scanner{f: f, pos: from, size: v.size, env: v.env}
	defer sc.close()
	next := v.segment.base
	for sc.next() {
		h := &sc.header
		if found && h.BaseOffset > at.last {
			return at, true, nil
		}
		if h.BaseOffset < next || h.LastOffset() < h.BaseOffset || h.LastOffset() >= v.end() || (indexed && h.LastOffset() >= target) {
			return place{}, false, fmt.Errorf("%w: offsets [%d, %d] at position %d are out of order", ErrDamaged, h.BaseOffset, h.LastOffset(), sc.at)
		}
		if h.LastOffset() >= target {
			at = placeOf(sc.at, h)
			found = true
			if h.BaseOffset <= target {
				return at, true, nil
			}
		}
		next = h.NextOffset()
		indexed = false
	}
	switch {
	case sc.err != nil && !isBadEntry(sc.err):
		return place{}, false, sc.err
	case found || sc.pos == v.size:
		return at, found, nil
	}
	if sc.err != nil {
		return place{}, false, fmt.Errorf("%w: %w", ErrDamaged, sc.err)
	}
	return place{}, false, fmt.Errorf("%w: position %d: the segment ends inside a batch", ErrDamaged, sc.pos)
}

func placeOf(pos int64, h *record.Header) place {
	return place{pos: pos, size: h.Size, base: h.BaseOffset, last: h.LastOffset(), epoch: h.LeaderEpoch, legacy: h.Magic < record.MagicV2}
}

// understatesAge reports whether the batch that should have the segment's largest timestamp has
// a larger one. Then the time index is damaged, and retention would delete the segment early.
func (s *Snapshot) understatesAge(v *view, i int) bool {
	claimed, o, err := s.maxTimestampOf(v, i)
	if err != nil || v.segment.damage.Load() != nil {
		return false
	}
	at, found, err := v.seek(o)
	if err != nil || !found {
		return false
	}
	f, err := v.hold(logSuffix)
	if err != nil {
		return false
	}
	defer f.Release()
	sc := scanner{f: f, pos: at.pos, size: v.size, env: v.env}
	defer sc.close()
	if !sc.next() || sc.header.MaxTimestamp <= claimed {
		return false
	}
	v.suspect(o)
	return true
}

// screen guards a follower against wrong base offsets and leader epochs in r.headers, which the
// CRC does not cover. Only the next batch shows that one is wrong. So a last batch that follows a
// gap or has a new epoch is left for the next fetch, in which it comes first.
func (l *Log) screen(r *run, current kafka.LeaderEpoch, leaderHigh kafka.Offset) error {
	all := r.headers
	n := len(all)
	before := kafka.NoLeaderEpoch
	if withBatches, _ := l.epochs.truncateEnd(l.end); l.end > l.start {
		before = withBatches.latest()
	}
	for i := range n - 1 {
		epoch := all[i].LeaderEpoch
		after := all[i+1].LeaderEpoch
		if before <= after && (epoch < before || epoch > after) && all[i].Magic >= record.MagicV2 && all[i+1].Magic >= record.MagicV2 {
			return fmt.Errorf("%w on the leader: the batch at offset %d has leader epoch %d, between epochs %d and %d", ErrDamaged, all[i].BaseOffset, epoch, before, after)
		}
		before = epoch
	}
	last := &all[n-1]
	switch {
	case last.Magic < record.MagicV2:
	case n > 1 && (last.BaseOffset != all[n-2].NextOffset() || last.LeaderEpoch != all[n-2].LeaderEpoch):
		r.headers = all[:n-1]
	case n == 1 && leaderHigh >= l.end && last.BaseOffset > leaderHigh && last.LeaderEpoch == current && before == current:
		// Compaction leaves gaps only below the high watermark. That proves nothing of earlier epochs:
		// a restarted leader's high watermark is that of a checkpoint, and may need this follower to rise.
		return fmt.Errorf("%w on the leader: a gap from offset %d to %d above its high watermark", ErrDamaged, l.end, last.BaseOffset)
	}
	return nil
}

// ShowsCompaction reports whether a check has seen the effects of compaction in the segment of an
// offset or in a later one.
func (s *Snapshot) ShowsCompaction(from kafka.Offset) bool {
	return slices.ContainsFunc(s.segments[max(0, floorSegment(s.segments, from)):], func(seg *segment) bool { return seg.compacted.Load() })
}
