package logdir

import (
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kafka"
)

// RestoreMeta undoes damage to meta.properties before it is read, and reports whether there
// was any. A node id that was changed to the configured one is an edit.
func RestoreMeta(fsys vfs.FS, dir string, node kafka.BrokerID) (bool, error) {
	valid := func(text []byte) bool {
		m, err := parseMeta(text)
		return err == nil && m.ClusterID != ""
	}
	renumbered := func(stored, original []byte) bool {
		now, _ := parseMeta(stored)
		before, _ := parseMeta(original)
		return original != nil && now.NodeID == node && before.NodeID != node
	}
	verdict, err := restore(fsys, filepath.Join(dir, MetaFile), valid, renumbered)
	return verdict == Restored, err
}

// ScrubMeta rewrites meta.properties unless it says want, and reports whether it did. A
// missing file is an error: the directory may be a mount point that has lost its disk.
func ScrubMeta(fsys vfs.FS, dir string, want Meta, now time.Time) (bool, error) {
	restored, err := RestoreMeta(fsys, dir, want.NodeID)
	if err != nil {
		return false, err
	}
	text, err := vfs.ReadFile(fsys, filepath.Join(dir, MetaFile))
	if err != nil {
		return false, err
	}
	if m, err := parseMeta(text); err == nil && m == want {
		return restored, nil
	}
	return true, WriteMeta(fsys, dir, want, now)
}

// RestoreCleanShutdown undoes damage to the clean-shutdown file, and reports whether there
// was any.
func RestoreCleanShutdown(fsys vfs.FS, dir string) (bool, error) {
	valid := func(text []byte) bool { return len(text) == 0 || json.Valid(text) }
	verdict, err := Restore(fsys, filepath.Join(dir, CleanShutdownFile), valid)
	return verdict == Restored, err
}

// RestoreCheckpoint undoes damage to a checkpoint before it is read. If the verdict is
// Damaged, it has emptied the file: no offsets are safe, and wrong ones can delete records.
func RestoreCheckpoint(fsys vfs.FS, dir string, c Checkpoint) (Verdict, error) {
	verdict, err := restore(fsys, filepath.Join(dir, string(c)), validCheckpoint, editedCheckpoint)
	if err == nil && verdict == Damaged {
		err = WriteCheckpoint(fsys, dir, c, nil)
	}
	return verdict, err
}

// editedCheckpoint takes text that differs in more than one bit for an edit. A changed offset
// differs in few bits, and so does a backup that is copied over the file, which keeps its seal.
// Bringing back a later log start offset would delete the restored records.
func editedCheckpoint(stored, original []byte) bool {
	binary := func(b byte) bool { return b != '\n' && (b < ' ' || b > '~') }
	return !slices.ContainsFunc(stored, binary) && (original == nil || differingBits(stored, original) > 1)
}

func validCheckpoint(text []byte) bool {
	_, err := parseCheckpoint("", string(text))
	return err == nil
}

// ScrubCheckpoint rewrites a checkpoint unless it has the offsets want, and reports whether it
// did. A missing entry equals offset 0, and a missing file is left missing.
func ScrubCheckpoint(fsys vfs.FS, dir string, c Checkpoint, want map[kafka.TopicPartition]kafka.Offset) (bool, error) {
	path := filepath.Join(dir, string(c))
	verdict, err := restore(fsys, path, validCheckpoint, editedCheckpoint)
	if err != nil {
		return false, err
	}
	text, err := vfs.ReadFile(fsys, path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	stored, invalid := parseCheckpoint(path, string(text))
	if invalid == nil && verdict != Damaged && covers(stored, want) && covers(want, stored) {
		return verdict == Restored, nil
	}
	return true, WriteCheckpoint(fsys, dir, c, want)
}

func covers(a, b map[kafka.TopicPartition]kafka.Offset) bool {
	for tp, offset := range b {
		if a[tp] != offset {
			return false
		}
	}
	return true
}
