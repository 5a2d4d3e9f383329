package quorum

import (
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/metalog"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// readStored returns the position and the records of a stopped node.
func (m *member) readStored() (metalog.Stored, []string, error) {
	f := newFollower()
	s, err := metalog.ReadStored(metalog.ReadOptions{FS: m.disk, Dir: testDir, Snapshot: f.LoadSnapshot, Batches: f.Committed})
	return s, f.all, err
}

// recoverAlone makes a stopped node the only voter, and returns the path of the copy.
func (m *member) recoverAlone() (string, error) {
	s, values, err := m.readStored()
	if err != nil {
		return "", err
	}
	id, err := s.RecoveredSnapshot()
	if err != nil {
		return "", err
	}
	var frames [][]byte
	for _, v := range values {
		frames = append(frames, []byte(v))
	}
	return metalog.Rewrite(metalog.RewriteOptions{
		FS: m.disk, Dir: testDir, ID: id, KRaftVersion: 1, Voters: raft.VoterSet{NewVoter(m.id, m.directory, endpoint(m.port)[0])},
		Content: func(write func([][]byte) error) error { return write(frames) },
		Now:     m.c.Now, Random: rand.Reader,
	})
}

// stopAndRecover stops all nodes, and recovers and starts the quorum from one.
func (c *cluster) stopAndRecover(survivor *member) {
	c.t.Helper()
	for _, m := range c.others() {
		m.crash()
	}
	if _, err := survivor.recoverAlone(); err != nil {
		c.t.Fatal(err)
	}
	c.values = nil
	survivor.start()
	c.await("recovered leader", time.Second, survivor.leads)
}

func readDirectory(t testing.TB, fsys vfs.FS, dir string) string {
	t.Helper()
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for _, e := range entries {
		content, err := vfs.ReadFile(fsys, filepath.Join(dir, e.Name))
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&all, "%s %x\n", e.Name, content)
	}
	return all.String()
}

func TestNodesThatAreAheadOfTheSurvivorTakeTheRecoveredLog(t *testing.T) {
	c := newCluster(t, 1, 3)
	broker := c.addObserver(brokerOnly)
	leader := c.awaitLeader(time.Second)
	survivor := c.others(leader, broker)[0]
	leader.commit(3, c.members...)
	survivor.crash()
	leader.commit(30, c.others()...)
	broker.snapshot()
	c.stopAndRecover(survivor)
	for _, m := range c.members {
		if m != survivor {
			m.awaitRefusal("recovered from a log that lacks")
			if err := m.disk.Rename(filepath.Join(testDir, folderName), filepath.Join(testDir, "moved")); err != nil {
				t.Fatal(err)
			}
			m.start()
		}
	}
	survivor.commit(1, c.members...)
	for _, m := range c.members {
		if s := m.q.Status(); len(m.f.all) != 4 || s.IsVoter != (m == survivor) {
			t.Errorf("node %d has %d records: %+v", m.id, len(m.f.all), s)
		}
	}
	survivor.mustChange(raft.AddVoter, leader, kafka.ErrNone)
}

func TestAnOldMajorityIsFollowedByNoNodeOfTheRecoveredQuorum(t *testing.T) {
	for _, configure := range [][]func(*cluster){nil, {staticVoters}} {
		c := newCluster(t, 1, 3, configure...)
		broker := c.addObserver(brokerOnly)
		c.awaitLeader(time.Second).commit(3, c.members...)
		survivor := c.members[0]
		old := c.members[1:3]
		c.stopAndRecover(survivor)
		broker.start()
		survivor.commit(2, broker)

		// The old voters elect each other where only the broker can hear them.
		c.isolate(survivor)
		old[0].start()
		old[1].start()
		c.awaitLeader(10*time.Second, survivor)
		broker.restart()
		followsOld := func() bool { return broker.q.Status().LeaderID > survivor.id }
		if c.runUntil(20*time.Second, followsOld) {
			t.Fatalf("the broker follows an old voter\n%s", c)
		}

		// When they reach the survivor they stop, and follow it after a start.
		for _, m := range old {
			m.mayFail = true
			m.q.opts.Fatal = func(error) {}
		}
		c.drop = nil
		c.await("stop of the old voters", time.Minute, func() bool { return old[0].q == nil && old[1].q == nil })
		for _, m := range old {
			if !strings.Contains(m.log.String(), "start the node again") {
				t.Errorf("node %d does not say why it stopped:\n%s", m.id, &m.log)
			}
			m.restart()
		}
		survivor.commit(1, c.members...)
		if s := survivor.q.Status(); len(s.Voters) != 1 || len(survivor.f.all) != 6 {
			t.Errorf("%d records: %+v", len(survivor.f.all), s)
		}
	}
}

func TestOldVotersThatLearnTheRecoveredEpochDoNotElectEachOther(t *testing.T) {
	c := newCluster(t, 1, 3)
	c.awaitLeader(time.Second).commit(3, c.members...)
	survivor := c.members[0]
	old := c.members[1:]
	c.stopAndRecover(survivor)
	epoch := survivor.q.Status().Epoch
	for _, m := range old {
		m.start()
		c.await("the recovered epoch", time.Second, func() bool { return m.q.Status().Epoch == epoch })
		m.crash()
	}
	c.isolate(survivor)
	for _, m := range old {
		m.start()
	}
	c.run(30 * time.Second)
	for _, m := range old {
		if s := m.q.Status(); s.Epoch != epoch || s.Role != raft.Unattached || !strings.Contains(m.log.String(), "recovered without this node") {
			t.Fatalf("node %d: %+v\n%s", m.id, s, c)
		}
	}

	// A voter of Apache Kafka would campaign. It gets no vote.
	vote := raft.Request{Kind: raft.Vote, From: raft.Voter{ReplicaKey: old[1].key()}, To: old[0].key(), Epoch: epoch + 1, Position: raft.Position{Offset: 1000, Epoch: 1}}
	if r := decodeResponse(old[0].ask(encodeRequest(vote, "test")), "CONTROLLER"); r.Granted || r.Epoch != epoch {
		t.Errorf("%+v", r)
	}
	old[0].crash()
	if _, err := old[0].recoverAlone(); err == nil || !strings.Contains(err.Error(), "recovered from another node") {
		t.Errorf("a second recovery from an old log: %v", err)
	}
}

// Two old voters of Apache Kafka can elect each other in an epoch after the recovered one.
func TestALeaderWithAnOldLogTruncatesNothingOfTheRecoveredOne(t *testing.T) {
	c := newCluster(t, 1, 3)
	broker := c.addObserver(brokerOnly)
	c.awaitLeader(time.Second).commit(3, c.members...)
	survivor := c.members[0]
	old := c.members[1]
	c.stopAndRecover(survivor)
	broker.start()
	survivor.commit(2, broker)
	before := broker.q.Status()
	survivor.crash()
	broker.restart()
	old.start()
	c.tamper = func(to kafka.BrokerID, resp kmsg.Response) {
		if fetch, ok := resp.(*kmsg.FetchResponse); ok && to == broker.id {
			r := raft.ErrorResponse(kafka.ErrNone)
			r.Epoch = before.Epoch + 1
			r.LeaderID = old.id
			r.LeaderEndpoints = endpoint(old.port)
			r.Diverging = raft.Position{Offset: 6, Epoch: 1}
			encodeFetchResponse(fetch, r, "CONTROLLER")
		}
	}
	c.run(5 * time.Second)
	if s := broker.q.Status(); s.LogEnd != before.LogEnd || !strings.Contains(broker.log.String(), "refused to truncate") {
		t.Errorf("the log ended at %d: %+v\n%s", before.LogEnd, s, &broker.log)
	}
}

func TestARecoverySurvivesACrashAtEveryStep(t *testing.T) {
	if testing.Short() {
		t.Skip("slow under the race detector")
	}
	c := newCluster(t, 1, 3)
	leader := c.awaitLeader(time.Second)
	m := c.members[0]
	leader.commit(20, c.members...)
	m.snapshot()
	leader.commit(30, c.members...)
	for _, each := range c.members {
		each.crash()
	}
	logDir := filepath.Join(testDir, folderName)
	original := m.disk
	files := readDirectory(t, original, logDir)
	old, values, err := m.readStored()
	if err != nil || len(values) != 50 || readDirectory(t, original, logDir) != files {
		t.Fatalf("reading: %d records, %v", len(values), err)
	}
	// startsAlone starts a copy of the disk, and reports whether the node is the only voter.
	startsAlone := func(disk *vfs.Mem) bool {
		m.disk = disk.Crash()
		m.start()
		c.run(10 * time.Millisecond)
		s := m.q.Status()
		alone := m.leads()
		if (alone && !slices.Equal(m.f.all, values)) || (!alone && (s.LogEnd != old.End.Offset || len(s.Voters) != 3 || s.Epoch != old.Epoch)) {
			t.Fatalf("neither the old nor the new state, %d records: %+v\n%s", len(m.f.all), s, c)
		}
		m.crash()
		m.disk = disk
		return alone
	}
	outcomes := map[bool]int{}
	for step := 0; ; step++ {
		m.disk = original.Crash()
		left := step
		m.disk.Inject(func(op vfs.Op) vfs.Fault {
			if op.Kind != vfs.OpRead && op.Kind != vfs.OpOpen {
				left--
			}
			if left < 0 {
				return vfs.Fault{Err: syscall.EIO}
			}
			return vfs.Fault{}
		})
		_, err := m.recoverAlone()
		if err != nil && !errors.Is(err, syscall.EIO) {
			t.Fatalf("step %d: %v", step, err)
		}
		m.disk.Inject(nil)
		stopped := m.disk
		for _, disk := range []*vfs.Mem{stopped.Crash(), stopped.CrashTorn(uint64(step)), stopped.CrashTorn(uint64(step) + 1000)} {
			alone := startsAlone(disk)
			outcomes[alone]++
			if (alone && !hasCopy(t, disk, files)) || (err == nil && !alone) {
				t.Fatalf("step %d: recovered %t, %v, and the old log is not copied", step, alone, err)
			}
			if _, err := m.recoverAlone(); err != nil || !startsAlone(disk) {
				t.Fatalf("step %d: the second attempt: %v", step, err)
			}
		}
		if err == nil {
			break
		}
	}
	if outcomes[false] == 0 || outcomes[true] <= 3 {
		t.Errorf("outcomes %v", outcomes)
	}
}

// hasCopy reports whether a stray directory has exactly these files.
func hasCopy(t *testing.T, disk vfs.FS, files string) bool {
	entries, err := disk.ReadDir(testDir)
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(entries, func(e vfs.Entry) bool {
		return strings.HasSuffix(e.Name, "-stray") && readDirectory(t, disk, filepath.Join(testDir, e.Name)) == files
	})
}

func TestADamagedLogIsNotRecoveredFrom(t *testing.T) {
	c := newCluster(t, 1, 3)
	c.awaitLeader(time.Second).commit(60, c.members...)
	m := c.members[0]
	m.crash()
	segments := m.files(".log")
	if len(segments) < 3 {
		t.Fatalf("segments %v", segments)
	}
	path := func(i int) string { return segments[i] }
	edit := func(i int, change func([]byte) []byte) error {
		content, err := vfs.ReadFile(m.disk, path(i))
		return errors.Join(err, vfs.WriteFile(m.disk, path(i), change(content)))
	}
	shorten := func(b []byte) []byte { return b[:len(b)-5] }
	original := m.disk
	for name, damage := range map[string]func() error{
		"first segment removed":  func() error { return m.disk.Remove(path(0)) },
		"middle segment removed": func() error { return m.disk.Remove(path(1)) },
		"middle segment short":   func() error { return edit(1, shorten) },
		"flipped bit":            func() error { return edit(1, func(b []byte) []byte { b[70] ^= 1; return b }) },
	} {
		m.disk = original.Crash()
		if err := damage(); err != nil {
			t.Fatal(err)
		}
		if _, err := m.recoverAlone(); err == nil || !strings.Contains(err.Error(), "Use another node") {
			t.Errorf("%s: %v", name, err)
		}
	}
	m.disk = original.Crash()
	if err := edit(len(segments)-1, shorten); err != nil {
		t.Fatal(err)
	}
	if _, values, err := m.readStored(); err != nil || len(values) != 59 {
		t.Errorf("a torn last write: %d records, %v", len(values), err)
	}
}
