package node

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"

	"github.com/twmb/franz-go/pkg/kadm"
)

// copyOver copies a directory as cp -r does: files that exist are overwritten in place and keep
// their attributes, and files that only the target has stay.
func copyOver(t *testing.T, from, to string) {
	t.Helper()
	noError(t, fs.WalkDir(os.DirFS(from), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.IsDir() {
			return os.MkdirAll(filepath.Join(to, name), 0o755)
		}
		var data []byte
		if err == nil {
			data, err = os.ReadFile(filepath.Join(from, name))
		}
		if os.IsNotExist(err) {
			return nil // a running node has renamed it
		}
		if err != nil {
			return err
		}
		if err := os.Chmod(filepath.Join(to, name), 0o644); err != nil && !os.IsNotExist(err) { // snapshots are read-only
			return err
		}
		return os.WriteFile(filepath.Join(to, name), data, 0o644)
	}))
}

// needSeals skips the test on a file system without extended attributes.
func needSeals(t *testing.T) {
	t.Helper()
	dir := t.TempDir()
	noError(t, logdir.WriteMeta(ownFS(), dir, logdir.Meta{Version: 1, ClusterID: "c"}, time.Now()))
	noError(t, os.Truncate(filepath.Join(dir, logdir.MetaFile), 0))
	restored, err := logdir.RestoreMeta(ownFS(), dir, 0)
	noError(t, err)
	if !restored {
		t.Skip("the file system has no extended attributes")
	}
}

// refusedStart returns the error of a start that must fail.
func refusedStart(t *testing.T, o Options) string {
	t.Helper()
	n, err := Start(o)
	if err == nil {
		t.Fatalf("the node has started; its stop: %v", n.Kill())
	}
	return err.Error()
}

// The broker with the old records stops last, so it is the first choice as the leader.
func TestABackupCopiedOverABrokerIsNoCleanShutdown(t *testing.T) {
	t.Parallel()
	needSeals(t)
	for _, taken := range []string{"stopped", "running"} {
		t.Run(taken, func(t *testing.T) {
			p := newPlan(t, 1, "controller", "broker", "broker", "broker")
			nodes := p.start(1, 2, 3, 4)
			c, done := nodes[2].client()
			two := "2"
			_, err := kadm.NewClient(c).CreateTopic(testwait.Context(t), 1, 3, map[string]*string{"min.insync.replicas": &two}, "t")
			noError(t, err)
			done()
			allInSync := func() bool {
				topic := nodes[1].Image().Topics.ByName("t")
				return topic != nil && len(topic.Partition(0).ISR) == 3
			}
			nodes[2].produce("t", 0, 100)
			backup := t.TempDir()
			if taken == "stopped" {
				nodes[2].stop()
			}
			copyOver(t, p.dirs[2], backup)
			if taken == "stopped" {
				nodes[2] = p.start(2)[2]
			}
			testwait.Until(t, "all replicas are in sync", allInSync)
			nodes[2].produce("t", 100, 900)
			for _, id := range []int{4, 3, 2} {
				nodes[id].stop()
			}
			copyOver(t, backup, p.dirs[2])
			restored := p.start(2)[2]
			if mark := restored.broker.replicas.Dirs()[0].CleanShutdown(); mark.Clean {
				t.Errorf("the directory counts as cleanly shut down: %+v", mark)
			}
			p.start(3, 4)
			testwait.Until(t, "all replicas are in sync again", allInSync)
			restored.consume("t", 1000)
		})
	}
}

func TestABackupCopiedOverAVoterMakesItRecover(t *testing.T) {
	t.Parallel()
	needSeals(t)
	p := newPlan(t, 3, "controller", "controller", "controller")
	nodes := p.start(1, 2, 3)
	backup := t.TempDir()
	copyOver(t, p.dirs[3], backup)
	before := nodes[3].quorum.Status().Epoch
	testwait.Until(t, "a later epoch", func() bool {
		// A voter that has started late must have recovered before the leader may go.
		for _, n := range nodes {
			if n.quorum.Status().Recovering {
				return false
			}
		}
		for _, n := range nodes {
			n.quorum.Resign(before)
		}
		return nodes[3].quorum.Status().LogEndEpoch > before
	})
	for _, n := range nodes {
		noError(t, n.Kill())
	}
	copyOver(t, backup, p.dirs[3])
	restored := p.launch(3)
	t.Cleanup(func() { _ = restored.Kill() })
	if !restored.quorum.Status().Recovering {
		t.Fatal("the voter may vote although it has forgotten records")
	}
	p.start(1, 2)
	testwait.Until(t, "it votes again", func() bool {
		s := restored.quorum.Status()
		return s.IsVoter && !s.Recovering
	})
}

func TestABackupCopiedOverASingleNodeStopsIt(t *testing.T) {
	t.Parallel()
	needSeals(t)
	for name, end := range map[string]func(*fixture){"stopped": (*fixture).stop, "killed": func(f *fixture) { noError(t, f.Kill()) }} {
		dir := t.TempDir()
		backup := t.TempDir()
		n := start(t, dir)
		n.create("a", 1, nil)
		n.produce("a", 0, 10)
		n.stop()
		copyOver(t, dir, backup)
		n = start(t, dir)
		n.create("b", 1, nil)
		end(n)
		copyOver(t, backup, dir)
		for range 2 {
			o, _ := options(t, dir)
			if text := refusedStart(t, o); !strings.Contains(text, "empty the directory and restore") {
				t.Errorf("%s: %s", name, text)
			}
		}
		noError(t, os.RemoveAll(dir))
		copyOver(t, backup, dir)
		start(t, dir).consume("a", 10)
	}
}

func TestADirectoryIDThatDiffersInOneBitStopsTheNode(t *testing.T) {
	needSeals(t)
	dir := t.TempDir()
	meta := logdir.Meta{Version: 1, ClusterID: "c", NodeID: 1, DirectoryID: kafka.UUID{4, 2}}
	noError(t, logdir.WriteMeta(ownFS(), dir, meta, time.Now()))
	path := filepath.Join(dir, logdir.MetaFile)
	text, err := os.ReadFile(path)
	noError(t, err)
	edited := strings.Replace(string(text), "directory.id=B", "directory.id=C", 1)
	noError(t, os.WriteFile(path, []byte(edited), 0o644))
	o, _ := options(t, dir, "node.id=1")
	if refusal := refusedStart(t, o); !strings.Contains(refusal, "sed -i") || !strings.Contains(refusal, meta.DirectoryID.String()) {
		t.Error(refusal)
	}
	if now, err := os.ReadFile(path); err != nil || string(now) != edited {
		t.Errorf("the file has %q, %v", now, err)
	}
}

// The volume of metadata.log.dir is not mounted, or the path is wrong, and the node formats it.
func TestASingleNodeDoesNotDisownItsPartitionsForAnEmptyMetadataLog(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	metadata := "metadata.log.dir=" + t.TempDir()
	n := start(t, data, metadata)
	n.create("a", 1, nil)
	n.produce("a", 0, 10)
	n.stop()
	wrong := "metadata.log.dir=" + t.TempDir()
	for range 2 {
		o, _ := options(t, data, wrong)
		if text := refusedStart(t, o); !strings.Contains(text, filepath.Join(data, "a-0")) {
			t.Error(text)
		}
	}
	start(t, data, metadata).consume("a", 10)
}

func TestAControllerDoesNotStartWithItsDirectoriesSwapped(t *testing.T) {
	t.Parallel()
	first := t.TempDir()
	second := t.TempDir()
	n := start(t, first+","+second)
	n.create("a", 2, nil)
	n.produce("a", 0, 10)
	n.stop()
	o, _ := options(t, second+","+first)
	if text := refusedStart(t, o); !strings.Contains(text, "metadata.log.dir="+first) {
		t.Error(text)
	}
	start(t, second+","+first, "metadata.log.dir="+first).consume("a", 10)
}

func TestASingleNodeDoesNotStartWithoutASegmentOfItsMetadataLog(t *testing.T) {
	dir := t.TempDir()
	n := start(t, dir, "metadata.log.segment.ms=1")
	segments := func() []string {
		paths, err := filepath.Glob(filepath.Join(dir, "__cluster_metadata-0", "*.log"))
		noError(t, err)
		return paths
	}
	testwait.Until(t, "four segments", func() bool { return len(segments()) >= 4 })
	n.stop()
	noError(t, os.Remove(segments()[len(segments())-2]))
	o, _ := options(t, dir)
	if text := refusedStart(t, o); !strings.Contains(text, "are missing") {
		t.Error(text)
	}
}

func TestANodeRestartsWithoutAFreeByte(t *testing.T) {
	t.Parallel()
	disk := vfs.NewMem(time.Now)
	dir := t.TempDir()
	run := func() *fixture {
		o, log := options(t, dir)
		o.NewFS = func() vfs.FS { return disk }
		n := launch(t, o, log)
		n.awaitServing()
		return n
	}
	n := run()
	n.create("a", 1, nil)
	n.produce("a", 0, 10)
	n.stop()
	disk.SetCapacity(disk.Used())
	n = run()
	n.consume("a", 10)
	noError(t, n.Kill())
	disk.SetCapacity(disk.Used())
	n = run()
	disk.SetCapacity(0)
	n.consume("a", 10)
}
