package replica

import (
	"io/fs"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logdir"
)

// replicate makes broker 2 an in-sync follower of a-0.
func (n *node) replicate() {
	b := metarec.NewRegisterBrokerRecord()
	b.BrokerID = 2
	b.BrokerEpoch = 20
	b.Fenced = false
	r := metarec.NewPartitionChangeRecord()
	r.PartitionID = 0
	r.TopicID = topicID("a")
	r.Replicas = []kafka.BrokerID{self, 2}
	r.Isr = []kafka.BrokerID{self, 2}
	r.Directories = append(n.img.Topics.Partition(r.TopicID, 0).Directories()[:1:1], kafka.DirectoryUnassigned)
	n.replay(b, r)
}

func TestCleanShutdownIsClaimedOnlyForWholeReplicas(t *testing.T) {
	cut := func(bytes int) func(*node, *vfs.Mem) error {
		return func(_ *node, disk *vfs.Mem) error {
			path := "/data/a-0/00000000000000000000.log"
			data, err := vfs.ReadFile(disk, path)
			if err != nil {
				return err
			}
			return vfs.WriteFile(disk, path, data[:len(data)-bytes])
		}
	}
	remove := func(_ *node, disk *vfs.Mem) error { return vfs.RemoveAll(disk, "/data/a-0") }
	for _, tc := range []struct {
		name   string
		change func(*node, *vfs.Mem) error
		clean  bool
	}{
		{"untouched", func(*node, *vfs.Mem) error { return nil }, true},
		{"directory removed", remove, false},
		{"directory removed, out of the ISR", func(n *node, disk *vfs.Mem) error { n.reassign("a", self, 2); return remove(n, disk) }, false},
		{"last batch removed", cut(len(batch(2, nil))), false},
		{"torn", cut(5), false},
		{"assigned while down", func(n *node, _ *vfs.Mem) error { n.create("b", 1); n.reassign("b", self, 2); return nil }, true},
		{"in sync without ever having existed", func(n *node, _ *vfs.Mem) error { n.create("b", 1); return nil }, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				disk := vfs.NewMem(nil)
				n := moveNode(t, disk, 3)
				n.replicate()
				n.close()
				n = n.again()
				if err := tc.change(n, disk); err != nil {
					t.Fatal(err)
				}
				if err := n.open(); err != nil {
					t.Fatal(err)
				}
				defer n.close()
				if got := n.m.PreviousEpoch(); got != kafka.NoBrokerEpoch {
					t.Errorf("epoch %d before the replicas are known", got)
				}
				n.m.Apply(image.Diff(image.Empty(), n.img))
				clean := n.m.PreviousEpoch() == 5
				warned := strings.Contains(n.settledLog(), "may have lost records")
				if clean != tc.clean || warned == tc.clean {
					t.Errorf("clean: %v, warned: %v\n%s", clean, warned, n.logs)
				}
			})
		})
	}
}

// A replica that is reassigned here is created although a directory is offline. When that
// directory returns with an older copy that has other records, the operator decides.
func TestReassignedReplicaIsCreatedBesideAnOfflineDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := moveNode(t, vfs.NewMem(nil), 3)
		n.m.Dirs()[0].fail("test", kafka.TopicPartition{}, syscall.EIO)
		n.reassign("a", 2)
		n.reassign("a", self, 2)
		n.equal("layout", n.layout(), "/data2/a-0")
		n.equal("assignments", n.confirmDirectories(), "a-0 1")
		n.close()
		n.again().refusedStart("two log directories")
		n = n.again().start()
		defer n.close()
		n.equal("after the repair", n.layout()+" | "+n.folders("/data2"), "/data/a-0 | a-0.*-stray")
		if n.fatal != nil {
			t.Error(n.fatal)
		}
	})
}

func TestStartWithAnOfflineDirectoryCreatesOnlyNewReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem(nil)
		n := moveNode(t, disk, 3)
		n.close()
		n = n.again()
		n.create("b", 1)
		n.reassign("b", self, 2)
		n.create("c", 1) // in sync, and the controller never learned where
		disk.Inject(func(op vfs.Op) vfs.Fault {
			if op.Kind == vfs.OpReadDir && op.Path == "/data" {
				return vfs.Fault{Err: syscall.EIO}
			}
			return vfs.Fault{}
		})
		n.start()
		defer n.close()
		n.equal("layout", n.layout(), "/data2/b-0")
	})
}

func TestCutMetadataLogIsNotFatalForAReassignedReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := moveNode(t, vfs.NewMem(nil), 3)
		n.close()
		n = n.again()
		n.reassign("a", 2)
		n.metadataCuts = "at offset 9"
		if err := n.open(); err != nil {
			t.Fatal(err)
		}
		defer n.close()
		n.m.Apply(image.Diff(image.Empty(), n.img))
		n.equal("folders", n.folders("/data"), "a-0.*-stray")
		if n.fatal != nil {
			t.Error(n.fatal)
		}
	})
}

func TestFullDiskGivesUpLeadershipOnlyToASuccessor(t *testing.T) {
	const lost = "a-0 2" // the last byte of kafka.DirectoryLost
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem(nil)
		n := moveNode(t, disk, 1)
		defer n.close()
		assignments := func() string {
			synctest.Wait()
			n.mu.Lock()
			defer n.mu.Unlock()
			got := strings.Join(n.assigned, ", ")
			n.assigned = nil
			return got
		}
		refused := func() {
			n.equal("produce", n.produce(1, put{topic: "a", partition: 0, records: batch(1, nil)}).code(0).String(), "KAFKA_STORAGE_ERROR")
		}
		disk.SetCapacity(disk.Used())
		refused()
		n.equal("alone", assignments(), "")

		n.replicate()
		refused()
		refused()
		n.equal("with a follower", assignments(), lost)
		n.assignDirectory("a", 0, kafka.DirectoryLost)
		n.lead("a", 0, 2)
		fetches := func() bool {
			p := n.m.Partition("a", 0)
			p.mu.Lock()
			f := p.following
			p.mu.Unlock()
			at, err := f.Position()
			return err == nil && !at.Withdrawn
		}
		time.Sleep(20 * time.Second)
		n.equal("still full", assignments(), "")
		if fetches() {
			t.Error("the replica fetches, and would rejoin the ISR")
		}
		disk.Inject(func(op vfs.Op) vfs.Fault {
			if op.Kind == vfs.OpWrite {
				return vfs.Fault{Err: syscall.EDQUOT}
			}
			return vfs.Fault{}
		})
		disk.SetCapacity(0)
		time.Sleep(5 * time.Second)
		n.equal("over its quota", assignments(), "")
		disk.Inject(nil)
		time.Sleep(2 * time.Second)
		n.equal("with space", assignments(), "a-0 0")
		if !fetches() {
			t.Error("the replica does not fetch again")
		}
		n.lead("a", 0, self)
		n.assignDirectory("a", 0, n.dirIDs["/data"])

		disk.SetCapacity(disk.Used())
		refused()
		n.equal("full again", assignments(), lost)
		n.assignDirectory("a", 0, kafka.DirectoryLost)
		n.lead("a", 0, kafka.NoBroker)
		n.equal("without any leader", assignments(), "a-0 0")
		n.assignDirectory("a", 0, n.dirIDs["/data"])
		n.equal("for the election", assignments(), "a-0 0")
		disk.SetCapacity(0)
	})
}

func TestReadErrorOfAResponseFailsItsDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := moveNode(t, vfs.NewMem(nil), 1)
		defer n.close()
		n.m.ReadFailed(&fs.PathError{Op: "sendfile", Path: "/data2/b-0/00000000000000000000.log", Err: syscall.EIO})
		if dirs := n.m.Dirs(); !dirs[0].Online() || dirs[1].Online() || len(n.failed) != 1 {
			t.Errorf("online: %v and %v; reported: %v", dirs[0].Online(), dirs[1].Online(), n.failed)
		}
	})
}

// No checkpoint may vouch for offsets that a truncation or a new replica writes again.
func TestCheckpointsAreLoweredBeforeOffsetsAreReused(t *testing.T) {
	for _, tc := range []struct {
		name   string
		full   bool
		change func(*node) error
		limit  kafka.Offset
	}{
		{name: "truncation", change: truncateTo4, limit: 4},
		{name: "truncation on a full disk", full: true, change: truncateTo4, limit: 4},
		{name: "topic created again", change: func(n *node) error { n.remove("a"); n.create("a", 1); return nil }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				disk := vfs.NewMem(nil)
				n := moveNode(t, disk, 10, "flush.messages=1")
				defer n.close()
				p := n.m.Partition("a", 0)
				d := n.m.Dirs()[0]
				cleaning := d.Truncations(p.stored())
				if err := d.SetCleaned(p.stored(), 16, cleaning); err != nil {
					t.Fatal(err)
				}
				time.Sleep(61 * time.Second)
				n.equal("checkpoint", n.read("/data/"+string(logdir.RecoveryPoints)), "0\n1\na 0 20\n")
				disk.Inject(func(op vfs.Op) vfs.Fault {
					if tc.full && op.Kind == vfs.OpWrite && strings.Contains(op.Path, "offset-checkpoint") {
						return vfs.Fault{Err: syscall.ENOSPC}
					}
					return vfs.Fault{}
				})
				if err := tc.change(n); err != nil {
					t.Fatal(err)
				}
				if err := d.SetCleaned(p.stored(), 18, cleaning); err != nil { // a cleaning from before ends now
					t.Fatal(err)
				}
				for _, c := range logdir.Checkpoints() {
					if offsets, err := logdir.ReadCheckpoint(disk.Crash(), "/data", c); err != nil || offsets[partitionA] > tc.limit {
						t.Errorf("%s has %d, %v", c, offsets[partitionA], err)
					}
				}
				disk.Inject(nil)
			})
		})
	}
}

func truncateTo4(n *node) error {
	n.lead("a", 0, 2)
	p := n.m.Partition("a", 0)
	return p.truncate(p.following, 4, (*commitlog.Log).TruncateKeeping)
}
