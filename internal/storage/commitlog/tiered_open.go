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
	restart  bool             // the log has no segment, and is to begin at recorded
}

// logStart is the log start, once the log has a segment.
func (ld *loader) logStart() kafka.Offset {
	if ld.tiered != nil {
		return ld.o.LogStart
	}
	return max(ld.o.LogStart, ld.segments[0].base)
}

// planTiered plans how to complete an interrupted removal or restart of a tiered log. It also replaces
// Options.LogStart by the log start offset that all files together show.
func (pl *planner) planTiered() error {
	if !pl.names[localStartFileName] && !pl.o.Config.Tiered && !pl.o.WasTiered {
		return nil
	}
	recorded, err := readLocalStart(pl.o.Env.FS, pl.o.Dir)
	if errors.Is(err, ErrBadLocalStart) {
		pl.report.BadLocalStart = err
	} else if err != nil {
		return err
	}
	pl.tiered = &tieredOpening{recorded: recorded}
	switch {
	case len(pl.segments) > 0:
		pl.planRemoval(recorded)
		pl.o.LogStart = pl.tieredStart()
		pl.tiered.epochs = pl.remoteEpochs()
	case recorded != nil && recorded.LocalStart >= pl.o.LogStart:
		pl.o.LogStart = max(pl.o.LogStart, recorded.LogStart)
		pl.tiered.epochs = recorded.history()
		pl.tiered.restart = true
		pl.report.BadEpochs = nil
	}
	return nil
}

// finishRestart begins a log without segments at its recorded local start.
func (ld *loader) finishRestart() error {
	if ld.tiered == nil || !ld.tiered.restart {
		return nil
	}
	ld.dirty = true
	if err := ld.removeSnapshots(func(kafka.Offset) bool { return true }); err != nil {
		return err
	}
	if err := ld.beginAtLocalStart(*ld.tiered.recorded, ld.o.Now); err != nil {
		return err
	}
	ld.report.NewestSnapshot = ld.snapshots.newest(0)
	ld.names[epochFileName] = true
	ld.closed = false
	return nil
}

// planRemoval discards the segments that a power cut has brought back. Suppose that local retention
// recorded the local start 200 and removed the segments 0 and 100, and that only the second removal
// reached the disk. Segment 0 would be followed by a gap, so it is removed again.
//
// The segments stay if the epoch file has another epoch at offset 199 than was recorded. They are then of
// another history, which Apache Kafka may have written since.
func (pl *planner) planRemoval(at *LocalStartState) {
	if at == nil {
		return
	}
	n := floorSegment(pl.segments, at.LocalStart)
	if pl.o.Clean || n <= 0 || pl.segments[n].base != at.LocalStart {
		return
	}
	last := at.LocalStart - 1
	if stored := pl.epochs.at(last); at.LogStart <= last && stored >= 0 && stored != at.history().at(last) {
		return
	}
	for _, s := range pl.segments[:n] {
		for _, suffix := range segmentSuffixes {
			if name := fileName(s.base, suffix); pl.names[name] {
				pl.discard(name)
			}
		}
	}
	pl.segments = slices.Clone(pl.segments[n:])
}

// tieredStart returns the highest log start that a file vouches for. Suppose that the first segment begins
// at 5000:
//
//   - An intact local-start-checkpoint has the log start, unless the checkpointed one is higher.
//   - Without that file, as after Apache Kafka, leader epochs that begin at 1000 show that the offsets
//     from 1000 on are in remote storage.
//   - Epochs that begin at 5000 may have been rebuilt from the local batches. They count only if no other
//     file has a log start, and then mean that the log was not tiered before.
//   - If the epochs are lost too, the result is the checkpointed start, or 0.
func (pl *planner) tieredStart() kafka.Offset {
	base := pl.segments[0].base
	hasLocalStart := pl.names[localStartFileName]
	listed := pl.o.LogStartListed || pl.o.LogStart > 0
	switch {
	case pl.tiered.recorded != nil:
		return max(pl.o.LogStart, min(pl.tiered.recorded.LogStart, base))
	case len(pl.epochs) > 0 && pl.epochs[0].Start < base && (!listed || !hasLocalStart):
		return max(pl.o.LogStart, pl.epochs[0].Start)
	case listed || hasLocalStart || !pl.names[epochFileName] || pl.report.BadEpochs != nil:
		return pl.o.LogStart
	}
	return base // the log was not tiered when it was last open
}

// remoteEpochs returns the history of the epoch file, completed by local-start-checkpoint.
func (pl *planner) remoteEpochs() epochs {
	known := pl.segments[0].base
	if len(pl.epochs) > 0 {
		known = min(known, pl.epochs[0].Start)
	}
	recorded := pl.tiered.recorded
	switch {
	case recorded == nil:
		return pl.epochs
	case recorded.LocalStart == pl.segments[0].base && len(recorded.Epochs) > 0 && pl.epochs.at(recorded.LocalStart-1) < recorded.history().latest():
		return recorded.history() // the epoch file is lost, or an old copy
	case known > pl.o.LogStart && known <= recorded.LocalStart:
		return recorded.history().continuedBy(pl.epochs, known)
	}
	return pl.epochs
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
