package node

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/metalog"
	"barnabas/internal/kraft/quorum"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"

	"github.com/twmb/franz-go/pkg/kadm"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (f *fixture) expectOffsets(topic string, start, end int64) {
	f.t.Helper()
	admin := f.adminClient()
	starts, err := admin.ListStartOffsets(testwait.Context(f.t), topic)
	noError(f.t, err)
	ends, err := admin.ListEndOffsets(testwait.Context(f.t), topic)
	noError(f.t, err)
	if s, e := starts[topic][0], ends[topic][0]; s.Offset != start || e.Offset != end {
		f.t.Fatalf("offsets are %+v to %+v, want %d to %d", s, e, start, end)
	}
}

// linkAway moves a file or directory elsewhere and leaves a symbolic link.
func linkAway(t *testing.T, path string) (target string) {
	t.Helper()
	target = filepath.Join(t.TempDir(), "moved")
	noError(t, os.Rename(path, target))
	noError(t, os.Symlink(target, path))
	return target
}

// stoppedWithRecords leaves topic t with offsets 4 to 10 in dir.
func stoppedWithRecords(t *testing.T, dir string) {
	f := start(t, dir)
	f.create("t", 1, nil)
	f.produce("t", 0, 10)
	var to kadm.Offsets
	to.AddOffset("t", 0, 4, -1)
	_, err := f.adminClient().DeleteRecords(testwait.Context(t), to)
	noError(t, err)
	f.stop()
}

func TestSymbolicLinksAreFollowed(t *testing.T) {
	t.Parallel()
	for _, name := range []string{".", "t-0", "__cluster_metadata-0", "t-0/00000000000000000000.log", "log-start-offset-checkpoint", "meta.properties"} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "data")
			stoppedWithRecords(t, dir)
			linkAway(t, filepath.Join(dir, name))
			start(t, dir).expectOffsets("t", 4, 10)
		})
	}
}

func TestLinkedPartitionIsRecoveredAfterACrash(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	stoppedWithRecords(t, dir)
	target := linkAway(t, filepath.Join(dir, "t-0"))
	noError(t, os.Remove(filepath.Join(dir, ".kafka_cleanshutdown")))
	noError(t, os.WriteFile(filepath.Join(dir, string(logdir.RecoveryPoints)), []byte("0\n0\n"), 0o600))
	segment := filepath.Join(target, "00000000000000000000.log")
	data, err := os.ReadFile(segment)
	noError(t, err)
	torn := append(data[:len(data):len(data)], data[:30]...)
	noError(t, os.WriteFile(segment, torn, 0o600))

	f := start(t, dir)
	f.produce("t", 10, 2)
	f.expectOffsets("t", 4, 12)
}

func TestLinkedPartitionIsDeletedWithItsSegments(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"delete", "move"} {
		t.Run(how, func(t *testing.T) {
			dir := t.TempDir()
			other := t.TempDir()
			stoppedWithRecords(t, dir)
			target := linkAway(t, filepath.Join(dir, "t-0"))
			noError(t, os.WriteFile(filepath.Join(target, "notes.txt"), nil, 0o600))
			meta, err := logdir.ReadMeta(vfs.NewOS(nil), dir)
			noError(t, err)
			meta.DirectoryID[15]++
			noError(t, logdir.WriteMeta(vfs.NewOS(nil), other, meta, time.Now()))
			f := start(t, dir+","+other, "log.segment.delete.delay.ms=0")
			f.expectOffsets("t", 4, 10)
			if how == "delete" {
				_, err = f.adminClient().DeleteTopic(testwait.Context(t), "t")
			} else {
				_, err = f.adminClient().AlterAllReplicaLogDirs(testwait.Context(t), kadm.AlterReplicaLogDirsReq{other: {"t": {0: {}}}})
			}
			noError(t, err)
			testwait.Until(t, "the link is removed", func() bool {
				left, err := filepath.Glob(filepath.Join(dir, "t-0*"))
				return err == nil && len(left) == 0
			})
			if left, err := os.ReadDir(target); err != nil || len(left) != 1 || left[0].Name() != "notes.txt" {
				t.Errorf("the target holds %v, %v; want only the file that is not the log's", left, err)
			}
			if how == "move" {
				f.expectOffsets("t", 4, 10)
			}
		})
	}
}

func TestPartitionLinkWithoutTargetIsNotReplacedByAnEmptyLog(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	stoppedWithRecords(t, dir)
	noError(t, os.RemoveAll(linkAway(t, filepath.Join(dir, "t-0"))))
	o, _ := options(t, dir)
	n, err := Start(o)
	if err == nil {
		(&fixture{Node: n, t: t, mayFail: true}).stop()
	}
	if err == nil || !strings.Contains(err.Error(), "t-0: symbolic link") {
		t.Errorf("start: %v", err)
	}
}

func TestDirectoriesOfTheFileSystemAreSkipped(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"lost+found", ".snapshot"} {
		noError(t, os.Mkdir(filepath.Join(dir, name), 0))
	}
	stoppedWithRecords(t, dir)
	start(t, dir).expectOffsets("t", 4, 10)
}

func TestNewDirectoryIDKeepsTopicsServed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	static := []string{"controller.quorum.voters=1@127.0.0.1:0", "node.id=1"}
	f := start(t, dir, static...)
	f.create("t", 3, nil)
	f.produce("t", 0, 9)
	f.stop()
	meta, err := logdir.ReadMeta(vfs.NewOS(nil), dir)
	noError(t, err)
	meta.DirectoryID[15]++ // as after formatting again
	noError(t, logdir.WriteMeta(vfs.NewOS(nil), dir, meta, time.Now()))
	f = start(t, dir, static...)
	f.produce("t", 9, 3)
	f.consume("t", 12)
}

func TestRelativeLogDirectoriesAreReportedAsAbsolute(t *testing.T) {
	base := t.TempDir()
	t.Chdir(base)
	f := start(t, "one,./two/")
	f.create("t", 1, nil)
	f.produce("t", 0, 1)
	admin := f.adminClient()
	two := filepath.Join(base, "two")
	moves, err := admin.AlterBrokerReplicaLogDirs(testwait.Context(t), int32(f.config.Node.ID), kadm.AlterReplicaLogDirsReq{two: {"t": {0: {}}}})
	noError(t, err)
	noError(t, moves["t"][0].Err)
	dirs, err := admin.DescribeBrokerLogDirs(testwait.Context(t), int32(f.config.Node.ID), nil)
	noError(t, err)
	if got := dirs.Sorted(); len(got) != 2 || got[0].Dir != filepath.Join(base, "one") || got[1].Dir != two {
		t.Errorf("directories: %+v", got)
	}
}

// A standalone controller is a voter by its directory id, so formatting again must keep that id.
func TestStandaloneNodeServesItsTopicsAfterFormattingAgain(t *testing.T) {
	t.Parallel()
	for _, snapshotBytes := range []string{"1", "20000000"} {
		dir := t.TempDir()
		snapshots := "metadata.log.max.record.bytes.between.snapshots=" + snapshotBytes
		f := start(t, dir, snapshots)
		f.create("t", 3, nil)
		f.produce("t", 0, 9)
		f.stop()
		noError(t, os.Remove(filepath.Join(dir, logdir.MetaFile)))
		id := f.config.Node.ID
		voters, err := quorum.ParseVoters(fmt.Sprintf("%d@127.0.0.1:1:3Db5QLSqSZieL3rJBUUegA", id), "CONTROLLER")
		noError(t, err)
		_, err = metalog.Format(metalog.FormatOptions{
			FS: vfs.NewOS(nil), ClusterID: f.ClusterID(), NodeID: id, LogDirs: []string{dir}, MetadataDir: dir, Controller: true,
			Levels: metalog.ServedLevels(kafka.LatestMetadataVersion), KRaftVersion: 1, Voters: voters, Now: time.Now, Random: rand.Reader,
		})
		noError(t, err)
		start(t, dir, snapshots).consume("t", 9)
	}
}
