package quorum

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/kafka"
)

// failOn lets one kind of operation fail on the files with a text in their paths.
func (m *member) failOn(kind vfs.OpKind, text string) {
	m.mayFail = true
	m.disk.Inject(func(op vfs.Op) vfs.Fault {
		if op.Kind == kind && strings.Contains(op.Path, text) {
			return vfs.Fault{Err: syscall.EIO}
		}
		return vfs.Fault{}
	})
}

func survivesFailures(c *cluster) {
	c.tweak = func(o *Options) { o.Fatal = func(error) {} }
}

func TestANodeThatCannotStoreItsVoteStops(t *testing.T) {
	c := newCluster(t, 1, 3, survivesFailures)
	leader := c.awaitLeader(5 * time.Second)
	leader.commit(1, c.members...)
	m := c.others(leader)[0]
	m.failOn(vfs.OpWrite, "quorum-state")
	leader.crash()
	c.run(10 * time.Second)
	if m.q != nil || len(c.leaders) != 1 {
		t.Errorf("leaders %v\n%s", c.leaders, c)
	}
}

func TestANodeThatCannotTruncateItsLogStops(t *testing.T) {
	c := newCluster(t, 1, 3, survivesFailures)
	old := c.awaitLeader(5 * time.Second)
	old.commit(1, c.members...)
	c.isolate(old)
	if err := old.write(2); err != nil {
		t.Fatal(err)
	}
	c.awaitLeader(10*time.Second, old).commit(1)
	old.failOn(vfs.OpReadDir, "")
	c.drop = nil
	c.await("failure", 10*time.Second, func() bool { return old.q == nil })
}

// A killed process leaves records in the page cache, and a fetch from the log's end acknowledges them.
func TestAVoterSyncsItsLogBeforeItFetches(t *testing.T) {
	c := newCluster(t, 1, 3, survivesFailures)
	leader := c.awaitLeader(5 * time.Second)
	leader.commit(1, c.members...)
	m := c.others(leader)[0]
	m.failOn(vfs.OpSync, ".log")
	leader.commit(1)
	c.await("failure", time.Second, func() bool { return m.q == nil })
	m.disk.Inject(nil)
	m.start()
	m.step()
	if all, synced := len(logBatches(t, m.disk)), len(logBatches(t, m.disk.Crash())); synced != all {
		t.Errorf("%d of %d batches are synced", synced, all)
	}
}

func TestRecordsAreDeliveredOnlyOnceAMajorityHasThem(t *testing.T) {
	c := newCluster(t, 1, 3)
	leader := c.awaitLeader(5 * time.Second)
	for range 20 {
		if err := leader.write(1); err != nil {
			t.Fatal(err)
		}
		c.run(300 * time.Microsecond) // less than a round trip; step compares with the high watermark
	}
	leader.commit(1, c.members...)
}

func TestAResignationForAnEarlierEpochIsIgnored(t *testing.T) {
	c := newCluster(t, 1, 3)
	leader := c.awaitLeader(5 * time.Second)
	before := slices.Clone(leader.f.changes)
	leader.q.Resign(leader.q.Status().Epoch - 1)
	c.run(time.Second)
	if !slices.Equal(leader.f.changes, before) {
		t.Errorf("%+v", leader.f.changes)
	}
}

// With a quorum-state and without the mark, the next start would take it for a voter that has lost nothing.
func TestAWipedVoterStoresThatItHasForgottenBeforeItStoresAnEpoch(t *testing.T) {
	c := newCluster(t, 1, 3, survivesFailures)
	leader := c.awaitLeader(5 * time.Second)
	leader.commit(1, c.members...)
	m := c.others(leader)[0]
	m.crash()
	losses["disk"](m)
	m.start()
	m.failOn(vfs.OpWrite, "recovery-state")
	c.await("failure", 10*time.Second, func() bool { return m.q == nil })
	if stored := m.files(electionFileName); len(stored) > 0 {
		t.Errorf("%s", m.read(stored[0]))
	}
}

func TestAVoterChangeThatAFullDiskRefusedIsNotInForce(t *testing.T) {
	c := newCluster(t, 1, 5)
	leader := c.awaitLeader(5 * time.Second)
	leader.commit(1, c.members...)
	others := c.others(leader)
	others[0].disk.Inject(func(op vfs.Op) vfs.Fault {
		if op.Kind == vfs.OpWrite && strings.HasSuffix(op.Path, ".log") {
			return vfs.Fault{Err: syscall.ENOSPC}
		}
		return vfs.Fault{}
	})
	code := leader.change(raft.RemoveVoter, others[1])
	c.run(time.Second)
	if voters := others[0].q.Status().Voters; code != kafka.ErrNone || len(voters) != 5 {
		t.Errorf("%v, voters %s", code, voters)
	}
}
