package sim

import (
	"path/filepath"
	"strings"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/record"
)

// A missing sync shows only if the power is cut before the next one. So the checkers also look
// at what a power cut would leave, on a copy of the disk. That is slow, so they do it for the
// first batches after a log was opened or truncated, and then for a sample. Runs with
// Scenario.PowerCuts check every batch.
const (
	closelyWatched = 3
	sampleInterval = 40
)

// checkDurable checks a batch that a node has promised to be synced.
func (n *node) checkDurable(directory string, m *mirror, e entry) {
	m.promises++
	sampled := n.w.PowerCuts || m.promises <= closelyWatched || m.promises%sampleInterval == 0
	if !sampled || e.next <= m.start {
		return
	}
	disk := n.disk.Crash()
	path := filepath.Join(dataDir, directory)
	files, _ := disk.ReadDir(path) // a directory that is not durable has no files
	for _, f := range files {
		if !strings.HasSuffix(f.Name, ".log") {
			continue
		}
		raw, err := vfs.ReadFile(disk, filepath.Join(path, f.Name))
		for n.w.must(err); len(raw) > 0 && err == nil; {
			var b record.Batch
			b, raw, err = record.Next(raw)
			if err == nil && b.BaseOffset() == e.base && entryOf(b) == e {
				return
			}
		}
	}
	n.w.fail(PromisedIsSynced, "%s: a power cut would take %v from node %d", directory, e, n.id)
}
