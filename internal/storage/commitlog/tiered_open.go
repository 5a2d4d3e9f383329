package commitlog

import (
	"errors"
	"slices"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
)

// The next leader deletes the remote segments below the log start. So the first segment never
// decides where a tiered log starts, and in doubt the lower offset does.

// tieredOpening is what Open has found out about the remote part of a log.
type tieredOpening struct {
	recorded *LocalStartState // nil if local-start-checkpoint is missing or damaged
	epochs   epochs           // the best history below the first segment
}

// logStart is the log start, once the log has a segment.
func (ld *loader) logStart() kafka.Offset {
	if ld.tiered != nil {
		return ld.o.LogStart
	}
	return max(ld.o.LogStart, ld.segments[0].base)
}

// beginTiered completes an interrupted removal or restart of a tiered log, and replaces
// Options.LogStart by what all files together show. It precedes recovery.
func (ld *loader) beginTiered() error {
	ld.hasLocalStart = ld.names[localStartFileName]
	if !ld.hasLocalStart && !ld.o.Config.Tiered && !ld.o.WasTiered {
		return nil
	}
	recorded, err := readLocalStart(ld.env.FS, ld.dir)
	if errors.Is(err, ErrBadLocalStart) {
		ld.report.BadLocalStart = err
	} else if err != nil {
		return err
	}
	ld.tiered = &tieredOpening{recorded: recorded}
	if recorded != nil {
		if err := ld.finishRestart(recorded); err != nil {
			return err
		}
		if err := ld.finishRemoval(recorded); err != nil {
			return err
		}
	}
	if len(ld.segments) > 0 {
		ld.o.LogStart = ld.tieredStart()
		ld.tiered.epochs = ld.remoteEpochs()
	}
	return nil
}

// finishRestart begins a log without segments at its recorded local start.
func (ld *loader) finishRestart(at *LocalStartState) error {
	if len(ld.segments) > 0 || at.LocalStart < ld.o.LogStart {
		return nil
	}
	ld.dirty = true
	if err := ld.removeSnapshots(func(kafka.Offset) bool { return true }); err != nil {
		return err
	}
	if err := ld.beginAtLocalStart(*at, ld.o.Now); err != nil {
		return err
	}
	ld.report.BadEpochs = nil
	ld.report.NewestSnapshot = ld.snapshots.newest(0)
	return ld.list()
}

// finishRemoval removes the segments that a power cut has brought back, because some between them
// may be missing. It leaves those of another history, which Apache Kafka may have written since.
func (ld *loader) finishRemoval(at *LocalStartState) error {
	n := floorSegment(ld.segments, at.LocalStart)
	if ld.o.Clean || n <= 0 || ld.segments[n].base != at.LocalStart {
		return nil
	}
	last := at.LocalStart - 1
	if stored := ld.epochs.at(last); at.LogStart <= last && stored >= 0 && stored != at.history().at(last) {
		return nil
	}
	for _, s := range ld.segments[:n] {
		for _, suffix := range segmentSuffixes {
			if !ld.exists(s, suffix) {
				continue
			}
			if err := ld.remove(fileName(s.base, suffix)); err != nil {
				return err
			}
		}
	}
	ld.segments = slices.Clone(ld.segments[n:])
	return nil
}

// tieredStart returns the highest log start that a file vouches for. A history that begins with the
// first segment vouches for nothing if another file disagrees: it may have been read from the batches.
func (ld *loader) tieredStart() kafka.Offset {
	base := ld.segments[0].base
	listed := ld.o.LogStartListed || ld.o.LogStart > 0
	switch {
	case ld.tiered.recorded != nil:
		return max(ld.o.LogStart, min(ld.tiered.recorded.LogStart, base))
	case len(ld.epochs) > 0 && ld.epochs[0].Start < base && (!listed || !ld.hasLocalStart):
		return max(ld.o.LogStart, ld.epochs[0].Start)
	case listed || ld.hasLocalStart || !ld.names[epochFileName] || ld.report.BadEpochs != nil:
		return ld.o.LogStart
	}
	return base // the log was not tiered when it was last open
}

// remoteEpochs returns the history of the epoch file, completed by local-start-checkpoint.
func (ld *loader) remoteEpochs() epochs {
	known := ld.segments[0].base
	if len(ld.epochs) > 0 {
		known = min(known, ld.epochs[0].Start)
	}
	recorded := ld.tiered.recorded
	switch {
	case recorded == nil:
		return ld.epochs
	case recorded.LocalStart == ld.segments[0].base && len(recorded.Epochs) > 0 && ld.epochs.at(recorded.LocalStart-1) < recorded.history().latest():
		return recorded.history() // the epoch file is lost, or an old copy
	case known > ld.o.LogStart && known <= recorded.LocalStart:
		return recorded.history().continuedBy(ld.epochs, known)
	}
	return ld.epochs
}

// restoreRemoteEpochs puts the epochs of the remote records before those that the batches show.
func (ld *loader) restoreRemoteEpochs() {
	local := ld.LocalStart()
	if ld.start == local {
		return
	}
	next := ld.tiered.epochs.continuedBy(ld.epochs, local)
	if !slices.Equal(next, ld.epochs) {
		ld.epochs = next
		ld.epochsDirty = true
	}
	ld.report.LostEpochs = next.at(ld.start) == kafka.NoLeaderEpoch
}

// finishTiered brings local-start-checkpoint up to date, as after Apache Kafka has used the
// directory. A lack of space does not keep the log closed, because only an open log can free any.
func (ld *loader) finishTiered() error {
	if ld.tiered == nil {
		return nil
	}
	base := ld.segments[0].base
	recorded := ld.tiered.recorded
	if (recorded != nil && recorded.LocalStart == base) || (!ld.hasLocalStart && ld.start >= base) {
		return nil
	}
	ld.report.LocalStartMoved = recorded != nil && max(recorded.LocalStart, ld.start) < base
	producers, err := readSnapshot(ld.env.FS, ld.dir, base)
	if err != nil {
		return err
	}
	err = ld.writeLocalStart(LocalStartState{LogStart: min(ld.start, base), LocalStart: base, Epochs: ld.epochs, ProducerSnapshot: producers})
	if vfs.IsFull(err) {
		return nil
	}
	return err
}
