package node

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"

	"github.com/twmb/franz-go/pkg/kadm"
)

func setDirectoryID(t *testing.T, dir string, id kafka.UUID) {
	t.Helper()
	meta, err := logdir.ReadMeta(ownFS(), dir)
	if err == nil {
		meta.DirectoryID = id
		err = logdir.WriteMeta(ownFS(), dir, meta, time.Now())
	}
	if err != nil {
		t.Fatal(err)
	}
}

// An operator may copy meta.properties to another disk and change the first letter of the id.
func TestSimilarDirectoryIDsAreDifferentDisks(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 1, "controller", "broker")
	nodes := p.start(1, 2)
	c, done := nodes[2].client()
	if _, err := kadm.NewClient(c).CreateTopic(testwait.Context(t), 1, 1, nil, "a"); err != nil {
		t.Fatal(err)
	}
	done()
	n := nodes[2]
	n.produce("a", 0, 1)
	similar := n.broker.replicas.Dirs()[0].ID()
	similar[0] ^= 4
	n.stop()
	setDirectoryID(t, p.dirs[2], similar)
	if ids := p.start(2)[2].Image().Cluster.Broker(2).Directories; !slices.Equal(ids, []kafka.UUID{similar}) {
		t.Errorf("the disk is %s, and the broker is registered with %v", similar, ids)
	}
}

// The broker goes on under the old id, so the replicas that it gets in that run are assigned to it.
func TestAVoterKeepsReplicasThatItGotWhileItRenewedItsDirectoryID(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 3, combined, combined, combined)
	nodes := p.start(1, 2, 3)
	n := nodes[3]
	loseVotes := func() {
		old, _ := n.quorum.Status().Voters.ByID(3)
		n.stop()
		if err := os.Remove(filepath.Join(p.dirs[3], "__cluster_metadata-0", "quorum-state")); err != nil {
			t.Fatal(err)
		}
		n = p.start(3)[3]
		testwait.Until(t, "the node is a voter under a new id", func() bool {
			s := n.quorum.Status()
			return s.IsVoter && !s.ChangingVoters && !s.Voters.Contains(old.ReplicaKey)
		})
	}
	loseVotes()
	first := n.broker.replicas.Dirs()[0].ID()
	c, done := n.client()
	if _, err := kadm.NewClient(c).CreateTopic(testwait.Context(t), 1, 3, nil, "a"); err != nil {
		t.Fatal(err)
	}
	done()
	testwait.Until(t, "the replica is assigned to the first id", func() bool {
		topic := n.Image().Topics.ByName("a")
		if topic == nil {
			return false
		}
		id, _ := topic.Partition(0).Directory(3)
		return id == first
	})
	loseVotes()
	if b := n.Image().Cluster.Broker(3); !b.HasDirectory(first) {
		t.Errorf("the replica was in %s, and the broker is registered with %v", first, b.Directories)
	}
}
