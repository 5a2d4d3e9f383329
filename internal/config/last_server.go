package config

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"barnabas/internal/base/vfs"
	"barnabas/internal/config/source"
)

// Apache Kafka and Barnabas write the same formats. These functions read the few signs of which of
// them last ran on a metadata log directory.

// ranEarlierRelease reports whether the last server on a metadata log directory may have had the
// settings of Barnabas 0.1 or 0.2. Data without a sign of any server counts, because 0.1 left none.
func ranEarlierRelease(dir string) bool {
	if source.Exists(filepath.Join(dir, RulesFile)) || !hasSegment(dir) || hasPreallocatedIndex(dir) {
		return false
	}
	// Only Apache Kafka writes bootstrap.checkpoint, but it stays when Barnabas takes over.
	return isSealed(dir) || !source.Exists(filepath.Join(dir, "bootstrap.checkpoint"))
}

// hasSegment reports whether any server has run on the directory. Formatting creates no segment.
func hasSegment(dir string) bool {
	entries, _ := os.ReadDir(filepath.Join(dir, "__cluster_metadata-0")) // the node reports an error
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool { return filepath.Ext(e.Name()) == ".log" })
}

// hasPreallocatedIndex reports whether the last index of the metadata log has the size that Apache
// Kafka gives it when it opens the log. 4.4 keeps that size after a clean stop, and Barnabas trims it.
func hasPreallocatedIndex(dir string) bool {
	const preallocated = 10 << 20
	entries, _ := os.ReadDir(filepath.Join(dir, "__cluster_metadata-0")) // the node reports an error
	for _, e := range slices.Backward(entries) {
		if filepath.Ext(e.Name()) == ".index" {
			info, err := e.Info()
			return err == nil && info.Size() == preallocated
		}
	}
	return false
}

// isSealed reports whether quorum-state has the extended attribute that package logdir gives it since
// release 0.2.
func isSealed(dir string) bool {
	f, err := vfs.NewOS(nil).Open(filepath.Join(dir, "__cluster_metadata-0", "quorum-state"), vfs.Read)
	if err != nil {
		return false
	}
	n, err := f.Attribute("user.barnabas.seal", make([]byte, 2048))
	return errors.Join(err, f.Close()) == nil && n > 0
}
