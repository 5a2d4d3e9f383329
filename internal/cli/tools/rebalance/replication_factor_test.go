package rebalance

import (
	"testing"

	"barnabas/internal/clientkit/balance"
	"barnabas/internal/testnode"
)

func TestRebalanceRaisesAReplicationFactor(t *testing.T) {
	c := startCluster(t, testnode.AutoCreateTopics()) // no command may create a missing topic
	c.expect("rebalance --topic t", "", 1, "--topic and --replication-factor")
	c.expect("rebalance --topic absent --replication-factor 3", "", 1, `topic "absent" does not exist`)
	c.expect("rebalance --topic t --replication-factor 1 --execute", "", 1, "can only be raised")
	c.expect("rebalance --topic t --replication-factor 3 --exclude 3 --execute", "", 1, "only 2 brokers")
	c.expect("rebalance --topic t --replication-factor 3 --execute", "", 0, "1,2 -> 1,2,3", "Reassigned 6 partitions")
	c.expectLoads(map[int32][2]int{1: {6, 6}, 2: {6, 0}, 3: {6, 0}})
	if left := c.throttles(); len(left) > 0 {
		t.Errorf("throttles are left: %v", left)
	}
	c.expect("rebalance --topic t --replication-factor 3", "", 0, "There is nothing to move.")
}

func TestAPartitionWithoutALeaderFailsTheRaise(t *testing.T) {
	c := command{goal: balance.Goal{Topics: []string{"t"}, ReplicationFactor: 2}}
	for topic, fails := range map[string]bool{"t": true, "other": false} {
		s := &balance.State{Partitions: []balance.Partition{{Topic: topic, Leader: -1, Replicas: []int32{1}}}}
		if err := c.checkFactor(s); (err != nil) != fails {
			t.Errorf("%s: %v", topic, err)
		}
	}
}
