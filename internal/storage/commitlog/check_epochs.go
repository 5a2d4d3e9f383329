package commitlog

import (
	"errors"
	"slices"
	"sort"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/scrub"
)

// ExpectedEpoch is the epoch that the history has for a batch, or own if the history does not
// apply to it.
func (s *Snapshot) ExpectedEpoch(base, last kafka.Offset, own kafka.LeaderEpoch) kafka.LeaderEpoch {
	n := len(s.epochs)
	switch {
	case n > 0 && s.epochs[n-1].Epoch == own && base >= s.epochs[n-1].Start:
		return own
	case last < s.start || s.log.irregularEpochs.Load():
		return own
	}
	if first := s.epochs.search(max(base, s.start)); first != own {
		return first
	}
	return s.epochs.search(last)
}

// after is the index of the first epoch that begins above o.
func (e epochs) after(o kafka.Offset) int {
	return sort.Search(len(e), func(i int) bool { return e[i].Start > o })
}

// search is at in logarithmic time.
func (e epochs) search(o kafka.Offset) kafka.LeaderEpoch {
	if i := e.after(o); i > 0 {
		return e[i-1].Epoch
	}
	return kafka.NoLeaderEpoch
}

// epochHistory collects the history from batches. It leaves out a single batch whose epoch does
// not fit between those of its neighbors.
type epochHistory struct {
	epochs   epochs
	pending  *epochEntry    // the previous batch, if its epoch differs from the one before
	outliers []kafka.Offset // the first batches that were left out
	falls    bool           // the epochs go down for good
}

const maxOutliers = 64

func (e *epochHistory) visit(h *record.Header) {
	if h.Magic < record.MagicV2 {
		e.falls = e.falls || len(e.epochs) > 0
		e.epochs = nil
		e.pending = nil
		return
	}
	if p := e.pending; p != nil {
		e.pending = nil
		switch latest := e.epochs.latest(); {
		case latest <= h.LeaderEpoch && (p.Epoch < latest || p.Epoch > h.LeaderEpoch):
			e.outliers = append(e.outliers[:min(len(e.outliers), maxOutliers-1)], p.Start)
		case p.Epoch < latest:
			e.falls = true
		default:
			e.epochs = append(e.epochs, *p)
		}
	}
	if h.LeaderEpoch != e.epochs.latest() {
		e.pending = &epochEntry{Epoch: h.LeaderEpoch, Start: h.BaseOffset}
	}
}

// RebuildEpochs replaces the leader epoch history by the one that a whole check has read from
// the batches, and reports whether that changed it. current is the partition's leader epoch.
// confirmed are ranges whose batch has the same epoch on another replica. If no history can
// describe those, epochs are not compared any more.
func (l *Log) RebuildEpochs(f *Findings, current kafka.LeaderEpoch, confirmed []scrub.Damage) (changed bool, err error) {
	if err := l.change(); err != nil {
		return false, err
	}
	if !f.Whole || f.last == nil || f.last.gone.Load() {
		return false, ErrStale
	}
	h := f.history
	if p := h.pending; p != nil && p.Epoch > h.epochs.latest() && p.Epoch <= current {
		h.epochs = append(slices.Clip(h.epochs), *p)
	} else if p != nil {
		h.outliers = append(slices.Clip(h.outliers), p.Start)
	}
	if h.epochs.latest() > current {
		h.falls = true // with the next append
	}
	next := h.epochs
	if e := l.epochs.at(f.end); f.end < l.end && e > next.latest() && e <= current {
		next, _ = next.assign(e, f.end)
	}
	for _, e := range l.epochs {
		if e.Start >= f.end && e.Epoch > next.latest() && e.Epoch <= current {
			next, _ = next.assign(e.Epoch, e.Start)
		}
	}
	isOutlier := func(d scrub.Damage) bool {
		return slices.ContainsFunc(h.outliers, func(o kafka.Offset) bool { return d.FirstLost <= o && o <= d.LastLost })
	}
	if h.falls || slices.ContainsFunc(confirmed, isOutlier) {
		l.irregularEpochs.Store(true)
	}
	if local := l.LocalStart(); l.start < local {
		next = l.epochs.continuedBy(next, local)
	}
	next, _ = next.truncateStart(l.start)
	if h.falls || slices.Equal(next, l.epochs) {
		return false, nil
	}
	defer l.publish()
	return true, l.setEpochs(next)
}

// RepairEpochFile compares leader-epoch-checkpoint with the history in memory, and writes it
// again if they differ in more than what the file may lack (invariant 9).
func (l *Log) RepairEpochFile() (repaired bool, err error) {
	if err := l.usable(); err != nil {
		return false, err
	}
	stored, err := readEpochs(l.env.FS, l.dir)
	if err != nil && !errors.Is(err, errBadEpochs) {
		return false, err
	}
	written := func(e epochs) epochs {
		end := l.end
		if l.newEpochs {
			end = min(end, l.newEpochsFrom)
		}
		e, _ = e.truncateStart(l.start)
		e, _ = e.truncateEnd(end)
		return e
	}
	if err == nil && slices.Equal(written(stored), written(l.epochs)) {
		if n := len(stored); n > 0 && stored[n-1].Start >= l.end && !slices.Contains(l.epochs, stored[n-1]) {
			return false, l.setEpochs(l.epochs) // any stop can leave epochs that have no batch
		}
		return false, nil
	}
	damaged := err != nil || !l.epochsDirty // else an earlier write has failed
	return damaged, l.setEpochs(l.epochs)
}
