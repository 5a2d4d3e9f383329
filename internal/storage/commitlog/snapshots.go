package commitlog

import (
	"bytes"
	"errors"
	"io/fs"
	"slices"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/producerstate"
)

// syncMode says whether a file is synced as it is written.
type syncMode int8

const (
	unsynced syncMode = iota // the flush that follows does it
	synced
)

// snapshotOffsets lists the producer snapshots in the log's directory, in order.
type snapshotOffsets []kafka.Offset

func (s snapshotOffsets) has(o kafka.Offset) bool { return slices.Contains(s, o) }

// newest is the offset of the newest snapshot, or fallback if there is none.
func (s snapshotOffsets) newest(fallback kafka.Offset) kafka.Offset {
	if n := len(s); n > 0 {
		return s[n-1]
	}
	return fallback
}

func (s *snapshotOffsets) forget(o kafka.Offset) {
	*s = slices.DeleteFunc(*s, func(other kafka.Offset) bool { return other == o })
}

// takeSnapshot writes the producers' state to a file named by the offset up to
// which it speaks, unless there is one.
func (l *Log) takeSnapshot(mode syncMode) error {
	_, err := l.writeSnapshot(mode)
	return err
}

// writeSnapshot is takeSnapshot, and returns the content of the file, or nil if none was due.
func (l *Log) writeSnapshot(mode syncMode) ([]byte, error) {
	ps := &l.producers
	if ps.MapEnd <= ps.SnapshotEnd {
		return nil, nil
	}
	data := ps.EncodeSnapshot()
	path := filePath(l.dir, ps.MapEnd, snapshotSuffix)
	// Recovery leaves the snapshot of the last clean stop, which a log without later batches would only repeat.
	if mode == unsynced && l.snapshots.has(ps.MapEnd) && fileHas(l.env.FS, path, data) {
		ps.SnapshotEnd = ps.MapEnd
		return data, nil
	}
	if err := writeFile(l.env.FS, path, data, mode); err != nil {
		if vfs.IsFull(err) {
			_ = l.env.FS.Remove(path) // Open removes what it cannot read
		}
		return nil, err
	}
	ps.SnapshotEnd = ps.MapEnd
	if i, found := slices.BinarySearch(l.snapshots, ps.MapEnd); !found {
		l.snapshots = slices.Insert(l.snapshots, i, ps.MapEnd)
	}
	return data, nil
}

// takeEndSnapshot is takeSnapshot for the log end. With that snapshot a copy of the directory passes
// for a closed log, whose epoch file Open trusts, so the file first gets the epochs that it lacks.
// A full disk is no error.
func (l *Log) takeEndSnapshot() error {
	ps := &l.producers
	if ps.MapEnd > ps.SnapshotEnd && l.newEpochs && l.newEpochsFrom < ps.MapEnd {
		if err := l.writeEpochs(); err != nil {
			return l.oweSnapshotIfFull(err)
		}
	}
	return l.oweSnapshotIfFull(l.takeSnapshot(synced))
}

// fileHas reports whether a file can be read and has exactly these bytes.
func fileHas(fsys vfs.FS, path string, data []byte) bool {
	stored, err := vfs.ReadFile(fsys, path)
	return err == nil && bytes.Equal(stored, data)
}

func writeFile(fsys vfs.FS, path string, data []byte, mode syncMode) error {
	if mode == synced {
		return vfs.WriteFile(fsys, path, data)
	}
	f, err := fsys.Open(path, vfs.CreateEmpty)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(data, 0)
	return errors.Join(err, f.Close())
}

// removeSnapshot removes a snapshot file.
func (l *Log) removeSnapshot(o kafka.Offset) error {
	err := l.env.FS.Remove(filePath(l.dir, o, snapshotSuffix))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	l.snapshots.forget(o)
	return nil
}

// removeSnapshots removes the snapshot files whose offset drop says so of. When it
// returns they are durably gone: one that came back after a power cut would speak
// of batches that are no longer those of the log.
func (l *Log) removeSnapshots(drop func(kafka.Offset) bool) error {
	before := len(l.snapshots)
	for _, o := range slices.Clone(l.snapshots) {
		if drop(o) {
			if err := l.removeSnapshot(o); err != nil {
				return err
			}
		}
	}
	if len(l.snapshots) == before {
		return nil
	}
	return l.env.FS.SyncDir(l.dir)
}

// loadSnapshot takes over the newest snapshot at or below an offset that can be
// read; those that cannot are removed and named in bad. Without any, nothing is
// known at the log start, or what local-start-checkpoint says at the local log start.
func (l *Log) loadSnapshot(now kafka.TimestampMs, upTo kafka.Offset) (bad []string, err error) {
	ps := &l.producers
	ps.Clear()
	for i := len(l.snapshots) - 1; i >= 0; i-- {
		o := l.snapshots[i]
		if o > upTo {
			continue
		}
		data, err := vfs.ReadFile(l.env.FS, filePath(l.dir, o, snapshotSuffix))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return bad, err
		}
		if err == nil {
			err = ps.Restore(data, now, l.config.Load().ProducerExpirationMs)
		}
		if err == nil {
			ps.MapEnd, ps.SnapshotEnd = o, o
			return bad, nil
		}
		ps.Clear()
		bad = append(bad, fileName(o, snapshotSuffix))
		if err := l.removeSnapshot(o); err != nil {
			return bad, err
		}
	}
	ps.MapEnd, ps.SnapshotEnd = l.start, l.start
	return bad, l.loadRemoteProducers(now)
}

// intactSnapshot reports whether the snapshot file at an offset can be read and decoded.
func (l *Log) intactSnapshot(o kafka.Offset) bool {
	data, err := vfs.ReadFile(l.env.FS, filePath(l.dir, o, snapshotSuffix))
	return err == nil && producerstate.IsSnapshot(data)
}
