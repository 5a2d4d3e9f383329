package sim

import (
	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// checkEarlyShrinks wraps the callback of an AlterPartition request. Each removal that the leader
// counts as that of a stalled follower must have left min.insync.replicas and a majority.
func (b *broker) checkEarlyShrinks(req *kmsg.AlterPartitionRequest, done func(*kmsg.AlterPartitionResponse, error)) func(*kmsg.AlterPartitionResponse, error) {
	w := b.p.w
	allowed := int64(0)
	for _, proposal := range req.Topics[0].Partitions {
		old := w.records.states[partitionState{number: int(proposal.Partition), epoch: kafka.PartitionEpoch(proposal.PartitionEpoch)}]
		size := len(proposal.NewISR)
		if old == nil || (size < len(old.ISR) && size >= w.MinISR && 2*size > len(old.Replicas)) {
			allowed++
		}
	}
	return func(resp *kmsg.AlterPartitionResponse, err error) {
		before := b.replicas.Stats().ISRStallShrinks
		done(resp, err)
		early := b.replicas.Stats().ISRStallShrinks - before
		if early > allowed {
			w.fail(EarlyShrinkIsSafe, "broker %d has removed a stalled follower with %s", b.p.id, describe(req))
		}
		w.counts["stalled follower removed"] += int(early)
	}
}

// checkSuspicion checks a partition whose running leader has lost it within its session.
func (c *electionChecker) checkSuspicion(number int, old, now *image.Partition) {
	if now.Leader == kafka.NoBroker {
		c.w.fail(LastMemberStays, "%s-%d has no leader, although broker %d is alive and its session has not ended; the ISR was %v",
			topicName, number, old.Leader, old.ISR)
	}
	switch p := c.w.nodes[old.Leader-1].process; {
	case p.frozenUntil > c.w.elapsed:
		c.w.counts["paused leader replaced within its session"]++
	case p.refusing == 0:
		c.w.counts["running leader replaced within its session"]++
	}
}

// checkUndisturbed checks that a batch of metadata has neither changed a partition nor fenced a broker.
func (c *electionChecker) checkUndisturbed(before *image.Image) {
	for number, old := range before.Topics.ByName(topicName).All() {
		if now := c.w.metadata.partition(int(number)); now.PartitionEpoch != old.PartitionEpoch {
			c.w.fail(HealthyIsLeftAlone, "%s-%d goes from leader %d and ISR %v to leader %d and ISR %v", topicName, number, old.Leader, old.ISR, now.Leader, now.ISR)
		}
	}
	for id, b := range immut.All(c.w.metadata.image().Cluster.Brokers) {
		if b.Fenced {
			c.w.fail(HealthyIsLeftAlone, "broker %d is fenced", id)
		}
	}
}
