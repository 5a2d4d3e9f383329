package quorum

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestColdStartAndFailoverAreFast(t *testing.T) {
	if testing.Short() {
		t.Skip("slow under the race detector")
	}
	for seed := range uint64(60) {
		c := newCluster(t, seed, 3+2*int(seed%2), func(c *cluster) { c.static = seed%4 < 2 })
		observer := c.addObserver(brokerOnly)
		old := c.awaitLeader(300 * time.Millisecond)
		old.commit(2, c.others(old)...)
		if err := old.write(1); err != nil {
			t.Fatal(err)
		}
		c.run(time.Duration(seed) * 20 * time.Microsecond) // some voters have the last record
		old.crash()
		leader := c.awaitLeader(150 * time.Millisecond)
		c.await("news for the observer", 50*time.Millisecond, func() bool {
			id, _, address := observer.q.Leader()
			return id == leader.id && address == endpoint(leader.port)[0].Address()
		})
		old.start()
		leader.commit(1, c.others(leader)...)
	}
}

func TestASoleVoterSendsNothingAndHasNoTimer(t *testing.T) {
	c := newCluster(t, 1, 1)
	m := c.awaitLeader(0)
	m.commit(3)
	c.run(time.Minute)
	if len(c.sent) > 0 || !m.next.IsZero() || len(m.f.changes) != 1 {
		t.Errorf("requests %v, timer %v, leader changes %v", c.sent, m.next, m.f.changes)
	}
}

func TestACommitReachesAllWithoutWaitingForAFetchToExpire(t *testing.T) {
	c := newCluster(t, 1, 5)
	c.addObserver(brokerOnly)
	leader := c.awaitLeader(time.Second)
	c.run(time.Second)
	start := c.now
	fetches := c.sent[kmsg.Fetch]
	leader.commit(1, c.others(leader)...)
	if took := c.now.Sub(start); took > 10*time.Millisecond {
		t.Errorf("the commit took %s to reach all nodes", took)
	}
	c.run(10 * time.Second)
	if n := c.sent[kmsg.Fetch] - fetches; n > 5*23 {
		t.Errorf("five idle nodes sent %d fetches in 10 s", n)
	}
}

func TestALeaderIsAnnouncedOnlyAfterItsFirstCommit(t *testing.T) {
	c := newCluster(t, 1, 3)
	var elected *member
	c.await("election", time.Second, func() bool {
		at := slices.IndexFunc(c.members, func(m *member) bool { return m.q.Status().Role == raft.Leader })
		if at >= 0 {
			elected = c.members[at]
		}
		return at >= 0
	})
	c.isolate(elected)
	c.run(500 * time.Millisecond)
	if err := elected.write(1); elected.leads() || !errors.Is(err, ErrNotLeader) {
		t.Errorf("without a commit: changes %v, append: %v", elected.f.changes, err)
	}
}

func TestAnIsolatedLeaderResignsAndLosesWhatWasNotCommitted(t *testing.T) {
	c := newCluster(t, 1, 3)
	old := c.awaitLeader(time.Second)
	old.commit(3, c.others(old)...)
	c.isolate(old)
	if err := old.write(40); err != nil { // more than one segment
		t.Fatal(err)
	}
	lost := string(configFrame(t, c.appended))
	c.await("resignation", 3100*time.Millisecond, func() bool { return !old.leads() })
	leader := c.awaitLeader(time.Second, old)
	leader.commit(2)
	epoch := leader.q.Status().Epoch
	c.run(20 * time.Second)
	c.drop = nil
	leader.commit(1, c.others(leader)...)
	if slices.Contains(c.values, lost) || !strings.Contains(old.log.String(), "truncating") {
		t.Errorf("the uncommitted records were not truncated\n%s", c)
	}
	if s := old.q.Status(); s.Epoch != epoch || s.LogEnd != leader.q.Status().LogEnd {
		t.Errorf("the returning node disturbed epoch %d or has another log: %+v", epoch, s)
	}
	old.crash()
	old.start()
	leader.commit(1, old)
}

func TestAFalseRefusalDoesNotDeposeALiveLeader(t *testing.T) {
	c := newCluster(t, 1, 3)
	leader := c.awaitLeader(time.Second)
	leader.commit(1, c.others(leader)...)
	epoch := leader.q.Status().Epoch
	victim := c.others(leader)[0]
	victim.q.transport = refusing{member: victim, address: endpoint(leader.port)[0].Address()}
	c.run(10 * time.Second)
	if c.sent[kmsg.Vote] > 1000 || !leader.leads() || leader.q.Status().Epoch != epoch || victim.q.Status().Epoch != epoch {
		t.Errorf("%d vote requests\n%s", c.sent[kmsg.Vote], c)
	}
	victim.q.transport = victim
	leader.commit(1, victim)
}

// refusing is a firewall that rejects connections to one address.
type refusing struct {
	*member
	address string
}

func (r refusing) Send(address string, req kmsg.Request, timeout time.Duration, done func(kmsg.Response, error)) {
	if address == r.address {
		address = "nowhere"
	}
	r.member.Send(address, req, timeout, done)
}

func TestShutdownHandsOverAtOnce(t *testing.T) {
	for voters := 2; voters <= 5; voters++ {
		c := newCluster(t, 1, voters)
		old := c.awaitLeader(time.Second)
		old.commit(1, c.others(old)...)
		if err := old.write(1); err != nil {
			t.Fatal(err)
		}
		done := old.q.BeginShutdown()
		c.await("hand-over", 20*time.Millisecond, func() bool { return isClosed(done) })
		if len(old.f.all) != 2 {
			t.Errorf("%d voters: the last record was not committed before the hand-over", voters)
		}
		c.awaitLeader(20*time.Millisecond, old).commit(1)
	}
}

func TestShutdownOfAllDoesNotWaitForASuccessor(t *testing.T) {
	c := newCluster(t, 1, 3)
	leader := c.awaitLeader(time.Second)
	c.others(leader)[0].crash()
	c.others(leader)[0].q.BeginShutdown()
	done := leader.q.BeginShutdown()
	c.await("shutdown", 20*time.Millisecond, func() bool { return isClosed(done) })
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func TestALeaderWithAFullDiskResigns(t *testing.T) {
	c := newCluster(t, 1, 3)
	old := c.awaitLeader(time.Second)
	old.commit(1, c.others(old)...)
	old.disk.Inject(func(op vfs.Op) vfs.Fault {
		if op.Kind == vfs.OpWrite && strings.HasSuffix(op.Path, ".log") {
			return vfs.Fault{Err: syscall.ENOSPC}
		}
		return vfs.Fault{}
	})
	if err := old.write(1); err != nil {
		t.Fatal(err)
	}
	leader := c.awaitLeader(100*time.Millisecond, old)
	leader.commit(1)
	c.run(5 * time.Second)
	old.disk.Inject(nil)
	leader.commit(1, old)
}

func TestALeaderThatCannotReadItsLogIsReplaced(t *testing.T) {
	c := newCluster(t, 1, 3)
	old := c.awaitLeader(time.Second)
	old.commit(1, c.others(old)...)
	old.disk.Inject(func(op vfs.Op) vfs.Fault {
		if op.Kind == vfs.OpRead {
			return vfs.Fault{Err: syscall.EMFILE}
		}
		return vfs.Fault{}
	})
	if err := old.write(1); err != nil {
		t.Fatal(err)
	}
	c.await("resignation", 5*time.Second, func() bool { return old.q.Status().Role != raft.Leader })
	old.disk.Inject(nil)
	c.awaitLeader(time.Second, old).commit(1, old)
}

// behind returns a cluster whose leader has cut its log beyond what a running, isolated
// follower has.
func behind(t *testing.T) (c *cluster, leader, lagging *member) {
	c = newCluster(t, 1, 3)
	leader = c.awaitLeader(time.Second)
	leader.commit(2, c.others(leader)...)
	lagging = c.others(leader)[0]
	c.isolate(lagging)
	leader.commit(60)
	leader.snapshot()
	leader.commit(1)
	if leader.q.Status().LogStart <= lagging.q.Status().LogEnd {
		t.Fatalf("the follower is not behind the start of the log\n%s", c)
	}
	return c, leader, lagging
}

func TestANodeThatFallsBehindFetchesASnapshot(t *testing.T) {
	c, leader, lagging := behind(t)
	c.drop = nil
	observer := c.addObserver(brokerOnly)
	leader.commit(1, lagging, observer)
	for _, m := range []*member{lagging, observer} {
		if m.f.snapshot == nil || !slices.Equal(m.f.all, leader.f.all) || m.q.Status().Voters.String() != c.voters.String() {
			t.Errorf("node %d: snapshot %v, %d of %d records, %+v", m.id, m.f.snapshot, len(m.f.all), len(leader.f.all), m.q.Status())
		}
	}
	leader.crash()
	c.awaitLeader(time.Second).commit(1, lagging, observer)
}

func TestADamagedSnapshotChangesNothing(t *testing.T) {
	for name, damage := range map[string]func(*kmsg.FetchSnapshotResponseTopicPartition){
		"a flipped bit":    func(p *kmsg.FetchSnapshotResponseTopicPartition) { p.Bytes[len(p.Bytes)-1] ^= 1 },
		"no footer":        func(p *kmsg.FetchSnapshotResponseTopicPartition) { p.Size = 600 },
		"too large":        func(p *kmsg.FetchSnapshotResponseTopicPartition) { p.Size = 1 << 40 },
		"another position": func(p *kmsg.FetchSnapshotResponseTopicPartition) { p.Position++ },
		"another id":       func(p *kmsg.FetchSnapshotResponseTopicPartition) { p.SnapshotID.EndOffset++ },
	} {
		t.Run(name, func(t *testing.T) {
			c, leader, lagging := behind(t)
			files := func() string {
				entries, err := lagging.disk.ReadDir(lagging.q.log.Dir())
				return fmt.Sprint(entries, err, lagging.q.Status().LogEnd, len(lagging.f.all))
			}
			before := files()
			c.drop = nil
			c.tamper = func(_ kafka.BrokerID, resp kmsg.Response) {
				if r, ok := resp.(*kmsg.FetchSnapshotResponse); ok {
					damage(&r.Topics[0].Partitions[0])
				}
			}
			c.run(10 * time.Second)
			c.await("pause between two downloads", time.Second, func() bool { return !lagging.q.log.Downloading() })
			if after, lines := files(), strings.Count(lagging.log.String(), "a metadata snapshot"); after != before || lines != 1 {
				t.Errorf("%d log lines; before:\n%s\nafter:\n%s\n%s", lines, before, after, c)
			}
			c.tamper = nil
			leader.commit(1, lagging)
		})
	}
}

func TestAPowerCutWhileInstallingASnapshot(t *testing.T) {
	for cut := 1; ; cut++ {
		c, leader, lagging := behind(t)
		operations := 0
		lagging.q.opts.Fatal = func(error) {}
		lagging.disk.Inject(func(op vfs.Op) vfs.Fault {
			if op.Kind == vfs.OpRename || op.Kind == vfs.OpSyncDir || op.Kind == vfs.OpRemove || op.Kind == vfs.OpSync {
				operations++
			}
			if operations >= cut {
				return vfs.Fault{Err: syscall.EIO}
			}
			return vfs.Fault{}
		})
		c.drop = nil
		lagging.mayFail = true
		c.runUntil(5*time.Second, func() bool { return operations >= cut })
		if operations < cut {
			if cut < 5 || lagging.f.snapshot == nil {
				t.Fatalf("the snapshot was not installed in %d operations", operations)
			}
			return
		}
		lagging.disk = lagging.disk.CrashTorn(uint64(cut))
		lagging.mayFail = false
		lagging.start()
		leader.commit(1, lagging)
	}
}

func TestDamagedRecordsAreFetchedAgain(t *testing.T) {
	c := newCluster(t, 1, 3)
	leader := c.awaitLeader(time.Second)
	leader.commit(1, c.others(leader)...)
	victim := c.others(leader)[0]
	end := victim.q.Status().LogEnd
	c.tamper = func(to kafka.BrokerID, resp kmsg.Response) {
		if r, ok := resp.(*kmsg.FetchResponse); ok && to == victim.id && len(r.Topics[0].Partitions[0].RecordBatches) > 0 {
			r.Topics[0].Partitions[0].RecordBatches[70] ^= 1
		}
	}
	leader.commit(1)
	c.run(5 * time.Second)
	if lines := strings.Count(victim.log.String(), "invalid records"); lines != 1 || victim.q.Status().LogEnd != end {
		t.Errorf("%d log lines\n%s", lines, c)
	}
	c.tamper = nil
	leader.commit(1, victim)
}

// TestRandomFaults checks that committed records survive crashes, cuts, loss, snapshots
// and voter changes, and that the quorum works again when they end.
func TestRandomFaults(t *testing.T) {
	seeds := uint64(30)
	if testing.Short() {
		seeds = 8
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			c := newCluster(t, seed, 1+int(seed%5), func(c *cluster) { c.jitter = time.Duration(1+seed%3*20) * time.Millisecond })
			c.addObserver()
			c.addObserver(brokerOnly)
			for _, m := range c.members[len(c.voters) : len(c.members)-1] {
				c.voters = append(c.voters, raft.Voter{ReplicaKey: m.key(), Endpoints: endpoint(m.port)}) // a bootstrap server
			}
			for range 120 {
				c.injectFault()
				c.run(time.Duration(c.random.Int64N(int64(time.Millisecond) << c.random.IntN(12))))
			}
			c.drop = nil
			for _, m := range c.members {
				if m.q != nil {
					m.crash()
				}
				m.start()
			}
			c.run(10 * time.Second)
			leader := c.awaitLeader(0)
			leader.commit(1, c.others(leader)...)
		})
	}
}

func (c *cluster) injectFault() {
	m := c.members[c.random.IntN(len(c.members))]
	switch n := c.random.IntN(12); {
	case m.q == nil:
		m.start()
	case n == 0:
		m.crash()
	case n == 1:
		c.isolate(m)
	case n == 2:
		c.drop = func(from, _ kafka.BrokerID) bool { return from == m.id || c.random.IntN(20) == 0 }
	case n <= 4:
		c.drop = nil
	case n == 5:
		m.snapshot()
	case n == 6:
		m.q.Resign(m.q.Status().Epoch)
	}
	for _, leader := range c.members {
		if !leader.leads() {
			continue
		}
		if kind := raft.AddVoter + raft.Kind(c.random.IntN(8)); kind <= raft.RemoveVoter && !m.brokerOnly {
			r := raft.Request{Kind: kind, From: raft.Voter{ReplicaKey: m.key(), Endpoints: endpoint(m.port)}, Wait: time.Second}
			leader.handle(encodeRequest(r, "test"), func(kmsg.Response) {})
		}
		if err := leader.write(c.random.IntN(4)); err != nil {
			c.t.Fatal(err)
		}
	}
}
