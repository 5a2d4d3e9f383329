package logmanager

import (
	"errors"
	"io/fs"
	"path/filepath"
	"sync"
	"time"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"
)

// strays lists the stray directories that may have records. Its lock is not held across I/O.
type strays struct {
	mu     sync.Mutex
	byName map[string]stray // guarded by mu
}

type stray struct {
	partition kafka.TopicPartition
	bytes     int64
}

// StrayBytes returns the size of the segments in stray directories, by partition. Empty strays are
// left out, and one that cannot be read counts with the bytes that are known, which may be 0.
func (d *Dir) StrayBytes() map[kafka.TopicPartition]int64 {
	d.strays.mu.Lock()
	defer d.strays.mu.Unlock()
	bytes := map[kafka.TopicPartition]int64{}
	for _, s := range d.strays.byName {
		bytes[s.partition] += s.bytes
	}
	return bytes
}

// findStrays lists the strays among the directories that Read has found.
func (d *Dir) findStrays() {
	for _, f := range d.found {
		// A stray of the metadata log is the copy that a recovery of the quorum makes.
		if f.Kind == logdir.Stray && f.TopicPartition.Topic != kafka.ClusterMetadataTopic {
			d.addStray(f.Name)
		}
	}
}

// addStray measures a stray. An error does not fail the directory, which needs nothing of a stray.
func (d *Dir) addStray(name string) {
	bytes, err := d.segmentBytes(filepath.Join(d.path, name))
	if err != nil {
		d.log.Warn("cannot measure a stray directory", "dir", d.path, "folder", name, "error", err)
	} else if bytes == 0 {
		return
	}
	tp, _, _ := logdir.ParseName(name) // as the next start reads it: a long topic is cut short
	d.strays.mu.Lock()
	defer d.strays.mu.Unlock()
	if d.strays.byName == nil {
		d.strays.byName = map[string]stray{}
	}
	d.strays.byName[name] = stray{partition: tp, bytes: bytes}
}

func (d *Dir) segmentBytes(folder string) (bytes int64, err error) {
	entries, err := d.fs.ReadDir(folder)
	if err != nil {
		return 0, err
	}
	for _, e := range entries {
		if filepath.Ext(e.Name) != ".log" {
			continue
		}
		info, err := d.fs.Stat(filepath.Join(folder, e.Name))
		if err != nil {
			return bytes, err
		}
		bytes += info.Size
	}
	return bytes, nil
}

// forgetMissingStrays drops the strays that an operator has deleted or moved away.
func (d *Dir) forgetMissingStrays(time.Time) error {
	d.strays.mu.Lock()
	names := sorting.Keys(d.strays.byName)
	d.strays.mu.Unlock()
	for _, name := range names {
		if _, err := d.fs.Stat(filepath.Join(d.path, name)); errors.Is(err, fs.ErrNotExist) {
			d.strays.mu.Lock()
			delete(d.strays.byName, name)
			d.strays.mu.Unlock()
		}
	}
	return nil
}
