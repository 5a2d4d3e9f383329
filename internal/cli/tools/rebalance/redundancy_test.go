package rebalance

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tools/reassign"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/testnode"
)

// reassign runs reassign-partitions with a plan for t-0.
func (c *testCluster) reassign(flags, replicas string) (output string, exit int) {
	path := filepath.Join(c.t.TempDir(), "plan.json")
	must(c.t, os.WriteFile(path, []byte(`{"partitions":[{"topic":"t","partition":0,"replicas":[`+replicas+`]}]}`), 0o600))
	stdout, stderr, exit := tooltest.Call(reassign.ReassignPartitions,
		append(strings.Fields(flags), "--bootstrap-server", c.Node(1).Addr(), "--reassignment-json-file", path)...)
	return stdout + stderr, exit
}

// awaitFirst waits until every running broker shows these replicas, in any order, and this ISR of t-0.
func (c *testCluster) awaitFirst(brokers, replicas, isr []int32) {
	c.t.Helper()
	for _, id := range brokers {
		testwait.Until(c.t, "the replicas and the ISR", func() bool {
			s, err := balance.ReadState(c.t.Context(), c.admin.Conn.ToNode(id), []string{"t"})
			if err != nil || len(s.Partitions) == 0 {
				return false
			}
			p := s.Partitions[0]
			return slices.Equal(slices.Sorted(slices.Values(p.Replicas)), replicas) && slices.Equal(slices.Sorted(slices.Values(p.ISR)), isr)
		})
	}
}

func TestNoToolDeletesACopyThatMinInSyncReplicasNeeds(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	c := &testCluster{t: t, Cluster: testnode.StartCluster(t, 5)}
	c.connect()
	c.createTopic(1)
	c.awaitFirst([]int32{1, 2, 3, 4, 5}, []int32{1, 2}, []int32{1, 2})
	must(t, c.admin.AlterConfigs(ctx, client.ConfigChanges{client.TopicConfigs("t"): {client.Set("min.insync.replicas", "2"), client.Set(balance.FollowerReplicasKey, "00:3")}})) // the mark of a move that rebalance started
	must(t, c.Node(4).Stop())
	must(t, c.admin.AlterPartitionReassignments(ctx, map[client.TopicPartition][]int32{{Topic: "t"}: {1, 3, 4}}, client.ReassignmentOptions{}))
	c.awaitFirst([]int32{1}, []int32{1, 2, 3, 4}, []int32{1, 2, 3})
	must(t, c.Node(2).Stop())
	live := []int32{1, 3, 5}
	c.awaitFirst(live, []int32{1, 2, 3, 4}, []int32{1, 3})

	const refusal = "t-0: this would leave the acknowledged records only on brokers [1], fewer than min.insync.replicas=2"
	if output, exit := c.reassign("--cancel", "1,3,4"); exit != 1 || !strings.Contains(output, refusal) {
		t.Fatalf("exit code %d:\n%s", exit, output)
	}
	c.expect("rebalance --cancel", "", 1, refusal)
	if c.running() != 1 {
		t.Fatal("the reassignment was cancelled")
	}

	// The way out that the refusal names.
	if output, exit := c.reassign("--execute --additional", "1,3"); exit != 0 || strings.Contains(output, "min.insync.replicas") {
		t.Fatalf("exit code %d:\n%s", exit, output)
	}
	c.awaitFirst(live, []int32{1, 3}, []int32{1, 3})
	if output, exit := c.reassign("--execute", "1"); exit != 0 || !strings.Contains(output, "t-0: the replication factor falls to 1, below min.insync.replicas=2") {
		t.Fatalf("exit code %d:\n%s", exit, output)
	}
}
