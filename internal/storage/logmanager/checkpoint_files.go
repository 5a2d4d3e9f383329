package logmanager

import (
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"sync"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kafka"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logdir"
)

type offsetMap = map[kafka.TopicPartition]kafka.Offset

// limits are the highest offsets that checkpoints may have for one partition.
type limits map[logdir.Checkpoint]kafka.Offset

// checkpointFiles writes the four checkpoints of a directory and remembers their content.
// Its lock is held across a write and no other lock is taken under it, so a replica may
// lower its entries under its append lock.
type checkpointFiles struct {
	fs   vfs.FS
	path string

	mu      sync.Mutex
	written map[logdir.Checkpoint]offsetMap // guarded by mu
	// lowered holds the limits set since beginCollecting. Offsets that were collected
	// before a truncation must not undo it. Guarded by mu.
	lowered map[kafka.TopicPartition]limits
	// adopted are the partitions that a move has brought here, whose entries a collection may
	// have missed. The value says that collections that begin from now on see them.
	// Guarded by mu.
	adopted map[kafka.TopicPartition]bool
}

// Truncations counts the truncations of a replica's log. Work that was planned on a
// snapshot is valid as long as the count read before that snapshot has not changed.
func (d *Dir) Truncations(p Replica) uint64 { return d.state(p).truncations }

// Truncated lowers a replica's checkpoints to its truncated log, durably, and invalidates
// retention and compaction that are under way. The caller holds the append lock and has
// not appended since the truncation. Nothing is written if no checkpoint is too high. It
// succeeds on a full disk; an error means that the directory has failed.
func (d *Dir) Truncated(p Replica, snap *commitlog.Snapshot) error {
	end := snap.LogEnd()
	d.update(p, func(s *replicaState) {
		s.truncations, s.startDue, s.truncatedTo = s.truncations+1, 0, min(s.truncatedTo, end)
	})
	return d.lower(p.TopicPartition(), limits{
		logdir.RecoveryPoints: end, logdir.HighWatermarks: end,
		logdir.LogStartOffsets: snap.LogStart(),
		logdir.CleanerOffsets:  snap.SegmentBase(end), // the active segment takes appends again
	})
}

func (d *Dir) lower(tp kafka.TopicPartition, to limits) error {
	d.mu.Lock()
	if limit, ok := to[logdir.CleanerOffsets]; ok && d.cleaned[tp] > limit {
		d.cleaned[tp], d.cleanedMoved = limit, true
	}
	d.mu.Unlock()
	return d.files.lower(tp, to)
}

// Forget durably removes the entries of partitions from all checkpoints. It precedes the
// creation of their logs, which must not inherit the offsets of an earlier replica.
func (d *Dir) Forget(partitions ...kafka.TopicPartition) error {
	d.mu.Lock()
	for _, tp := range partitions {
		delete(d.cleaned, tp)
	}
	d.mu.Unlock()
	if len(partitions) == 0 {
		return nil
	}
	// A checkpoint that is being collected may still have the earlier replicas.
	d.checkpointMu.Lock()
	defer d.checkpointMu.Unlock()
	return d.files.forget(partitions)
}

// offset returns what a file says of a partition, or 0.
func (f *checkpointFiles) offset(c logdir.Checkpoint, tp kafka.TopicPartition) kafka.Offset {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.written[c][tp]
}

// addMissing copies the entries of a file that offsets lacks.
func (f *checkpointFiles) addMissing(c logdir.Checkpoint, offsets offsetMap) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for tp, offset := range f.written[c] {
		if _, ok := offsets[tp]; !ok {
			offsets[tp] = offset
		}
	}
}

// beginCollecting precedes the reading of offsets for writeCollected.
func (f *checkpointFiles) beginCollecting() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lowered = nil
	maps.DeleteFunc(f.adopted, func(_ kafka.TopicPartition, released bool) bool { return released })
}

// writeCollected replaces a file and takes ownership of offsets.
func (f *checkpointFiles) writeCollected(c logdir.Checkpoint, offsets offsetMap) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for tp := range f.adopted {
		if _, ok := offsets[tp]; !ok {
			if offset, ok := f.written[c][tp]; ok {
				offsets[tp] = offset
			}
		}
	}
	for tp, to := range f.lowered {
		if limit, ok := to[c]; ok && offsets[tp] > limit {
			offsets[tp] = limit
		}
	}
	if err := logdir.WriteCheckpoint(f.fs, f.path, c, offsets); err != nil {
		return err
	}
	f.written[c] = offsets
	return nil
}

func (f *checkpointFiles) lower(tp kafka.TopicPartition, to limits) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.lowered == nil {
		f.lowered = map[kafka.TopicPartition]limits{}
	}
	for _, c := range logdir.Checkpoints() {
		if limit, ok := to[c]; ok && f.written[c][tp] > limit {
			f.written[c][tp] = limit
			if err := f.rewriteLocked(c); err != nil {
				return err
			}
		}
	}
	for c, earlier := range f.lowered[tp] {
		if limit, ok := to[c]; !ok || earlier < limit {
			to[c] = earlier
		}
	}
	f.lowered[tp] = to
	return nil
}

// adopt writes the entries of a replica that is about to move here, and keeps them until
// release.
func (f *checkpointFiles) adopt(tp kafka.TopicPartition, points limits) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.adopted == nil {
		f.adopted = map[kafka.TopicPartition]bool{}
	}
	f.adopted[tp] = false
	for _, c := range logdir.Checkpoints() {
		offset, ok := points[c]
		if !ok {
			continue
		}
		if f.written[c] == nil {
			f.written[c] = offsetMap{}
		}
		f.written[c][tp] = offset
		if err := logdir.WriteCheckpoint(f.fs, f.path, c, f.written[c]); err != nil {
			return err
		}
	}
	return nil
}

func (f *checkpointFiles) release(tp kafka.TopicPartition) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, ok := f.adopted[tp]; ok {
		f.adopted[tp] = true
	}
}

// HadRecords says whether the checkpoints show that a log of that name had records here.
func (d *Dir) HadRecords(tp kafka.TopicPartition) bool {
	return d.files.exceeds(tp, limits{logdir.RecoveryPoints: 0, logdir.HighWatermarks: 0})
}

// exceeds says whether a file has a higher offset for the partition than its limit.
func (f *checkpointFiles) exceeds(tp kafka.TopicPartition, to limits) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for c, limit := range to {
		if f.written[c][tp] > limit {
			return true
		}
	}
	return false
}

func (f *checkpointFiles) forget(partitions []kafka.TopicPartition) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, c := range logdir.Checkpoints() {
		changed := false
		for _, tp := range partitions {
			changed = changed || f.written[c][tp] > 0
			delete(f.written[c], tp)
		}
		if changed {
			if err := f.rewriteLocked(c); err != nil {
				return err
			}
		}
	}
	return nil
}

// rewriteLocked writes entries that must not stay as they are. On a full disk it removes
// the file instead, which needs no space: without it the next start recovers or cleans more.
func (f *checkpointFiles) rewriteLocked(c logdir.Checkpoint) error {
	err := logdir.WriteCheckpoint(f.fs, f.path, c, f.written[c])
	if !vfs.IsFull(err) {
		return err
	}
	if err := f.fs.Remove(filepath.Join(f.path, string(c))); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return f.fs.SyncDir(f.path)
}
