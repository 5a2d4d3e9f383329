package rebalance

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tools/reassign"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// testCluster has three nodes, and a topic whose six partitions are all on brokers 1 and 2.
type testCluster struct {
	*kafkatest.Cluster
	t      *testing.T
	admin  *tool.Admin
	runner *balance.Runner
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startCluster(t *testing.T, opts ...kafkatest.Option) *testCluster {
	t.Parallel()
	c := &testCluster{t: t, Cluster: testnode.StartCluster(t, 3, append(opts, kafkatest.Config("auto.leader.rebalance.enable", "false"),
		kafkatest.Config("min.insync.replicas", "1"), kafkatest.Config("replica.fetch.max.bytes", "16384"),
		kafkatest.Config("replication.quota.window.num", "2"))...)}
	c.connect()
	c.createTopic(6)
	producer, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytes(16384), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(50*time.Millisecond), kgo.UnknownTopicRetries(-1))
	must(t, err)
	defer producer.Close()
	var records []*kgo.Record
	for n := range int32(6 * 40) {
		records = append(records, &kgo.Record{Topic: "t", Partition: n % 6, Value: make([]byte, 10_000)})
	}
	must(t, producer.ProduceSync(t.Context(), records...).FirstErr())
	c.awaitMetadata(1, 2, 3)
	return c
}

func (c *testCluster) connect() {
	var err error
	c.admin, err = tool.OpenAdmin(tool.IO{Context: c.t.Context(), Stderr: c.t.Output()}, tool.Target{Servers: strings.Join(c.Addrs(), ",")})
	must(c.t, err)
	c.t.Cleanup(c.admin.Done)
	c.runner = &balance.Runner{Admin: c.admin.Admin, Conn: c.admin.Conn, Warn: func(string) {}}
}

// createTopic creates t, with all partitions on brokers 1 and 2.
func (c *testCluster) createTopic(partitions int32) {
	topic := kmsg.CreateTopicsRequestTopic{Topic: "t", NumPartitions: -1, ReplicationFactor: -1}
	for n := range partitions {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: n, Replicas: []int32{1, 2}})
	}
	_, err := c.admin.Conn.Any(c.t.Context(), &kmsg.CreateTopicsRequest{TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{topic}})
	must(c.t, err)
}

func (c *testCluster) awaitState(what string, condition func(*balance.State) bool) {
	testwait.Until(c.t, what, func() bool {
		s, err := balance.ReadState(c.t.Context(), adminconn.Route(c.admin.Conn.Any), nil)
		return err == nil && condition(s)
	})
}

// awaitMetadata waits until the brokers have applied all changes so far, by making one more.
func (c *testCluster) awaitMetadata(brokers ...int32) {
	mark := fmt.Sprint(time.Now().UnixNano())
	testwait.Until(c.t, "a change", func() bool {
		return c.admin.AlterConfigs(c.t.Context(), client.ConfigChanges{client.TopicConfigs("t"): {client.Set("retention.bytes", mark)}}) == nil
	})
	for _, id := range brokers {
		testwait.Until(c.t, "metadata", func() bool {
			s, _ := balance.ReadSettings(c.t.Context(), c.admin.Conn.ToNode(id), kmsg.ConfigResourceTypeTopic, []string{"t"}, "retention.bytes")
			return s["t"]["retention.bytes"].Value == mark
		})
	}
}

// call runs a command line. A user can be asked if there is an answer.
func (c *testCluster) call(ctx context.Context, line, answer string) (output string, exit int) {
	var out strings.Builder
	args := append(strings.Fields(line), "--bootstrap-server", strings.Join(c.Addrs(), ","))
	exit = run(args, tool.IO{Context: ctx, Stdin: strings.NewReader(answer), Stdout: &out, Stderr: &out}, answer != "")
	return out.String(), exit
}

func (c *testCluster) expect(line, answer string, wantExit int, want ...string) string {
	c.t.Helper()
	output, exit := c.call(c.t.Context(), line, answer)
	if exit != wantExit || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(output, text) }) {
		c.t.Fatalf("%s: exit %d, want %d and %q:\n%s", line, exit, wantExit, want, output)
	}
	return output
}

// expectLoads compares, by broker, its replicas and the partitions that it leads.
func (c *testCluster) expectLoads(want map[int32][2]int) {
	c.t.Helper()
	c.awaitMetadata(slices.Collect(maps.Keys(want))...)
	s, err := c.runner.Read(c.t.Context())
	must(c.t, err)
	got := map[int32][2]int{}
	for _, p := range s.Partitions {
		for _, id := range p.Replicas {
			load := got[id]
			load[0]++
			if id == p.Leader {
				load[1]++
			}
			got[id] = load
		}
	}
	maps.DeleteFunc(want, func(_ int32, load [2]int) bool { return load[0] == 0 })
	if !maps.Equal(got, want) {
		c.t.Fatalf("loads are %v, want %v", got, want)
	}
}

func (c *testCluster) throttles() (set []string) {
	c.awaitMetadata(1, 2, 3)
	described, err := c.admin.DescribeConfigs(c.t.Context(), client.TopicConfigs("t"), client.BrokerConfigs("1"), client.BrokerConfigs("2"), client.BrokerConfigs("3"))
	must(c.t, err)
	for resource, entries := range described {
		for _, e := range entries {
			if strings.Contains(e.Name, "throttled") && strings.HasPrefix(e.Source, "DYNAMIC") {
				set = append(set, fmt.Sprintf("%s %s=%s", resource, e.Name, e.Value))
			}
		}
	}
	slices.Sort(set)
	return set
}

func (c *testCluster) running() int {
	running, _ := c.admin.ListPartitionReassignments(c.t.Context()) // the callers wait for a number above 0
	return len(running)
}

// interrupt starts a command under a throttle that lets nothing finish, and stops it when two
// partitions move.
func (c *testCluster) interrupt(line string) {
	ctx, cancel := context.WithCancel(c.t.Context())
	output := make(chan string)
	go func() { text, _ := c.call(ctx, line+" --execute --throttle 1000 --batch-size 2", ""); output <- text }()
	testwait.Until(c.t, "two reassignments", func() bool { return c.running() >= 2 })
	cancel()
	if text := testwait.Receive(c.t, "the end of the command", output); !strings.Contains(text, "Interrupted.") || c.running() != 2 {
		c.t.Fatalf("%d reassignments run after:\n%s", c.running(), text)
	}
}

func TestRebalanceNeedsConsent(t *testing.T) {
	c := startCluster(t)
	c.expect("rebalance", "", 0, "6 -> 4", "0 -> 4", "copies 4 replicas", "Nothing was changed")
	c.expect("rebalance", "n\n", 0, "Run this plan?", "Nothing was changed")
	c.expectLoads(map[int32][2]int{1: {6, 6}, 2: {6, 0}, 3: {}})
	c.expect("rebalance", "y\n", 0, "Reassigned")
	c.expectLoads(map[int32][2]int{1: {4, 2}, 2: {4, 2}, 3: {4, 2}})
	c.expect("rebalance", "y\n", 0, "There is nothing to move.")
	if left := c.throttles(); left != nil {
		t.Errorf("throttles are left: %v", left)
	}
}

func TestDrainResumesAfterAFailoverAndLeavesOtherThrottles(t *testing.T) {
	c := startCluster(t)
	must(t, c.admin.AlterConfigs(t.Context(), client.ConfigChanges{client.TopicConfigs("t"): {client.Set(balance.FollowerReplicasKey, "0:1,5:3")}}))
	must(t, c.admin.AlterConfigs(t.Context(), client.ConfigChanges{client.BrokerConfigs("2"): {client.Set(balance.LeaderRateKey, "900000000")}}))
	foreign := c.throttles()
	c.interrupt("drain 1")
	if during := strings.Join(c.throttles(), "\n"); !strings.Contains(during, "3 "+balance.FollowerRateKey+"=1073") || !strings.Contains(during, "0:1,5:3,00:3") {
		t.Fatalf("the moves are not throttled:\n%s", during)
	}
	controller := c.Node(c.Controller())
	must(t, controller.Crash())
	must(t, controller.Restart())
	c.awaitMetadata(1, 2, 3)
	c.awaitState("the ISRs", func(s *balance.State) bool {
		return len(s.LiveIDs()) == 3 && !slices.ContainsFunc(s.Partitions, func(p balance.Partition) bool { return len(p.ISR) < 2 })
	})
	c.awaitMetadata(1, 2, 3)
	c.expect("drain 1 --execute", "", 0, "running already, and are awaited: 2", "Reassigned 6 partitions", "Broker 1 holds no replicas")
	c.expectLoads(map[int32][2]int{1: {}, 2: {6, 3}, 3: {6, 3}})
	if left := c.throttles(); !slices.Equal(left, foreign) {
		t.Errorf("throttles are %v, want %v", left, foreign)
	}
}

func TestCancelUndoesOnlyItsOwnMoves(t *testing.T) {
	c := startCluster(t)
	c.interrupt("drain 1")
	// The other reassignment stays, because its destination is down.
	must(t, c.Node(3).Stop())
	testwait.Until(c.t, "another reassignment", func() bool {
		return c.admin.AlterPartitionReassignments(t.Context(), map[client.TopicPartition][]int32{{Topic: "t", Partition: 5}: {3, 2}}, client.ReassignmentOptions{}) == nil
	})
	c.expect("drain --cancel", "", 0, "Cancelled 2 moves")
	if c.running() != 1 {
		t.Fatalf("%d reassignments run, want 1", c.running())
	}
	must(t, c.Node(3).Restart())
	c.awaitMetadata(1, 2, 3)
	c.expect("rebalance --cancel", "", 0, "Cancelled 0 moves")
	if left := c.throttles(); left != nil {
		t.Errorf("throttles are left: %v", left)
	}
}

func TestADeadBrokerIsDrainedButNotRebalanced(t *testing.T) {
	c := startCluster(t)
	c.expect("drain 1 2", "", 1, "too few brokers remain")
	c.expect("drain 9", "", 1, "broker 9 is not registered")
	must(t, c.Node(1).Stop())
	c.awaitState("the fencing", func(s *balance.State) bool { return !s.IsLive(1) })
	c.awaitMetadata(2, 3)
	c.expect("rebalance --execute", "", 1, "broker 1 is down and holds 6 replicas", "cluster drain 1")
	_, err := c.admin.Conn.Any(t.Context(), &kmsg.UnregisterBrokerRequest{BrokerID: 1})
	must(t, err)
	c.awaitMetadata(2, 3)
	c.expect("drain 1 --execute", "", 0, "draining, down", "Broker 1 holds no replicas")
	c.expectLoads(map[int32][2]int{2: {6, 3}, 3: {6, 3}})
}

func TestRacksAndTheJSONPlan(t *testing.T) {
	c := startCluster(t, kafkatest.Config("broker.rack", "a"), kafkatest.NodeConfig(3, "broker.rack", "b"))
	c.expect("rebalance --disable-rack-aware", "", 0, "copies 4 replicas")
	c.expect("rebalance --exclude 3", "", 0, "only change their preferred leader: 3")
	c.expect("rebalance", "", 0, "copies 6 replicas", "span more racks: 6")
	file := filepath.Join(t.TempDir(), "plan.json")
	must(t, os.WriteFile(file, []byte(c.expect("rebalance -o json", "", 0)), 0o600))
	if _, stderr, exit := tooltest.Call(reassign.ReassignPartitions, "--bootstrap-server", c.Addrs()[0], "--execute", "--reassignment-json-file", file); exit != 0 {
		t.Fatal(stderr)
	}
	testwait.Until(c.t, "the reassignments", func() bool { return c.running() == 0 })
	c.awaitMetadata(1, 2, 3)
	c.expect("rebalance --execute", "", 0, "Reassigned 0 partitions")
	c.expectLoads(map[int32][2]int{1: {3, 2}, 2: {3, 2}, 3: {6, 2}})
}

func TestAStalePlanDoesNotOverwriteAChange(t *testing.T) {
	c := startCluster(t)
	s, err := c.runner.Read(t.Context())
	must(t, err)
	p, err := s.Plan(balance.Goal{Drain: []int32{1}})
	must(t, err)
	must(t, c.admin.AlterPartitionReassignments(t.Context(), map[client.TopicPartition][]int32{{Topic: "t"}: {2, 1}}, client.ReassignmentOptions{}))
	c.awaitMetadata(1, 2, 3)
	c.runner.Rate = balance.MaxRate
	c.runner.BatchSize = 4
	c.runner.Report = func(balance.Progress) {}
	result, err := c.runner.Run(t.Context(), s, p.Moves, func(*balance.Partition) bool { return false })
	must(t, err)
	if result.Moved != 5 || len(result.Failed) != 1 || !strings.HasPrefix(result.Failed[0], "t-0: its replicas have changed") {
		t.Errorf("got %+v", result)
	}
}

func TestMistakesOnTheCommandLine(t *testing.T) {
	for line, want := range map[string]string{
		"rebalance": "Missing required argument", "rebalance 4": "unexpected argument", "drain": "name the broker", "drain x": "not a broker id",
		"drain 1 --exclude 1": "both drained and excluded", "rebalance --throttle 0": "--throttle must be", "rebalance --batch-size 0": "--batch-size must be",
		"rebalance --cancel --execute": "can't be used with", "rebalance -o json --execute": "can't be used with",
	} {
		if _, stderr, exit := tooltest.CallLine(Run, line); exit != 1 || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit %d, want %q:\n%s", line, exit, want, stderr)
		}
	}
}
