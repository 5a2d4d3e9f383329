package sim

import (
	"fmt"
	"slices"
	"time"

	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// convergenceTimeout is how long a cluster without faults may take to reach an expected state before the
// run fails.
const convergenceTimeout = 30 * time.Second

// await runs the cluster until missing returns "".
func (w *world) await(failure string, missing func() string) {
	w.awaitInvariant(Liveness, failure, missing)
}

// awaitInvariant is await for a state that another invariant promises.
func (w *world) awaitInvariant(promise Invariant, failure string, missing func() string) {
	for end := w.elapsed + convergenceTimeout; ; {
		w.runFor(100 * time.Millisecond)
		what := missing()
		if what == "" {
			return
		}
		if w.elapsed >= end {
			w.fail(promise, "%s within %s: %s", failure, convergenceTimeout, what)
		}
	}
}

// awaitRecovery checks that, once faults have stopped, every producer is served again and all
// replicas end up equal.
func (w *world) awaitRecovery() {
	w.await("the nodes do not recover", w.missingNode)
	for _, p := range w.producers {
		p.acknowledged = 0
	}
	w.awaitWithOperator("the producers are not served", func() string {
		w.confirmLostDisks()
		for _, p := range w.producers {
			if p.acknowledged < 2 {
				return fmt.Sprintf("producer %d of partition %d waits", p.id, p.partition)
			}
		}
		return ""
	})
	for _, p := range w.producers {
		p.stopped = true
	}
	for _, t := range w.transactors {
		t.stopped = true
	}
	w.awaitWithOperator("the replicas do not converge", w.missingReplica)
	// Read every log once more from its first byte, and allow no damage.
	for _, n := range w.nodes {
		n.metadataLog.owner = nil
		n.metadataLog.seen = nil
		for i := range n.replicas {
			n.replicas[i].owner = nil
			n.replicas[i].seen = nil
			n.replicas[i].restoredTears = nil
		}
		n.process.settle()
		for number := range n.replicas {
			if w.Lasting.Compacted {
				w.records.checkKeys(n.process, number)
			}
		}
	}
}

// confirmLostDisks is the operator, who starts an election where the last leader and another replica
// have come back with new disks. All replicas run by now, so every check of the records still applies.
func (w *world) confirmLostDisks() {
	for number := range w.records.partitions {
		p := w.metadata.partition(number)
		if !w.LostDisks || len(p.ISR)+len(p.ELR())+len(p.LastKnownELR()) > 0 || !w.allReplicasOnline(p) {
			continue
		}
		w.note("lost disk confirmed", number)
		topic := kmsg.ElectLeadersRequestTopic{Topic: topicName, Partitions: []int32{int32(number)}}
		w.administer(&kmsg.ElectLeadersRequest{Version: 2, ElectionType: 1, TimeoutMillis: 2000, Topics: []kmsg.ElectLeadersRequestTopic{topic}}, func(kmsg.Response) {})
	}
}

func (w *world) allReplicasOnline(p *image.Partition) bool {
	return !slices.ContainsFunc(p.Replicas, func(id kafka.BrokerID) bool {
		b := w.metadata.image().Cluster.Broker(id)
		directory, _ := p.Directory(id)
		return b == nil || !b.Active() || !b.HasDirectory(directory)
	})
}

// missingNode names a node that does not follow the quorum or, as a broker, does not serve.
func (w *world) missingNode() string {
	for _, n := range w.nodes {
		p := n.process
		if p == nil || p.onDeath != nil || p.quorum == nil {
			return fmt.Sprintf("node %d is down", n.id)
		}
		s := p.quorum.Status()
		if (s.Role != raft.Leader && s.Role != raft.Follower) || s.Epoch != w.metadata.latestEpoch || p.delivered != w.metadata.committed.end() {
			return fmt.Sprintf("node %d is %s in epoch %d at offset %d; the last leader was %d in epoch %d at offset %d",
				n.id, s.State(), s.Epoch, p.delivered, w.metadata.latestLeader.id, w.metadata.latestEpoch, w.metadata.committed.end())
		}
		if n.forgetful || n.identityLost {
			return fmt.Sprintf("node %d has not recovered from its loss; it is %s and the voters are %s", n.id, n.key(), s.Voters)
		}
		if n.isBroker && (!p.broker.serving || !n.registered() || w.metadata.image().Cluster.Broker(n.id).Fenced) {
			return fmt.Sprintf("broker %d is not active", n.id)
		}
	}
	return ""
}

// missingReplica names a replica that is out of sync or damaged, or has not committed its whole log.
func (w *world) missingReplica() string {
	for number, h := range w.records.partitions {
		p := w.metadata.partition(number)
		if len(p.ISR) != len(p.Replicas) || len(p.Adding())+len(p.Removing()) > 0 {
			return fmt.Sprintf("%s has the ISR %v of %v", h.name, p.ISR, p.Replicas)
		}
		end := h.committed.end()
		if h.forked {
			end = w.nodes[p.Replicas[0]-1].replicas[number].highWatermark
		}
		for _, id := range p.Replicas {
			m := &w.nodes[id-1].replicas[number]
			if m.isDamaged() {
				return fmt.Sprintf("%s is damaged on broker %d at %v", h.name, id, m.damage)
			}
			if w.Lasting.Compacted && m.hasOpenTransaction() {
				return fmt.Sprintf("%s has an open transaction on broker %d at offset %d", h.name, id, m.seen.LastStableOffset())
			}
			if h.forked && !m.agrees(&w.nodes[p.Replicas[0]-1].replicas[number]) {
				return fmt.Sprintf("%s differs on brokers %d and %d", h.name, id, p.Replicas[0])
			}
			if m.highWatermark != end || m.seen.LogEnd() != end {
				return fmt.Sprintf("%s is committed up to %d; on broker %d the high watermark is %d and the log ends at %d", h.name, end, id, m.highWatermark, m.seen.LogEnd())
			}
		}
	}
	return ""
}
