package quorum

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// stop closes the node's log, as a clean shutdown does.
func (m *member) stop() {
	if err := m.q.Close(); err != nil {
		m.c.t.Fatal(err)
	}
	m.crash()
}

// names lists all files of the metadata log, the empty ones too.
func (m *member) names() (names []string) {
	entries, err := m.disk.ReadDir(filepath.Join(testDir, folderName))
	if err != nil {
		m.c.t.Fatal(err)
	}
	for _, e := range entries {
		names = append(names, e.Name)
	}
	return names
}

func (m *member) contents() map[string]string {
	all := map[string]string{}
	for _, name := range m.names() {
		all[name] = string(m.read(filepath.Join(testDir, folderName, name)))
	}
	return all
}

// removeNamed durably removes the files whose names match.
func (m *member) removeNamed(match func(name string) bool) {
	dir := filepath.Join(testDir, folderName)
	for _, name := range m.names() {
		if !match(name) {
			continue
		}
		if err := errors.Join(m.disk.Remove(filepath.Join(dir, name)), m.disk.SyncDir(dir)); err != nil {
			m.c.t.Fatal(err)
		}
	}
}

// segment returns the name of a segment that has records. A negative index counts from the end.
func (m *member) segment(i int) string {
	logs := m.files(".log")
	return filepath.Base(logs[(i+len(logs))%len(logs)])
}

func (m *member) removeSegment(i int) {
	prefix := strings.TrimSuffix(m.segment(i), "log")
	m.removeNamed(func(name string) bool { return strings.HasPrefix(name, prefix) })
}

// cutSegment takes the last batch off a segment, but for keep bytes.
func (m *member) cutSegment(i, keep int) {
	batches, err := splitBatches(m.read(filepath.Join(testDir, folderName, m.segment(i))))
	if err != nil {
		m.c.t.Fatal(err)
	}
	shorten(m.c.t.(*testing.T), m.disk, m.segment(i), int64(batches[len(batches)-1].Size()-keep))
}

// fourSegments commits records to four segments on each node. The third begins with a new epoch.
func fourSegments(c *cluster) (leader *member) {
	c.tweak = func(o *Options) {
		o.MaxRetentionBytes = -1
		o.SegmentAge = time.Minute
		o.Clustered = func() bool { return len(c.voters) > 1 }
	}
	for segment := range 4 {
		if segment%2 == 0 {
			for _, m := range c.members {
				m.crash()
			}
		}
		if segment > 0 {
			c.now = c.now.Add(time.Duration(1-segment%2) * 2 * time.Minute)
			c.run(time.Duration(segment%2) * 2 * time.Minute)
		}
		for _, m := range c.members {
			if m.q == nil {
				m.start()
			}
		}
		leader = c.awaitLeader(20 * time.Second)
		leader.commit(3, c.members...)
	}
	for _, m := range c.members {
		if logs := m.files(".log"); len(logs) != 4 {
			c.t.Fatalf("node %d has the segments %v", m.id, logs)
		}
	}
	return leader
}

// missingRecords stop a node and take committed records from it.
var missingRecords = map[string]func(*member){
	"first segment":              func(m *member) { m.crash(); m.removeSegment(0) },
	"segment before a new epoch": func(m *member) { m.crash(); m.removeSegment(1) },
	"segment within an epoch":    func(m *member) { m.crash(); m.removeSegment(2) },
	"last segment":               func(m *member) { m.stop(); m.removeSegment(-1) },
	"batch before a new epoch":   func(m *member) { m.crash(); m.cutSegment(1, 0) },
	"batch within an epoch":      func(m *member) { m.crash(); m.cutSegment(2, 0) },
	"half a batch before a roll": func(m *member) { m.crash(); m.cutSegment(2, 70) },
	"last batch":                 func(m *member) { m.stop(); m.cutSegment(-1, 0) },
	"half of the last batch":     func(m *member) { m.stop(); m.cutSegment(-1, 70) },
	"last .log file after a kill": func(m *member) {
		m.crash()
		last := m.segment(-1)
		m.removeNamed(func(name string) bool { return name == last })
	},
	"segment before an empty one": func(m *member) {
		if err := m.q.log.Roll(); err != nil {
			m.c.t.Fatal(err)
		}
		m.stop()
		m.removeSegment(-1)
	},
	"snapshot before an empty log": func(m *member) {
		m.snapshot()
		if err := errors.Join(m.q.log.Roll(), m.q.log.DropBelow(m.q.log.LogEnd())); err != nil {
			m.c.t.Fatal(err)
		}
		m.stop()
		m.removeNamed(func(name string) bool { return strings.HasSuffix(name, ".checkpoint") })
	},
	"segment with the end of a snapshot": func(m *member) {
		m.snapshot()
		m.crash()
		m.removeSegment(-1)
	},
}

// followAdvice gives up records in the way that a refused start describes. It reports whether
// the error names one.
func (m *member) followAdvice(refusal string) bool {
	t := m.c.t.(*testing.T)
	if strings.Contains(refusal, "remove the *.log files and "+electionFileName) {
		m.removeNamed(func(name string) bool { return strings.HasSuffix(name, ".log") || name == electionFileName })
		return true
	}
	if cut := regexp.MustCompile(`truncate (\d+\.log) to (\d+) bytes`).FindStringSubmatch(refusal); cut != nil {
		size, _ := strconv.Atoi(cut[2])
		shorten(t, m.disk, cut[1], int64(len(m.contents()[cut[1]])-size))
	}
	if orphan := regexp.MustCompile(`remove (\d{20}\.)\*`).FindStringSubmatch(refusal); orphan != nil {
		m.removeNamed(func(name string) bool { return strings.HasPrefix(name, orphan[1]) })
	}
	above := regexp.MustCompile(`begin with an offset above (\d+)`).FindStringSubmatch(refusal)
	if above == nil {
		return false
	}
	m.removeNamed(func(name string) bool { return name[0] == '0' && name[:20] > fmt.Sprintf("%020s", above[1]) })
	return true
}

func TestASoleVoterDoesNotStartWithMissingRecords(t *testing.T) {
	for name, lose := range missingRecords {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 1, 1)
			m := fourSegments(c)
			lose(m)
			before := m.contents()
			_, err := m.openOnce(m.disk)
			if err == nil || !strings.Contains(err.Error(), "nothing was changed") {
				t.Fatalf("the start: %v", err)
			}
			if !maps.Equal(m.contents(), before) {
				t.Error("the refused start has changed a file")
			}
			if !m.followAdvice(err.Error()) {
				if !strings.Contains(err.Error(), "the earlier records are lost") {
					t.Errorf("no way to give up the records: %v", err)
				}
				return
			}
			m.start()
			c.awaitLeader(5 * time.Second) // each step checks that the records are a prefix of the earlier ones
		})
	}
}

// The last commit is on the leader and on one follower, which then loses records.
func TestAVoterWithMissingRecordsElectsNoShorterLog(t *testing.T) {
	for name, lose := range missingRecords {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 1, 3)
			leader := fourSegments(c)
			damaged := c.others(leader)[0]
			behind := c.others(leader)[1]
			behind.crash()
			leader.commit(1, damaged)
			leader.crash()
			lose(damaged)
			behind.start()
			for range 2 {
				damaged.start()
				if c.runUntil(10*time.Second, func() bool { return behind.leads() || damaged.leads() }) {
					t.Fatalf("a leader was elected without the last commit\n%s", c)
				}
				damaged.crash()
			}
			damaged.start()
			leader.start()
			c.awaitLeader(10*time.Second).commit(1, c.members...)
			c.awaitRecovered(damaged)
			damaged.crash()
			damaged.start()
			if damaged.q.Status().Recovering || len(c.values) != 14 {
				t.Errorf("%d records\n%s", len(c.values), c)
			}
		})
	}
}

func TestAnObserverFetchesMissingRecordsAgain(t *testing.T) {
	for name, lose := range missingRecords {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 1, 1)
			observer := c.addObserver(brokerOnly)
			leader := fourSegments(c)
			lose(observer)
			observer.start()
			leader.commit(1, observer)
			c.awaitRecovered(observer)
		})
	}
}

func TestAFollowerDoesNotCopyAHoleWithinAnEpoch(t *testing.T) {
	c := newCluster(t, 1, 1)
	leader := c.awaitLeader(5 * time.Second)
	leader.commit(3)
	c.tamper = func(_ kafka.BrokerID, resp kmsg.Response) {
		fetch, ok := resp.(*kmsg.FetchResponse)
		if !ok || len(fetch.Topics) == 0 {
			return
		}
		p := &fetch.Topics[0].Partitions[0]
		batches, err := splitBatches(p.RecordBatches)
		if err == nil && len(batches) == 4 {
			p.RecordBatches = slices.Concat[record.Batch](batches[0], batches[2], batches[3])
		}
	}
	observer := c.addObserver(brokerOnly)
	c.await("the rejection", 5*time.Second, func() bool { return strings.Contains(observer.log.String(), "rejected invalid records") })
	c.tamper = nil
	c.awaitRecovered(observer)
}

// A write that spans a roll must not leave a hole, which would look like a removed segment.
func TestAPowerCutDuringARollIsNoLoss(t *testing.T) {
	if testing.Short() {
		t.Skip("slow under the race detector")
	}
	for at, done := 0, false; !done; at++ {
		c := newCluster(t, 1, 1)
		m := c.awaitLeader(5 * time.Second)
		if err := m.write(50); err != nil {
			t.Fatal(err)
		}
		left := at
		m.disk.Inject(func(vfs.Op) vfs.Fault {
			left--
			if left < 0 {
				return vfs.Fault{Err: errors.New("power cut")}
			}
			return vfs.Fault{}
		})
		done = m.q.writePending() == nil
		for seed := range uint64(10) {
			if _, err := m.openOnce(m.disk.CrashTorn(seed)); err != nil {
				t.Fatalf("cut before operation %d, seed %d: %v", at, seed, err)
			}
		}
	}
}

// A truncation shortens the log below the producer snapshots of rolls and of a stop.
func TestAnInterruptedTruncationIsNoLoss(t *testing.T) {
	if testing.Short() {
		t.Skip("slow under the race detector")
	}
	for at, done := 0, false; !done; at++ {
		c := newCluster(t, 1, 3)
		m := c.awaitLeader(5 * time.Second)
		m.commit(1, c.members...)
		end := m.q.log.LogEnd()
		c.isolate(m)
		if err := m.write(50); err != nil {
			t.Fatal(err)
		}
		c.run(time.Millisecond)
		if err := vfs.WriteFile(m.disk, filepath.Join(m.q.log.Dir(), fmt.Sprintf("%020d.snapshot", end+1)), nil); err != nil {
			t.Fatal(err)
		}
		left := at
		m.disk.Inject(func(vfs.Op) vfs.Fault {
			left--
			if left < 0 {
				return vfs.Fault{Err: errors.New("interrupted")}
			}
			return vfs.Fault{}
		})
		done = m.q.log.Truncate(end, m.id) == nil
		m.disk.Inject(nil)
		for _, disk := range []*vfs.Mem{m.disk.Crash(), m.disk.CrashTorn(1), m.disk} {
			m.disk = disk
			m.start()
			if m.q.Status().Recovering {
				t.Fatalf("interrupted before operation %d\n%s", at, m.log.String())
			}
		}
	}
}
