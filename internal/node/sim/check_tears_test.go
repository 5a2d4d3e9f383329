package sim

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/vfs"
)

// violationOf returns the violation that ends f, or nil.
func violationOf(f func()) (v *Violation) {
	defer func() {
		if r := recover(); r != nil {
			v = r.(*Violation)
		}
	}()
	f()
	return nil
}

// stoppedBroker returns a broker that has stopped cleanly after two seconds without faults.
func stoppedBroker(t *testing.T) *node {
	w := newWorld(Scenario{Seed: 1, Brokers: 3, Voters: 1, Partitions: 1, ReplicationFactor: 3, MinISR: 2, FetchBytes: 1 << 20, SnapshotBytes: 1 << 20, LostDisks: true}, nil)
	t.Cleanup(w.endCoroutines)
	w.formCluster()
	w.startProducers()
	w.runFor(2 * time.Second)
	n := w.nodes[0]
	n.process.onDeath = func() {}
	w.after(0, n.process, n.process.beginStop)
	w.runFor(2 * stopTimeout)
	return n
}

var firstSegment = filepath.Join(partitionDir(0), "00000000000000000000.log")

// restoreWithTear puts back a copy of the broker's partition in whose first batch a byte is wrong.
func restoreWithTear(n *node) {
	files := n.readFiles(dataDir)
	files[slices.IndexFunc(files, func(f savedFile) bool { return f.path == firstSegment })].content[checksumFrom] ^= 0xff
	n.replacePartitionDir(0, backup{files: files})
}

func TestAReplicaWithATearIsNoCompleteCopyUntilItIsRepaired(t *testing.T) {
	n := stoppedBroker(t)
	w := n.w
	restoreWithTear(n)
	n.start()
	w.runFor(time.Second)
	w.nodes[1].replicas[0].doubtful = true
	for _, p := range w.producers {
		p.stopped = true
	}
	w.runFor(500 * time.Millisecond)
	committed := w.records.partitions[0].committed
	if m := &n.replicas[0]; !m.isDamaged() || !m.holds(committed[len(committed)-1]) || !w.nodes[2].mayHaveLastCopy(0) {
		t.Errorf("before the scrub: damage %v, end %d of %d", m.damage, m.entries.end(), committed.end())
	}
	w.await("no repair", w.missingReplica)
	if w.counts["segment repaired"] != 1 || w.nodes[2].mayHaveLastCopy(0) {
		t.Errorf("after the scrub: %v", w.counts)
	}
}

func TestDamageThatTheRestoredCopyLacksIsAViolation(t *testing.T) {
	for name, position := range map[string]func(n *node) int{
		"other bytes in the tear": func(*node) int { return checksumFrom + 1 },
		"another batch":           func(n *node) int { return n.replicas[0].entries[0].size + checksumFrom },
	} {
		t.Run(name, func(t *testing.T) {
			n := stoppedBroker(t)
			restoreWithTear(n)
			raw, err := vfs.ReadFile(n.disk, firstSegment)
			n.w.must(err)
			raw[position(n)] ^= 0xff
			n.w.must(vfs.WriteFile(n.disk, firstSegment, raw))
			n.start()
			v := violationOf(func() { n.w.runFor(time.Second) })
			if v == nil || v.Invariant != LogMatching || !strings.Contains(v.Detail, "the restored copy explains only") {
				t.Errorf("got %v", v)
			}
		})
	}
}
