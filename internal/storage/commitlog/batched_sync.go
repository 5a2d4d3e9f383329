package commitlog

import (
	"strings"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
)

// An owner of many logs can replace their syncs with two syncs of the volume (vfs.Volume). It
// calls a step on every log, syncs the volume, and repeats that: the first step writes temporary files,
// the second renames them and writes the files that recovery can rebuild, and the third relies on all
// of that being durable.

// SyncSteps is the number of steps of StepTopicID and StepClose.
const SyncSteps = 3

// unwrittenID is the topic id of a log whose partition.metadata is not durable yet.
type unwrittenID struct {
	id    kafka.UUID
	steps int // of StepTopicID that have succeeded
}

// StepTopicID is WriteTopicID in steps. The log may be used between them, and then writes the
// file by itself.
func (l *Log) StepTopicID() error {
	id := l.unwrittenID
	if l.failed != nil || id == nil {
		return l.failed
	}
	var err error
	switch id.steps {
	case 0:
		err = writeFile(l.env.FS, joinPath(l.dir, partitionMetadataName+".tmp"), encodePartitionMetadata(id.id), unsynced)
	case 1:
		tmp := joinPath(l.dir, partitionMetadataName+".tmp")
		err = l.env.FS.Rename(tmp, strings.TrimSuffix(tmp, ".tmp"))
	default:
		l.unwrittenID = nil
	}
	if err == nil {
		id.steps++
	} else if !vfs.IsFull(err) {
		return l.fail(err)
	}
	return err
}

// NeedsClose reports whether Close has anything to write.
func (l *Log) NeedsClose() bool {
	return l.dirty || l.owes || l.epochsDirty || l.producers.MapEnd > l.producers.SnapshotEnd || l.unwrittenID != nil
}

// StepClose is Close in steps, counted from 0. The log is not used between them, and the
// owner syncs the volume.
func (l *Log) StepClose(volume vfs.Volume, step int) error {
	if err := l.usable(); err != nil {
		return err
	}
	err := l.closeStep(volume, step)
	if err != nil {
		err = l.failClose(err)
	} else if step == SyncSteps-1 {
		l.failed = ErrClosed
	}
	if l.failed != nil {
		retireAll(l.segments)
	}
	return err
}

func (l *Log) closeStep(volume vfs.Volume, step int) error {
	if step == 0 {
		if err := l.voidSwap(); err != nil {
			return err
		}
		l.dirty = l.NeedsClose() // for all steps
		if l.unwrittenID != nil {
			l.unwrittenID.steps = 0 // the sync after its last step may not have happened
		}
	}
	if !l.dirty {
		return nil
	}
	if err := l.StepTopicID(); err != nil {
		return err
	}
	switch step {
	case 0:
		return l.stageEpochs()
	case 1:
		return l.completeFiles(volume)
	}
	l.recoveryPoint = max(l.recoveryPoint, l.end)
	l.dirty = false
	return nil
}

// closeWritesEpochs reports whether a close in steps replaces the epoch file. An epoch without batches is no
// reason for that, because Open drops it, and so does Apache Kafka.
func (l *Log) closeWritesEpochs() bool { return l.epochsDirty || l.OwesEpochs(l.end) }

// stageEpochs writes the epochs to a temporary file. Even the first version of the file must be durable
// before it gets its name, because Apache Kafka takes the log directory offline if it is torn.
//
// All other files wait for the next step, so that the first sync has no directory or inode to write
// for a log whose epochs are unchanged.
func (l *Log) stageEpochs() error {
	if err := l.writeOwed(); err != nil {
		return err
	}
	if !l.closeWritesEpochs() {
		return nil
	}
	return writeFile(l.env.FS, joinPath(l.dir, epochFileName+".tmp"), l.epochs.encode(), unsynced)
}

// completeFiles finishes the active segment, puts the epoch file in place, and then writes the producer
// snapshot, in the order of takeEndSnapshot. It summarizes the log at once, so that the stamps of the files
// are those of the bytes in memory, and they need not be read back (invariant 18).
func (l *Log) completeFiles(volume vfs.Volume) error {
	l.active().dropFiles() // the summary must describe the files that have the names
	defer l.active().dropFiles()
	if err := l.act.finish(l.env, l.dir, l.active()); err != nil {
		return err
	}
	if err := l.confirmRecords(volume); err != nil {
		return err
	}
	files := l.summarizedFiles()
	files.finished = l
	if l.closeWritesEpochs() {
		path := joinPath(l.dir, epochFileName)
		if err := l.env.FS.Rename(path+".tmp", path); err != nil {
			return err
		}
		files.writtenEpochs = l.epochs.encode()
	}
	snapshot, err := l.writeSnapshot(unsynced)
	if err != nil {
		return err
	}
	if snapshot != nil && l.producers.MapEnd >= files.snapshot {
		files.snapshot = l.producers.MapEnd
		files.writtenSnapshot = snapshot
	}
	l.summary = files.summarize()
	return nil
}

// confirmRecords checks the segments that the first sync of the volume has written. Only their own files
// report a write-back that failed before the volume was opened. The recovery point stays, because the indexes
// and the epoch file are durable only after the second sync.
func (l *Log) confirmRecords(volume vfs.Volume) error {
	f, ok := l.BeginFlush(l.end)
	if !ok {
		return nil
	}
	f.newNames = false
	f.volume = volume
	return f.Sync()
}
