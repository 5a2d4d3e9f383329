package metalog

import (
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/kafka"
)

// Of the snapshot 0-0, bootstrap.checkpoint and the default, the first that holds
// records counts.
func TestBootstrapOfOlderReleases(t *testing.T) {
	const testDir = "data"
	now := func() time.Time { return time.UnixMilli(1_795_961_430_000) }
	open := func(fsys *vfs.Mem, id kafka.UUID) Bootstrap {
		t.Helper()
		l, err := Open(Options{FS: fsys, Dir: testDir, NodeID: 1, DirectoryID: id, SegmentBytes: 1 << 30, SegmentAge: time.Hour, Now: now, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		b, err := l.Bootstrap()
		if err != nil {
			t.Fatal(err)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		return b
	}
	// A release before 4.4 writes the records into bootstrap.checkpoint and the
	// voters alone into 0-0.
	fsys := vfs.NewMem(nil)
	id := kafka.UUID{7}
	folder := filepath.Join(testDir, DirName)
	voters := raft.VoterSet{{ID: 1, Directory: id, Endpoints: []raft.Endpoint{{Listener: "CONTROLLER", Host: "127.0.0.1", Port: 9093}}, MaxKRaftVersion: 1}}
	_, err := Format(FormatOptions{
		FS: fsys, ClusterID: "test", NodeID: 1, LogDirs: []string{testDir}, MetadataDir: testDir, Controller: true,
		Levels: ServedLevels(kafka.LatestMetadataVersion), KRaftVersion: 1, Voters: voters, Now: now,
	})
	if err != nil {
		t.Fatal(err)
	}
	write := func(dir string, head snapshotHead, frames [][]byte) {
		t.Helper()
		w, err := createSnapshot(fsys, dir, bootstrapID(), head, now)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(w.append(frames), w.finish()); err != nil {
			t.Fatal(err)
		}
	}
	write(folder, snapshotHead{lastContainedLogTimestamp: 1, kraftVersion: 1, voters: voters}, nil)
	if b := open(fsys, id); len(b.Frames) != 1 || b.Source != "the default of this release" {
		t.Errorf("without any records: %+v", b)
	}
	legacy, err := Levels{MetadataVersion: 20}.frames()
	if err != nil {
		t.Fatal(err)
	}
	if err := fsys.MkdirAll("elsewhere"); err != nil {
		t.Fatal(err)
	}
	write("elsewhere", snapshotHead{lastContainedLogTimestamp: 1, kraftVersion: 0, voters: nil}, legacy)
	if err := fsys.Rename(filepath.Join("elsewhere", bootstrapID().fileName()), filepath.Join(testDir, legacyBootstrapName)); err != nil {
		t.Fatal(err)
	}
	if b := open(fsys, id); len(b.Frames) != 1 || string(b.Frames[0]) != string(legacy[0]) || !strings.HasSuffix(b.Source, legacyBootstrapName) {
		t.Errorf("with bootstrap.checkpoint: %+v", b)
	}
	own, err := ServedLevels(33).frames()
	if err != nil {
		t.Fatal(err)
	}
	write(folder, snapshotHead{lastContainedLogTimestamp: 1, kraftVersion: 1, voters: voters}, own)
	if b := open(fsys, id); len(b.Frames) != len(own) {
		t.Errorf("with records in 0-0: %+v", b)
	}
}
