package commitlog

import "barnabas/internal/protocol/kafka"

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
