package sim

import (
	"slices"
	"strings"
	"testing"

	"barnabas/internal/protocol/kafka"
)

// batches returns a log that has one record in each of the epochs.
func batches(epochs ...kafka.LeaderEpoch) (log entries) {
	for i, epoch := range epochs {
		log = append(log, entry{base: kafka.Offset(i), next: kafka.Offset(i + 1), epoch: epoch})
	}
	return log
}

func TestALogIsAPrefixOfThoseThatContinueIt(t *testing.T) {
	h := &history{committed: batches(0, 0, 2, 2)}
	whole := &mirror{entries: h.committed}
	trimmed := &mirror{entries: h.committed[3:], start: 3}
	for name, c := range map[string]struct {
		a, b *mirror
		want bool
	}{
		"empty":                          {&mirror{}, whole, true},
		"shorter":                        {&mirror{entries: batches(0, 0, 2)}, whole, true},
		"longer":                         {whole, &mirror{entries: batches(0, 0, 2)}, false},
		"diverged":                       {&mirror{entries: batches(0, 0, 1)}, whole, false},
		"ends below the other's start":   {&mirror{entries: batches(0, 0)}, trimmed, true},
		"diverges below that start":      {&mirror{entries: batches(0, 1)}, trimmed, false},
		"all deleted":                    {&mirror{start: 3}, whole, true},
		"all deleted, the other differs": {&mirror{start: 3}, &mirror{entries: batches(0, 0, 1, 1)}, false},
	} {
		if got := h.isPrefix(c.a, c.b); got != c.want {
			t.Errorf("%s: isPrefix is %v", name, got)
		}
	}
}

// healthyWorld returns a cluster that has served its producers, and the violation that do causes in it.
func healthyWorld(do func(w *world)) (w *world, v *Violation) {
	w = newWorld(Scenario{Seed: 1, Brokers: 3, Voters: 1, Partitions: 1, ReplicationFactor: 3, MinISR: 2, FetchBytes: 1 << 20, SnapshotBytes: 1 << 20}, nil)
	defer w.endCoroutines()
	defer func() {
		if r := recover(); r != nil {
			v = r.(*Violation)
		}
	}()
	w.formCluster()
	w.startProducers()
	w.runFor(conflictCheckDelay)
	do(w)
	return w, nil
}

func TestAReportOfALossThatDidNotHappenIsAViolation(t *testing.T) {
	_, v := healthyWorld(func(w *world) {
		w.nodes[0].process.log.Error("committed records are lost", "partition", "records-0")
		w.runFor(conflictCheckDelay)
	})
	if v == nil || v.Invariant != LossesAreReal {
		t.Errorf("the violation is %v", v)
	}
}

func TestAReplicaThatIsSetAsideIsKeptAndFetchedAgain(t *testing.T) {
	w, v := healthyWorld(func(w *world) {
		w.stopCleanly(w.nodes[0])
		w.nodes[0].setAside(0)
		w.nodes[0].start()
		w.awaitRecovery()
	})
	if v != nil {
		t.Fatal(v)
	}
	isStraySegment := func(f savedFile) bool {
		return strings.Contains(f.path, "-stray/") && strings.HasSuffix(f.path, ".log")
	}
	if w.counts["replica reopened with less"] != 1 || !slices.ContainsFunc(w.nodes[0].readFiles(dataDir), isStraySegment) {
		t.Errorf("the replica was not set aside: %v", w.counts)
	}
}
