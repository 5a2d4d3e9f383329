package rebalance

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tooltest/requestfault"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/clientkit/balance/plan"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestAFailedRequestIsReportedOrRepeated(t *testing.T) {
	t.Parallel()
	pool := startPairs(t)
	rows := []requestfault.Row{{
		Name:  "rebalance",
		Fails: []string{"AlterPartitionAssignments 1", "ElectLeaders 1", "IncrementalAlterConfigs 1", "IncrementalAlterConfigs 6"},
		Prepare: func(t *testing.T) requestfault.Run {
			// One of the first two partitions needs a new leader, and one of the others a move.
			p := pool.take(t, []int32{1, 2}, []int32{1, 2}, []int32{1}, []int32{1})
			return p.run(t, "rebalance --execute", "[1 2] led by 1, [1] led by 1, [2 1] led by 2, [2] led by 2")
		},
	}, {
		Name:  "drain",
		Fails: []string{"AlterPartitionAssignments 1", "DescribeLogDirs 4", "IncrementalAlterConfigs 6"},
		Prepare: func(t *testing.T) requestfault.Run {
			return pool.take(t, []int32{1}).run(t, "drain 1 --execute", "[2] led by 2")
		},
	}, {
		Name:  "rebalance --replication-factor",
		Fails: []string{"AlterPartitionAssignments 1", "IncrementalAlterConfigs 6"},
		Prepare: func(t *testing.T) requestfault.Run {
			p := pool.take(t, []int32{1})
			return p.run(t, "rebalance --execute --replication-factor 2 --topic "+p.topics[0], "[1 2] led by 1")
		},
	}, {
		Name:  "rebalance --cancel",
		Fails: []string{"AlterPartitionAssignments 1", "IncrementalAlterConfigs 3"},
		Prepare: func(t *testing.T) requestfault.Run {
			p := pool.take(t, []int32{1})
			p.startSlowMove(t)
			return p.run(t, "rebalance --cancel", "[1] led by 1")
		},
	}}
	requestfault.RequireRows(t, rows, Commands())
	requestfault.Check(t, rows)
}

// pairs lends each cluster to one run at a time, because the commands act on a whole cluster.
type pairs chan *pair

// pair is a cluster of two nodes.
type pair struct {
	address string
	admin   *tool.Admin
	runner  *balance.Runner
	runs    int
	topics  []string
}

var pairIDs = []int32{1, 2}

func startPairs(t *testing.T) pairs {
	const clusters = 6
	pool := make(pairs, clusters)
	for range clusters {
		c := testnode.StartCluster(t, len(pairIDs), kafkatest.Config("auto.leader.rebalance.enable", "false"),
			kafkatest.Config("replica.fetch.max.bytes", "16384"), kafkatest.Config("replica.fetch.wait.max.ms", "50"),
			kafkatest.Config("replica.fetch.backoff.ms", "10"))
		p := &pair{address: c.Node(1).Addr()}
		var err error
		p.admin, err = tool.OpenAdmin(tool.IO{Context: testwait.Context(t), Stderr: t.Output()}, tool.Target{Servers: p.address})
		must(t, err)
		t.Cleanup(p.admin.Done)
		p.runner = &balance.Runner{Admin: p.admin.Admin, Conn: p.admin.Conn, Rate: balance.MinRate, Warn: func(string) {}}
		pool <- p
	}
	return pool
}

// take lends a cluster until the end of a run. It has no throttle, and for each list of replicas
// a new topic of one partition.
func (pool pairs) take(t *testing.T, assignments ...[]int32) *pair {
	p := <-pool
	t.Cleanup(func() { pool <- p })
	ctx := testwait.Context(t)
	must(t, p.admin.DeleteTopics(ctx, p.topics...))
	p.topics = nil
	for _, id := range pairIDs {
		must(t, p.admin.AlterConfigs(ctx, client.ConfigChanges{client.BrokerConfigs(fmt.Sprint(id)): {client.Unset(balance.LeaderRateKey), client.Unset(balance.FollowerRateKey)}}))
	}
	p.runs++
	for i, replicas := range assignments {
		name := fmt.Sprintf("run%d-%d", p.runs, i)
		must(t, p.admin.CreateTopics(ctx, client.NewTopic{Name: name, Assignments: [][]int32{replicas}}))
		p.topics = append(p.topics, name)
	}
	// A broker that knows the new topics has applied all of these changes.
	for _, id := range pairIDs {
		testwait.NoError(t, "the new topics", func() error {
			s, err := balance.ReadState(ctx, p.admin.Conn.ToNode(id), nil)
			if err != nil {
				return err
			}
			s.ReadLogDirs(ctx, func(id int32) kmsg.Requestor { return p.admin.Conn.ToNode(id) })
			if !slices.Equal(s.Topics(), p.topics) || s.Broker(id).Unlisted > 0 {
				return fmt.Errorf("broker %d has the topics %v and %d other replicas", id, s.Topics(), s.Broker(id).Unlisted)
			}
			return nil
		})
	}
	return p
}

// startSlowMove starts a move to broker 2 that takes minutes, because each fetch gets one batch and
// exceeds the throttle.
func (p *pair) startSlowMove(t *testing.T) {
	ctx := testwait.Context(t)
	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": p.address, "enable.idempotence": "false"})
	must(t, err)
	for range 20 {
		_, err := producer.SendSync(ctx, client.ProducerRecord{Topic: p.topics[0], Value: make([]byte, 10_000)})
		must(t, err)
	}
	must(t, producer.Close())
	must(t, p.runner.Submit(ctx, []plan.Move{{Topic: p.topics[0], Replicas: []int32{1}, Target: []int32{2}}}))
	for _, id := range pairIDs {
		testwait.Contains(t, func() string { return fmt.Sprint(p.describe(t, id)) }, "[2 1] led by 1", balance.FollowerReplicasKey)
	}
}

func (p *pair) run(t *testing.T, line, want string) requestfault.Run {
	return requestfault.Run{
		Command: func(via *requestfault.Proxy, o tool.IO) int {
			return Run(append(strings.Fields(line), "--bootstrap-server", via.Kafka(p.address), "--command-config", requestfault.ClientConfig(t)), o)
		},
		State: func() (string, error) { return p.describe(t, 1) },
		Want:  want,
	}
}

// describe returns, in sorted order, the partitions as a broker sees them, and any throttles.
func (p *pair) describe(t *testing.T, broker int32) (string, error) {
	s, err := balance.ReadState(t.Context(), p.admin.Conn.ToNode(broker), p.topics)
	if err != nil {
		return "", err
	}
	var parts []string
	for _, partition := range s.Partitions {
		parts = append(parts, fmt.Sprintf("%v led by %d", partition.Replicas, partition.Leader))
	}
	for _, resource := range []struct {
		asked int32
		kind  kmsg.ConfigResourceType
		names []string
	}{{broker, kmsg.ConfigResourceTypeTopic, p.topics}, {1, kmsg.ConfigResourceTypeBroker, []string{"1"}}, {2, kmsg.ConfigResourceTypeBroker, []string{"2"}}} {
		settings, err := balance.ReadSettings(t.Context(), p.admin.Conn.ToNode(resource.asked), resource.kind, resource.names,
			balance.LeaderRateKey, balance.FollowerRateKey, balance.LeaderReplicasKey, balance.FollowerReplicasKey)
		if err != nil {
			return "", err
		}
		for name, keys := range settings {
			for key, setting := range keys {
				if setting.Source == kmsg.ConfigSourceDynamicTopicConfig || setting.Source == kmsg.ConfigSourceDynamicBrokerConfig {
					parts = append(parts, key+" of "+name)
				}
			}
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, ", "), nil
}
