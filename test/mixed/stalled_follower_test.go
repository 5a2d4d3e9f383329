package mixed

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// Only the leader is Barnabas. The frozen follower's session outlasts the test, so the controller does not remove it.
func TestLeaderRemovesAFrozenApacheFollower(t *testing.T) {
	apache, barnabas := bothServers(t)
	c, err := kit.NewCluster(apache, t.TempDir(), kit.ClusterOptions{
		Combined: 1, Brokers: 2, Servers: map[int32]kit.Server{2: barnabas}, Properties: []string{"broker.session.timeout.ms=600000"},
	})
	check(t, err)
	c.EndWith(t)
	check(t, c.Start())
	leader := c.Node(2)
	follower := c.Node(3)
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: recordsTopic, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{2, 1, 3}}},
	}}
	resp, err := kit.Request[*kmsg.CreateTopicsResponse](leader.Address(), req)
	check(t, err)
	check(t, kerr.ErrorForCode(resp.Topics[0].ErrorCode))
	client, err := kgo.NewClient(kgo.SeedBrokers(leader.Address()), kgo.DefaultProduceTopic(recordsTopic), kgo.MetadataMinAge(100*time.Millisecond))
	check(t, err)
	defer client.Close()
	write := func() {
		ctx := testwait.Context(t)
		check(t, client.ProduceSync(ctx, &kgo.Record{Value: []byte("value")}).FirstErr())
	}
	write()
	check(t, c.WaitFullISR())

	check(t, follower.Freeze())
	write()
	awaitLog(t, c, leader, "removed followers that blocked writes from the ISR")
	check(t, follower.Thaw())
	awaitLog(t, c, leader, "added caught-up followers to the ISR")
	check(t, c.WaitFullISR())
	check(t, c.Await("the records on the follower", func() error { return endsAt(follower, recordsTopic, 2) }))
}
