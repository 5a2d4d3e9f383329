package doctor

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/protocol/kafka"
)

// recoveryGrace is how long a leader may refuse requests before that is a finding. A comparison of
// logs usually takes milliseconds.
const recoveryGrace = 2 * time.Second

// checkRecoveringLeaders finds leaders that serve nobody because they are still comparing their log
// with the other replicas. Metadata shows such a leader like any other that is alone in the ISR.
func (e *exam) checkRecoveringLeaders(ctx context.Context) {
	byLeader := map[int32][]client.TopicPartition{}
	for _, p := range e.state.Partitions {
		if len(p.ISR) == 1 && len(p.Replicas) > 1 && e.nodes[p.Leader] != nil {
			byLeader[p.Leader] = append(byLeader[p.Leader], p.TopicPartition)
		}
	}
	var stuck, faulty affected
	e.recovering = map[client.TopicPartition]bool{}
	for _, id := range sorting.Keys(byLeader) {
		refused := refusedBy(ctx, e.nodes[id], byLeader[id])
		if len(refused) == 0 {
			continue
		}
		retry.Sleep(ctx, min(recoveryGrace, e.Observe))
		for _, tp := range refusedBy(ctx, e.nodes[id], refused) {
			e.recovering[tp] = true
			if fault := e.diskFault(id); fault != "" {
				faulty.add(fmt.Sprintf("%s (its leader, broker %d, %s)", tp, id, fault), tp.Topic, id)
			} else {
				stuck.add(fmt.Sprintf("%s (leader: broker %d)", tp, id), tp.Topic, id)
			}
		}
	}
	e.addAffected(Critical, faulty, "Partitions whose leader does not serve them, and has a disk fault", fixKnownFaults)
	e.addAffected(Critical, stuck, "Partitions whose leader does not serve them, usually because it may lack records and cannot compare its log with the other replicas",
		"The leader logs an ERROR that begins with \"partitions stay unavailable\" and names the cause. If it cannot reach other brokers, restore the connection. "+
			"If the logs contradict each other, barnabas topics why TOPIC --bootstrap-server HOST:PORT names the brokers: stop the one with the wrong log, run barnabas storage set-aside for the partition, and start it again. "+
			"As a last resort, barnabas configs --bootstrap-server HOST:PORT --alter --entity-type topics --entity-name TOPIC "+
			"--add-config unclean.leader.election.enable=true lets it serve, and may lose records.")
}

// refusedBy returns the partitions of which the broker denies being the leader. Other checks report
// a broker that does not respond.
func refusedBy(ctx context.Context, broker kmsg.Requestor, partitions []client.TopicPartition) (refused []client.TopicPartition) {
	resp, err := balance.ListOffsetsRequest(int32(kafka.NoBroker), kafka.TimestampEarliest, partitions).RequestWith(ctx, broker)
	if err != nil {
		return nil
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if kafka.ErrorCode(p.ErrorCode) == kafka.ErrNotLeaderOrFollower {
				refused = append(refused, client.TopicPartition{Topic: t.Topic, Partition: p.Partition})
			}
		}
	}
	return refused
}
