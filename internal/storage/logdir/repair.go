package logdir

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
)

// RestoreMeta undoes one flipped bit in meta.properties before it is read, or refills an empty
// file, and reports whether it did. Any other change that leaves the file valid is an edit, and
// so is a node id that was changed to the configured one. One bit of the directory id can be
// either, and both guesses can cost replicas, so that is an error.
func RestoreMeta(fsys vfs.FS, dir string, node kafka.BrokerID) (bool, error) {
	path := filepath.Join(dir, MetaFile)
	f, err := readSealed(fsys, path)
	if err != nil || !f.exists {
		return false, err
	}
	now, invalid := parseMeta(f.stored)
	valid := invalid == nil && now.ClusterID != ""
	before, _ := parseMeta(f.original)
	renumbered := valid && now.NodeID == node && before.NodeID != node
	switch {
	case f.oneBitOff() && valid && !now.DirectoryID.IsZero() && now.DirectoryID != before.DirectoryID:
		return false, fmt.Errorf("%s has directory.id %s but was written with %s; unless you changed it, run: sed -i 's/^directory.id=.*/directory.id=%[3]s/' %[1]s (to keep your change, run that with %[2]s)",
			path, now.DirectoryID, before.DirectoryID)
	case (f.oneBitOff() && !renumbered) || (f.original != nil && len(f.stored) == 0):
		return true, WriteSealed(fsys, path, f.original)
	case valid:
		return false, f.accept(fsys, path)
	case f.original != nil:
		return false, fmt.Errorf("%s is invalid; correct it or restore it from a backup. It was written as %q", path, f.original)
	}
	return false, nil
}

// ScrubMeta rewrites meta.properties unless it says want, and reports whether it did. A missing
// file, or an intact one of another directory, is an error: the directory may be a mount point
// that has lost its disk or has got another.
func ScrubMeta(fsys vfs.FS, dir string, want Meta, now time.Time) (bool, error) {
	path := filepath.Join(dir, MetaFile)
	f, err := readSealed(fsys, path)
	if err != nil {
		return false, err
	}
	stored, invalid := parseMeta(f.stored)
	original, _ := parseMeta(f.original)
	switch {
	case !f.exists:
		return false, &fs.PathError{Op: "open", Path: path, Err: fs.ErrNotExist}
	case f.changed && original == want:
		return true, WriteSealed(fsys, path, f.original)
	case f.changed || invalid != nil:
	case stored == want:
		return false, f.accept(fsys, path)
	case f.sealed:
		return false, fmt.Errorf("%s belongs to directory %s, not to %s; check which volume is mounted there", path, stored.DirectoryID, want.DirectoryID)
	}
	return true, WriteMeta(fsys, dir, want, now)
}

// RevokeCleanShutdown removes the clean-shutdown mark if the mark or a checkpoint has changed
// since the shutdown, and returns the name of that file, or "". A backup of a running node has
// no mark, so after it was copied over the directory only the checkpoints show that the logs are
// older than the mark. It must precede RestoreCheckpoint, which renews their seals.
func RevokeCleanShutdown(fsys vfs.FS, dir string) (changed string, err error) {
	mark, err := readSealed(fsys, filepath.Join(dir, CleanShutdownFile))
	if err != nil || !mark.exists {
		return "", err
	}
	if mark.changed {
		changed = CleanShutdownFile
	}
	for _, c := range Checkpoints() {
		f, err := readSealed(fsys, filepath.Join(dir, string(c)))
		if err != nil {
			return "", err
		}
		// Whoever sealed the mark had sealed the recovery points and every file with entries.
		replaced := mark.sealed && !f.sealed && (len(f.stored) > 0 || c == RecoveryPoints)
		if changed == "" && (f.changed || replaced) {
			changed = string(c)
		}
	}
	if changed != "" {
		_, err = TakeCleanShutdown(fsys, dir)
	}
	return changed, err
}

// RestoreCheckpoint deals with a checkpoint that does not match its seal, before it is read. It
// never raises an offset: a higher one can delete records or vouch for records that are not
// there. One flipped bit is undone within that rule. Other valid text is an edit or an older
// copy, and stays. Anything else is Damaged, and the file is emptied.
func RestoreCheckpoint(fsys vfs.FS, dir string, c Checkpoint) (SealStatus, error) {
	path := filepath.Join(dir, string(c))
	f, err := readSealed(fsys, path)
	if err != nil || !f.exists {
		return Unchanged, err
	}
	stored, invalid := parseCheckpoint(path, string(f.stored))
	valid := invalid == nil && !slices.ContainsFunc(f.stored, func(b byte) bool { return b != '\n' && (b < ' ' || b > '~') })
	original, unknown := parseCheckpoint(path, string(f.original))
	switch {
	case f.oneBitOff() && unknown == nil && !isLowered(stored, original):
		return Restored, WriteSealed(fsys, path, f.original)
	case valid:
		return Unchanged, f.accept(fsys, path)
	case f.changed:
		return Damaged, WriteCheckpoint(fsys, dir, c, nil)
	}
	return Unchanged, nil
}

// isLowered reports whether stored has the partitions of original, and a lower offset for one.
func isLowered(stored, original map[kafka.TopicPartition]kafka.Offset) (lowered bool) {
	for tp, before := range original {
		now, ok := stored[tp]
		if !ok {
			return false
		}
		lowered = lowered || now < before
	}
	return lowered
}

// ScrubCheckpoint rewrites a checkpoint unless it matches its seal and has the offsets want, and
// reports whether it did. A missing entry equals offset 0, and a missing file is left missing.
func ScrubCheckpoint(fsys vfs.FS, dir string, c Checkpoint, want map[kafka.TopicPartition]kafka.Offset) (bool, error) {
	path := filepath.Join(dir, string(c))
	f, err := readSealed(fsys, path)
	if err != nil || !f.exists {
		return false, err
	}
	stored, invalid := parseCheckpoint(path, string(f.stored))
	if invalid == nil && !f.changed && covers(stored, want) && covers(want, stored) {
		return false, f.accept(fsys, path)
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
