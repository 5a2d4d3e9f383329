package tiering

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
)

const (
	// deletionsFile has one topic id on each line, the oldest first.
	deletionsFile = "remote-topics-deleted"
	maxDeletions  = 10_000
)

// deletions are the latest topics whose deletion this broker has read in the metadata log. They are
// kept in a file, because a snapshot of that log drops the record, perhaps before any sweep could run.
type deletions struct {
	fs   vfs.FS
	path string

	mu    sync.Mutex
	order []kafka.UUID        // guarded by mu
	ids   map[kafka.UUID]bool // guarded by mu
}

// loadDeletions skips what it cannot read. The segments of those topics are then reported and kept.
func loadDeletions(fsys vfs.FS, dir string, log *slog.Logger) *deletions {
	d := &deletions{fs: fsys, path: filepath.Join(dir, deletionsFile), ids: map[kafka.UUID]bool{}}
	text, err := vfs.ReadFile(fsys, d.path)
	for line := range strings.FieldsSeq(string(text)) {
		id, parseErr := kafka.ParseUUID(line)
		if parseErr != nil {
			err = parseErr
			continue
		}
		d.add(id)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("tiered storage: the ids of deleted topics cannot all be read", "file", d.path, "error", err)
	}
	return d
}

// add reports whether the id is new.
func (d *deletions) add(id kafka.UUID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.ids[id] {
		return false
	}
	if len(d.order) == maxDeletions {
		delete(d.ids, d.order[0])
		d.order = d.order[1:]
	}
	d.ids[id] = true
	d.order = append(d.order, id)
	return true
}

func (d *deletions) has(id kafka.UUID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.ids[id]
}

func (d *deletions) save(context.Context) error {
	d.mu.Lock()
	var text []byte
	for _, id := range d.order {
		text = append(text, id.String()+"\n"...)
	}
	d.mu.Unlock()
	return vfs.WriteFileAtomic(d.fs, d.path, text)
}
