package node

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/node/metrics"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"

	"github.com/twmb/franz-go/pkg/kadm"
)

// flipByte inverts the lowest bit of a byte, counted from the end, and returns a function that
// reports whether the damage is gone.
func flipByte(t *testing.T, path string, fromEnd int64) (gone func() bool) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	at := int64(len(data)) - fromEnd
	data[at] ^= 1
	if err := os.Chmod(path, 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err == nil {
		_, err = f.WriteAt(data[at:at+1], at)
	}
	if err != nil || f.Close() != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return func() bool {
		now, _ := os.ReadFile(path)
		return !bytes.HasPrefix(now, data)
	}
}

func TestARunningNodeRepairsItsMetadataFromMemory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := start(t, dir)
	n.create("a", 1, nil)
	n.produce("a", 0, 10)
	n.stop()
	n = start(t, dir)
	repair := func(pattern string, fromEnd int64) {
		paths, _ := filepath.Glob(filepath.Join(dir, pattern))
		gone := flipByte(t, paths[0], fromEnd)
		n.scrubDirectories()
		if _, err := n.scrubQuorum(); err != nil {
			t.Fatal(err)
		}
		testwait.Until(t, pattern+" is repaired", func() bool { return gone() && n.quorum.Status().DamagedFiles == 0 })
	}
	repair("meta.properties", 2)
	repair("recovery-point-offset-checkpoint", 2)
	repair("__cluster_metadata-0/quorum-state", 2)
	repair("__cluster_metadata-0/*.log", 500)
	repair("__cluster_metadata-0/*.checkpoint", 200)
	testwait.Until(t, "five repairs are counted", func() bool { return sum(n.scrape()[metrics.Table()[metrics.MetadataRepairs].Name]) == 5 })
	if lines := strings.Count(n.log.String(), "repaired a damaged file"); lines > 5 {
		t.Errorf("%d lines about repairs", lines)
	}
	n.stop()
	start(t, dir).consume("a", 10)
}

// All nodes are killed, and the leader of the partition comes back first, with an empty disk.
// No controller can tell it then that the cluster exists.
func TestAWipedLeaderLosesNoRecordsAndVotesUnderANewIdentity(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 3, combined, combined, combined)
	nodes := p.start(1, 2, 3)
	c, done := nodes[1].client()
	admin := kadm.NewClient(c)
	if _, err := admin.CreateTopic(testwait.Context(t), 3, 3, nil, "a"); err != nil {
		t.Fatal(err)
	}
	done()
	nodes[1].produce("a", 0, 30)
	old, _ := p.cluster.InitialControllers.ByID(3)
	for _, n := range nodes {
		n.mayFail = true
		_ = n.Kill()
	}
	p.dirs[3] = t.TempDir()
	for _, id := range []int{3, 1, 2} {
		n := p.launch(id, "broker.session.timeout.ms=1500", "broker.heartbeat.interval.ms=100")
		t.Cleanup(func() { _ = n.Kill() })
		nodes[id] = n
	}
	wiped := nodes[3]
	wiped.awaitServing()
	testwait.Until(t, "the wiped node is a voter and in sync again", func() bool {
		for _, partition := range wiped.Image().Topics.ByName("a").All() {
			if len(partition.ISR) < 3 {
				return false
			}
		}
		s := wiped.quorum.Status()
		return s.IsVoter && !s.Voters.Contains(old.ReplicaKey)
	})
	wiped.consume("a", 30)
	if meta, err := logdir.ReadMeta(ownFS(), p.dirs[3]); err != nil || meta.DirectoryID == old.Directory {
		t.Errorf("meta.properties has %+v, %v", meta, err)
	}
}

// A registration that has a new directory id in place of an old one would make the controller
// give up the replicas. The second loss comes while they are still assigned to the first id.
func TestAVoterThatRenewsItsDirectoryIDKeepsItsReplicas(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 3, combined, combined, combined)
	nodes := p.start(1, 2, 3)
	c, done := nodes[1].client()
	if _, err := kadm.NewClient(c).CreateTopic(testwait.Context(t), 1, 3, nil, "a"); err != nil {
		t.Fatal(err)
	}
	done()
	n := nodes[3]
	assigned := func() kafka.UUID {
		id, _ := n.Image().Topics.ByName("a").Partition(0).Directory(3)
		return id
	}
	nodes[1].produce("a", 0, 10)
	testwait.Until(t, "the node knows the topic", func() bool { return n.Image().Topics.ByName("a") != nil })
	// With static voters in its configuration, a node without a metadata log looks like a new voter.
	var static []string
	for id := 1; id <= 3; id++ {
		static = append(static, fmt.Sprintf("%d@%s", id, p.controllers[id]))
	}
	for _, lost := range []string{"quorum-state", "quorum-state", ""} {
		old, _ := n.quorum.Status().Voters.ByID(3)
		before := assigned()
		n.stop()
		if err := os.RemoveAll(filepath.Join(p.dirs[3], "__cluster_metadata-0", lost)); err != nil {
			t.Fatal(err)
		}
		started := p.launch(3, "controller.quorum.voters="+strings.Join(static, ","))
		t.Cleanup(func() { _ = started.Kill() })
		n = started
		n.awaitServing()
		testwait.Until(t, "the node is a voter under a new id", func() bool {
			s := n.quorum.Status()
			return s.IsVoter && !s.ChangingVoters && !s.Voters.Contains(old.ReplicaKey)
		})
		meta, err := logdir.ReadMeta(ownFS(), p.dirs[3])
		if b := n.Image().Cluster.Broker(3); err != nil || !b.HasDirectory(before) || !b.HasDirectory(meta.DirectoryID) {
			t.Errorf("without %q: the replica was in %s, the broker is registered with %v; meta.properties has %s, %v", lost, before, b.Directories, meta.DirectoryID, err)
		}
	}
	// The next start moves the replica to the new id, and the one after that drops the others.
	for range 2 {
		n.stop()
		n = p.start(3)[3]
		testwait.Until(t, "the replica is assigned to the new id", func() bool { return assigned() == n.broker.replicas.Dirs()[0].ID() })
	}
	if ids := n.Image().Cluster.Broker(3).Directories; len(ids) != 1 {
		t.Errorf("the broker is registered with %v", ids)
	}
	// A crash can come after meta.properties has the new id and before a registration has it.
	before := assigned()
	n.stop()
	if _, err := n.dirs.RenewID(); err != nil {
		t.Fatal(err)
	}
	if b := p.start(3)[3].Image().Cluster.Broker(3); len(b.Directories) != 2 || !b.HasDirectory(before) {
		t.Errorf("the replica was in %s, and the broker is registered with %v", before, b.Directories)
	}
}
