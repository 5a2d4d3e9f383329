package metalog

import (
	"path/filepath"
	"slices"
	"strings"

	"barnabas/internal/base/vfs"
)

// installMarkSuffix ends the name of an empty file that exists while a fetched snapshot replaces
// the log. Without it, a snapshot that is ahead of the log may show that the log has lost its end.
// Apache Kafka and Barnabas before 0.3 remove the file, as they do any partial snapshot.
const installMarkSuffix = "-install" + partSnapshotSuffix

func (id SnapshotID) installMarkName() string { return id.String() + installMarkSuffix }

// markInstall durably records that the log is about to be replaced with a snapshot.
func (s *snapshotSet) markInstall(id SnapshotID) error {
	name := id.installMarkName()
	if err := vfs.WriteFile(s.fsys, filepath.Join(s.dir, name), nil); err != nil {
		return err
	}
	s.installMarks = append(s.installMarks, name)
	return s.fsys.SyncDir(s.dir)
}

// clearInstallMarks durably removes the marks. It precedes the first append to the new log.
func (s *snapshotSet) clearInstallMarks() error {
	if len(s.installMarks) == 0 {
		return nil
	}
	for _, name := range s.installMarks {
		if err := s.fsys.Remove(filepath.Join(s.dir, name)); err != nil {
			return err
		}
	}
	s.installMarks = nil
	return s.fsys.SyncDir(s.dir)
}

func isInstallMark(name string) bool { return strings.HasSuffix(name, installMarkSuffix) }

// installInterrupted reports whether the segments are the rest of a log that the latest snapshot
// was about to replace. A segment at the snapshot's end may belong to the new log, so it voids the mark.
func (s *salvage) installInterrupted() bool {
	marked := slices.Contains(s.l.snapshots.installMarks, s.base.installMarkName())
	restarted := slices.ContainsFunc(s.segments, func(seg segmentFile) bool { return seg.base == s.base.EndOffset })
	return marked && !restarted && len(s.badSnapshots) == 0
}
