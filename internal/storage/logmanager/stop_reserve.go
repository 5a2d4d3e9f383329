package logmanager

import (
	"errors"
	"io/fs"
	"path/filepath"
	"time"

	"barnabas/internal/base/vfs"
)

// A clean stop writes indexes, producer snapshots, checkpoints and its mark. Without space for them, the
// next start counts as one after a crash, and the broker leaves the eligible leader replicas.
//
// Suppose that all brokers of a partition are full, and that an operator restarts them one by one. Full
// followers cannot truncate, so the logs stay diverged after each change of leader. Once no replica is
// eligible, the next leader must compare those logs, and may have to wait for the operator to choose one.
//
// So a directory whose disk is filling up allocates a file, the stop reserve, and a stop empties that file
// first. A disk that has never been nearly full has no such file.

// stopReserveFile has no content. Scan and Apache Kafka ignore files.
const stopReserveFile = ".stop-reserve"

// The reserve is allocated while the free space is between these multiples of its size. Below the lower one,
// it would take the space that an operator has just freed to get out of a full disk.
const (
	stopReserveFrom  = 16
	stopReserveUntil = 2
)

// stopReserveSize is the size of a whole reserve. A log needs up to 170 KiB to close, and a quiet one 16 KiB.
func stopReserveSize(volume int64) int64 { return min(EnoughSpace, volume/100) }

// fillStopReserve allocates the whole reserve if the disk is filling up. An error of Space is left to the next write.
func (d *Dir) fillStopReserve(time.Time) error {
	total, usable, err := d.fs.Space(d.path)
	size := stopReserveSize(total)
	fillingUp := err == nil && usable <= stopReserveFrom*size && usable >= stopReserveUntil*size
	if !fillingUp || d.stopReserve >= size {
		return nil
	}
	return d.allocateStopReserve(size)
}

// takeBackStopReserve allocates what the last stop has left of the reserve, before appends can take that space.
func (d *Dir) takeBackStopReserve() error {
	info, err := d.fs.Stat(filepath.Join(d.path, stopReserveFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	total, usable, err := d.fs.Space(d.path)
	if err != nil {
		return err
	}
	// After a crash the file still holds its space. A little of the rest stays free, because the
	// file system needs blocks of its own for an allocation.
	d.stopReserve = info.Size
	if size := min(stopReserveSize(total), info.Size+usable/32*31); size > 0 {
		return d.allocateStopReserve(size)
	}
	return nil
}

// allocateStopReserve gives the file a size. It needs no sync, because a reserve that a power cut has
// undone is only free space. The directory also works without a reserve, so a refusal is no error.
func (d *Dir) allocateStopReserve(size int64) error {
	f, err := d.fs.Open(filepath.Join(d.path, stopReserveFile), vfs.Create)
	if err == nil {
		// Also a failed allocation can hold some blocks, which the stop must release.
		d.stopReserve = size
		err = f.Preallocate(0, size)
		if err == nil {
			err = f.Truncate(size)
		}
		err = errors.Join(err, f.Close())
	}
	if vfs.IsFull(err) || errors.Is(err, vfs.ErrUnsupported) {
		return nil
	}
	return err
}

// releaseStopReserve empties the file. Its name stays, and tells the next start to take the space back.
func (d *Dir) releaseStopReserve() error {
	if d.stopReserve == 0 {
		return nil
	}
	f, err := d.fs.Open(filepath.Join(d.path, stopReserveFile), vfs.ReadWrite)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // an operator has already freed the space
	}
	if err != nil {
		return err
	}
	// Some file systems reuse freed blocks only after a sync.
	return errors.Join(f.Truncate(0), f.Sync(), f.Close())
}
