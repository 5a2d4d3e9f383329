package sim

import (
	"cmp"
	"path/filepath"
	"slices"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"
)

// conflictCheckDelay is how long the simulated operator lets a cluster recover by itself before looking
// for partitions whose logs conflict.
const conflictCheckDelay = 5 * time.Second

// awaitWithOperator is await with an operator who ends the waits of partitions whose logs conflict.
// The time starts again after each of them.
func (w *world) awaitWithOperator(failure string, missing func() string) {
	for {
		since := w.elapsed
		waiting := -1
		w.await(failure, func() string {
			what := missing()
			if what != "" && w.elapsed-since >= conflictCheckDelay {
				waiting = slices.IndexFunc(w.allPartitions(), w.waitsForOperator)
			}
			if waiting >= 0 {
				return ""
			}
			return what
		})
		if waiting < 0 {
			return
		}
		w.setAsideDivergedReplica(waiting)
		w.await("the nodes do not recover", w.missingNode)
	}
}

// waitsForOperator reports whether the recovering leader of a partition names a conflict. No run
// brings in records of another history, so no other replica may name one.
func (w *world) waitsForOperator(number int) bool {
	p := w.metadata.partition(number)
	waits := false
	for _, id := range p.Replicas {
		recovering := id == p.Leader && p.RecoveryState == kafka.Recovering
		if !recovering && slices.Contains(p.ISR, id) {
			continue
		}
		conflict := w.nodes[id-1].process.conflict(number)
		switch {
		case conflict == "":
		case !recovering || w.UncleanElections:
			w.fail(WaitsAreJustified, "%s: broker %d waits for an operator: %s", w.records.partitions[number].name, id, conflict)
		case len(w.divergedReplicas(number)) == 0:
			w.fail(WaitsAreJustified, "%s: no two logs diverge, but broker %d waits for an operator: %s", w.records.partitions[number].name, id, conflict)
		default:
			waits = true
		}
	}
	return waits
}

// conflict returns what "topics why" says about a conflict of the process's replica, or "".
func (p *process) conflict(number int) string {
	if r, _ := p.view(number); r == nil {
		return ""
	}
	for _, partition := range p.broker.replicas.Why(topicName) {
		for _, reason := range partition.Reasons {
			if int(partition.Partition) == number && reason.Rule == "conflict" {
				return reason.Text
			}
		}
	}
	return ""
}

// divergedReplicas returns the brokers whose log is neither a prefix nor a continuation of some other.
func (w *world) divergedReplicas(number int) (diverged []*node) {
	h := w.records.partitions[number]
	replicas := w.metadata.partition(number).Replicas
	for _, id := range replicas {
		own := &w.nodes[id-1].replicas[number]
		diverges := func(other kafka.BrokerID) bool {
			m := &w.nodes[other-1].replicas[number]
			return !h.isPrefix(own, m) && !h.isPrefix(m, own)
		}
		if slices.ContainsFunc(replicas, diverges) {
			diverged = append(diverged, w.nodes[id-1])
		}
	}
	return diverged
}

// isPrefix reports whether log b is or continues log a. By log matching, the last batch decides.
func (h *history) isPrefix(a, b *mirror) bool {
	last := h.lastBatch(a)
	if last.next <= b.start {
		return last == entry{} || h.committed.contains(last) // only committed batches are deleted
	}
	return b.holds(last)
}

// lastBatch returns the last batch that a log has or has deleted as old. It is zero if there is none.
func (h *history) lastBatch(m *mirror) entry {
	if len(m.entries) > 0 {
		return m.entries[len(m.entries)-1]
	}
	if i := h.committed.search(m.start); i > 0 {
		return h.committed[i-1]
	}
	return entry{}
}

// setAsideDivergedReplica follows the manual. Where an operator reads the logs, the checker knows the
// truth: it gives up a diverged replica that lacks committed records, or else the one that ends in the
// earliest epoch.
func (w *world) setAsideDivergedReplica(number int) {
	h := w.records.partitions[number]
	isComplete := func(n *node) bool {
		return len(h.committed) == 0 || n.replicas[number].holds(h.committed[len(h.committed)-1])
	}
	candidates := w.divergedReplicas(number)
	if incomplete := slices.DeleteFunc(slices.Clone(candidates), isComplete); len(incomplete) > 0 {
		candidates = incomplete
	}
	n := slices.MinFunc(candidates, func(a, b *node) int {
		return cmp.Compare(h.lastBatch(&a.replicas[number]).epoch, h.lastBatch(&b.replicas[number]).epoch)
	})
	w.note("wait for an operator", h.name, n.id)
	w.stopCleanly(n)
	n.setAside(number)
	w.note("start", n.id)
	n.start()
}

// stopCleanly runs the cluster until a node has stopped. The caller starts it again.
func (w *world) stopCleanly(n *node) {
	p := n.process
	w.note("stop begins", n.id)
	p.onDeath = func() { w.note("clean stop", n.id) }
	w.after(0, p, p.beginStop)
	w.await("a node does not stop", func() string {
		if n.process != nil {
			return n.host + " runs"
		}
		return ""
	})
}

// setAside makes a stray of a stopped broker's replica, as "storage set-aside" does.
func (n *node) setAside(number int) {
	w := n.w
	id, err := kafka.RandomUUID(w.entropy)
	w.must(err)
	stray := logdir.Mark(kafka.TopicPartition{Topic: topicName, Partition: int32(number)}, logdir.Stray, id)
	w.must(logdir.SetAside(n.disk, dataDir, filepath.Base(partitionDir(number)), stray))
	m := &n.replicas[number]
	m.doubtful = true
	m.restoredTears = nil
	m.restoredStart = 0
}
