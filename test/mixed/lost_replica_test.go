package mixed

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestLastLeaderComparesItsLogWithApache lets the last leader, a Barnabas broker, lose records that its
// follower, an Apache Kafka broker, still has. Each topic is one way of losing them.
func TestLastLeaderComparesItsLogWithApache(t *testing.T) {
	apache, err := kit.InstallApache()
	check(t, err)
	barnabas, err := kit.BuildBarnabas(t.TempDir())
	check(t, err)
	for name, controller := range map[string]kit.Server{"barnabas controller": barnabas, "apache controller": apache} {
		t.Run(name, func(t *testing.T) {
			c, err := kit.NewCluster(barnabas, t.TempDir(), kit.ClusterOptions{
				Controllers: 1, Brokers: 2, Servers: map[int32]kit.Server{1: controller, 3: apache},
			})
			check(t, err)
			c.EndWith(t)
			check(t, c.Start())
			leader := c.Node(2)
			follower := c.Node(3)
			topics := []string{"intact", "removed", "same-epoch", "older-epoch"}
			createLedBy(t, leader, follower, topics)
			backup := t.TempDir()
			dir := func(root, topic string) string { return filepath.Join(root, topic+"-0") }

			produceToEach(t, c, topics)
			check(t, os.CopyFS(dir(backup, "older-epoch"), os.DirFS(dir(leader.DataDir(), "older-epoch"))))
			check(t, leader.Stop())
			check(t, leader.Start())
			check(t, c.WaitFullISR())
			for _, topic := range topics {
				check(t, c.Await("the preferred leader", func() error { return elect(c, topic, 0, leader) }))
			}
			produceToEach(t, c, topics)
			check(t, os.CopyFS(dir(backup, "same-epoch"), os.DirFS(dir(leader.DataDir(), "same-epoch"))))
			produceToEach(t, c, topics)

			check(t, follower.Stop())
			check(t, leader.Stop())
			for _, topic := range topics[1:] {
				check(t, os.RemoveAll(dir(leader.DataDir(), topic)))
			}
			check(t, os.CopyFS(leader.DataDir(), os.DirFS(backup)))
			check(t, follower.Start())
			check(t, c.Await("the follower's return", func() error { return listsBroker(follower) }))
			check(t, leader.Start())
			if c.Node(1).Is(apache) {
				followRejectedHandover(t, c, topics[1:])
			}
			check(t, c.WaitFullISR())
			for _, topic := range topics {
				check(t, c.Await("all records of "+topic, func() error { return errors.Join(endsAt(leader, topic, 3), endsAt(follower, topic, 3)) }))
			}
			_, err = c.WaitEqualReplicas()
			check(t, err)
		})
	}
}

// followRejectedHandover does what broker 2 logs when the controller rejects its handover.
func followRejectedHandover(t *testing.T, c *kit.Cluster, topics []string) {
	check(t, c.Await("the advice", func() error {
		text, err := os.ReadFile(c.Node(2).LogFile())
		if err == nil && !strings.Contains(string(text), "stop this broker, run barnabas leader-election --election-type unclean") {
			return errors.New("it is not logged yet")
		}
		return err
	}))
	check(t, c.Node(2).Stop())
	for _, topic := range topics {
		check(t, c.Await("the unclean election", func() error { return elect(c, topic, 1, c.Node(3)) }))
	}
	check(t, c.Node(2).Start())
}

func createLedBy(t *testing.T, leader, follower *kit.Node, topics []string) {
	req := kmsg.NewPtrCreateTopicsRequest()
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.CreateTopicsRequestTopic{
			Topic: topic, NumPartitions: -1, ReplicationFactor: -1,
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{leader.ID, follower.ID}}},
			Configs:           []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: new("1")}},
		})
	}
	resp, err := kit.Request[*kmsg.CreateTopicsResponse](leader.Address(), req)
	check(t, err)
	for _, topic := range resp.Topics {
		if topic.ErrorCode != 0 {
			t.Fatalf("creating %s: error %d", topic.Topic, topic.ErrorCode)
		}
	}
}

func produceToEach(t *testing.T, c *kit.Cluster, topics []string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses()...))
	check(t, err)
	defer client.Close()
	for _, topic := range topics {
		check(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte("value")}).FirstErr())
	}
}

// elect asks for an election of the given type, and returns an error unless want leads afterwards.
func elect(c *kit.Cluster, topic string, electionType int8, want *kit.Node) error {
	req := kmsg.NewPtrElectLeadersRequest()
	req.ElectionType = electionType
	req.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: topic, Partitions: []int32{0}}}
	if _, err := kit.Request[*kmsg.ElectLeadersResponse](want.Address(), req); err != nil {
		return err
	}
	leader, err := c.Leader(topic, 0)
	if err == nil && leader != want {
		return fmt.Errorf("broker %d leads", leader.ID)
	}
	return err
}

// listsBroker returns an error unless the broker is unfenced.
func listsBroker(n *kit.Node) error {
	resp, err := kit.Request[*kmsg.MetadataResponse](n.Address(), kmsg.NewPtrMetadataRequest())
	if err == nil && len(resp.Brokers) == 0 {
		return errors.New("no broker is listed")
	}
	return err
}

func endsAt(n *kit.Node, topic string, want int64) error {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -2
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: -1}}}}
	resp, err := kit.Request[*kmsg.ListOffsetsResponse](n.Address(), req)
	if err == nil && resp.Topics[0].Partitions[0].Offset != want {
		return fmt.Errorf("broker %d has %+v", n.ID, resp.Topics[0].Partitions[0])
	}
	return err
}
