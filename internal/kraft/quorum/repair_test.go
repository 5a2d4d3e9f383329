package quorum

import (
	"bytes"
	"flag"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"
)

var flipSeeds = flag.Int("seeds", 30, "runs of the tests that flip a random bit")

// twoEpochs commits records in two epochs and over several segments.
func twoEpochs(c *cluster, each int) *member {
	leader := c.awaitLeader(5 * time.Second)
	leader.commit(each, c.members...)
	leader.crash()
	leader.start()
	leader = c.awaitLeader(10 * time.Second)
	leader.commit(each, c.members...)
	return leader
}

func TestASoleVoterChangesNothingAfterAnyFlippedBit(t *testing.T) {
	c := newCluster(t, 1, 1)
	m := twoEpochs(c, 2)
	o := m.q.opts
	m.crash()
	o.FS = m.disk
	path := m.files(".log")[0]
	for bit := 0; bit < 8*len(m.read(path)); bit += 7 {
		m.flip(path, bit)
		before := m.read(path)
		if _, err := Open(o); err == nil || !strings.Contains(err.Error(), "nothing was changed") || !bytes.Equal(before, m.read(path)) {
			t.Fatalf("bit %d of byte %d: %v", bit%8, bit/8, err)
		}
		m.flip(path, bit)
	}
}

func TestASoleVoterStartsFromTheOtherCopyOfDamagedRecords(t *testing.T) {
	for seed := range uint64(*flipSeeds) {
		c := newCluster(t, seed, 1, func(c *cluster) { c.tweak = func(o *Options) { o.MaxRetentionBytes = -1 } })
		m := twoEpochs(c, 14)
		m.snapshot()
		logs := m.files(".log")
		snapshots := m.files(".checkpoint")
		path := append(logs, snapshots...)[c.random.IntN(len(logs)+len(snapshots))]
		bit := c.random.IntN(8 * len(m.read(path)))
		m.commit(int(seed % 2))
		m.crash()
		m.flip(path, bit)
		m.start()
		c.awaitLeader(time.Second).commit(1)
		if !slices.Equal(m.f.all, c.values) {
			t.Fatalf("seed %d, bit %d of %s: %d of %d records", seed, bit, path, len(m.f.all), len(c.values))
		}
	}
}

// scrub does what a node does until nothing is left to repair.
func (m *member) scrub() {
	for range 10 {
		if err := m.q.Scrub(func(int) error { return nil }); err != nil {
			m.c.t.Fatal(err)
		}
		m.c.run(20 * time.Millisecond)
		if m.q.Status().DamagedFiles > 0 {
			m.snapshot()
			m.c.run(20 * time.Millisecond)
		}
		select {
		case <-m.q.ScrubWanted():
		default:
			return
		}
	}
	m.c.t.Fatalf("the repair does not end\n%s", m.c)
}

func (m *member) repairs() int { return strings.Count(m.log.String(), "repaired a damaged file") }

func TestAFlippedBitInAnyFileIsRepaired(t *testing.T) {
	if testing.Short() {
		t.Skip("slow under the race detector")
	}
	suffixes := []string{".log", ".log", ".checkpoint", ".index", ".timeindex", ".snapshot", "leader-epoch-checkpoint", electionFileName, "partition.metadata"}
	for seed := range uint64(*flipSeeds * 2) {
		c := newCluster(t, seed, 3, func(c *cluster) {
			c.static = seed%2 == 0
			c.tweak = func(o *Options) {
				o.SegmentBytes = 5000
				o.MaxRetentionBytes = -1
			}
		})
		c.addObserver(brokerOnly)
		leader := twoEpochs(c, 20)
		m := c.members[c.random.IntN(4)]
		m.snapshot()
		leader.commit(20, c.members...)
		m.scrub()
		if m.repairs() > 0 {
			t.Fatalf("seed %d: intact files were repaired\n%s", seed, m.log.String())
		}
		if err := m.q.log.Checkpoint(); err != nil { // writes the indexes and the epochs
			t.Fatal(err)
		}
		paths := m.files(suffixes[int(seed)%len(suffixes)])
		path := paths[c.random.IntN(len(paths))]
		bit := c.random.Int()
		restart := c.random.IntN(2) == 0
		// Without a seal, only memory shows a changed digit of quorum-state.
		restart = restart && !strings.HasSuffix(path, electionFileName)
		if restart {
			m.crash()
		}
		if info, err := m.disk.Stat(path); err != nil || info.Size == 0 {
			continue // it was not durable
		}
		m.flip(path, bit)
		damaged := m.read(path)
		if restart {
			m.start()
			c.awaitLeader(10*time.Second).commit(1, c.members...)
		}
		m.scrub()
		if (slices.Contains(m.files(""), path) && bytes.Equal(m.read(path), damaged)) || (m.repairs() == 0 && !restart) {
			t.Fatalf("seed %d: bit %d of %s is not repaired\n%s", seed, bit%(8*len(damaged)), path, m.log.String())
		}
		m.crash()
		m.start()
		c.awaitLeader(10*time.Second).commit(1, c.members...)
		c.awaitRecovered(m)
	}
}

func TestALeaderNeverSendsDamagedRecords(t *testing.T) {
	for seed := range uint64(*flipSeeds) {
		c := newCluster(t, seed, 3)
		leader := twoEpochs(c, 3)
		// The fields at the start of a batch have no checksum, so the receiver cannot check them.
		at, err := leader.q.log.ReadVerified(0, 1)
		if err != nil {
			t.Fatal(err)
		}
		leader.flip(leader.files(".log")[0], 8*len(at)+c.random.IntN(8*21))
		observer := c.addObserver(brokerOnly)
		c.await("a request for a scrub", time.Second, func() bool { return len(leader.q.ScrubWanted()) > 0 })
		if end := observer.q.Status().LogEnd; end > kafka.Offset(3) {
			t.Fatalf("seed %d: the observer has got records up to offset %d", seed, end)
		}
		leader.scrub()
		c.awaitRecovered(observer)
		observer.scrub()
		if observer.repairs() > 0 {
			t.Fatalf("seed %d: the damage has spread\n%s", seed, observer.log.String())
		}
	}
}
