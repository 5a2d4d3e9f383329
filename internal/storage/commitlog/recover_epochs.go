package commitlog

import (
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// epochLearning is what recovery remembers of the last two batches, to keep a damaged leader
// epoch out of the history. A leader with such a history makes its followers truncate good records.
type epochLearning struct {
	// before is the history without the previous batch, if that began an epoch.
	before epochs
	began  bool
	// withdrawn is the history from which the previous batch has removed an epoch, or nil.
	withdrawn epochs
}

// learnEpoch takes the epoch of a batch into the history. An epoch that only one batch has is
// withdrawn if the next batch goes back, and restored if the one after that has it again.
func (ld *loader) learnEpoch(epoch kafka.LeaderEpoch, base kafka.Offset) {
	last := ld.learning
	ld.learning = epochLearning{}
	switch {
	case last.withdrawn != nil && epoch == last.withdrawn.latest():
		ld.epochs = last.withdrawn
	case last.began && max(0, last.before.latest()) <= epoch && epoch < ld.epochs.latest():
		ld.learning.withdrawn = ld.epochs
		ld.epochs = last.before
		if len(last.before) == 0 {
			base = ld.learning.withdrawn[len(ld.learning.withdrawn)-1].Start // no batch is left without an epoch
		}
	}
	if epoch < max(0, ld.epochs.latest()) {
		return
	}
	// The file may say of an epoch that it begins where the log ended before a crash.
	next, changed := ld.epochs.assign(epoch, base)
	if !changed {
		return
	}
	if !ld.o.Clean && len(next) > len(ld.epochs) && base >= ld.o.RecoveryPoint {
		ld.oweEpochsFrom(base) // invariant 9
	} else {
		ld.epochsDirty = true
	}
	ld.learning.before = ld.epochs
	ld.learning.began = epoch > ld.epochs.latest()
	ld.epochs = next
}

// collectSegmentEpochs adds the epochs of the i-th segment to the history. It reads only the headers,
// unless they do not lead to the end of the file: the batches after damage have epochs too.
func (ld *loader) collectSegmentEpochs(i int) error {
	v := ld.viewOf(i)
	f, err := v.hold(logSuffix)
	if err != nil {
		return err
	}
	defer f.Release()
	collect := func(_ int64, h *record.Header, _ *record.EndTxnMarker) {
		if h.LeaderEpoch > ld.epochs.latest() {
			ld.epochs, _ = ld.epochs.assign(h.LeaderEpoch, h.BaseOffset)
		}
	}
	sc := scanner{f: f, size: v.size, env: ld.env}
	defer sc.close()
	inOrder := true
	for next := v.segment.base; inOrder && sc.next(); next = sc.header.NextOffset() {
		inOrder = sc.header.Magic < record.MagicV2 || sc.header.BaseOffset >= next
		if inOrder {
			collect(sc.at, &sc.header, nil)
		}
	}
	if (sc.err != nil && !isBadEntry(sc.err)) || (inOrder && sc.pos == v.size) {
		return sc.err
	}
	check := newVerifier(f, v.segment.base, v.size)
	check.limit = v.end()
	_, err = check.checkAll(collect)
	return err
}

// LatestEpochIsOneBatch reports whether the latest epoch has only the log's last batch, so that
// no other batch vouches for it.
func (l *Log) LatestEpochIsOneBatch() bool {
	if len(l.epochs) == 0 {
		return false
	}
	start := l.epochs[len(l.epochs)-1].Start
	if l.start <= start && start < l.LocalStart() {
		return false // remote batches have it too
	}
	v := l.viewOf(max(0, floorSegment(l.segments, start)))
	at, found, err := v.seek(start)
	return err == nil && found && at.last+1 == l.end
}
