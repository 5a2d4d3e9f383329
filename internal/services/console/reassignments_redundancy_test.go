package console_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/services/console/reassignments"
	"barnabas/internal/testnode"
)

func TestTheConsoleKeepsTheCopiesThatMinInSyncReplicasNeeds(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 5)
	r := rigFor(t, cluster.Node(1).Addr(), map[string]string{})
	engine := r.engine()
	_, err := engine.Request(t.Context(), &kmsg.CreateTopicsRequest{TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{{
		Topic: "t", NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 2}}},
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: new("2")}}}}})
	r.check(err)
	running := []int{1, 2, 3, 4, 5}
	stop := func(id int) {
		r.check(cluster.Node(id).Stop())
		running = slices.DeleteFunc(running, func(other int) bool { return other == id })
	}
	awaitISR := func(want ...int32) {
		for _, id := range running {
			r.Until("the ISR on each broker", func() bool {
				s, err := balance.ReadState(t.Context(), engine.Broker(id), nil)
				return err == nil && len(s.Partitions) == 1 && slices.Equal(slices.Sorted(slices.Values(s.Partitions[0].ISR)), want)
			})
		}
	}
	awaitISR(1, 2)
	const path = "/api/reassignments"
	r.refuses(409, "below min.insync.replicas=2", "POST", path, reassignments.Start{Moves: []reassignments.Move{{Topic: "t", From: []int32{1, 2}, To: []int32{1}}}})

	stop(4)
	r.check(r.admin.AlterPartitionReassignments(t.Context(), map[client.TopicPartition][]int32{{Topic: "t"}: {1, 3, 4}}, client.ReassignmentOptions{}))
	awaitISR(1, 2, 3)
	stop(2)
	awaitISR(1, 3)
	r.refuses(409, "only on brokers [1]", "POST", path+"/cancel", reassignments.Cancel{All: true})
}
