package api_test

import (
	"fmt"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// otherBroker is a broker that exists only as a registration, which the test keeps up.
type otherBroker struct {
	controller *conn
	id         int32
	epoch      int64
}

// addBroker registers and unfences a broker that has one listener.
func (f *fixture) addBroker(id int32, listener string) *otherBroker {
	f.t.Helper()
	b := &otherBroker{controller: f.conn("CONTROLLER"), id: id}
	r := at(4, kmsg.NewPtrBrokerRegistrationRequest())
	r.BrokerID = id
	r.ClusterID = f.ClusterID()
	r.IncarnationID = [16]byte{0: 1, 15: byte(id)}
	r.LogDirs = [][16]byte{{0: 2, 15: byte(id)}}
	r.Listeners = []kmsg.BrokerRegistrationRequestListener{{Name: listener, Host: "broker.invalid", Port: 9092}}
	for _, feature := range ask[*kmsg.ApiVersionsResponse](b.controller, versions()).SupportedFeatures {
		r.Features = append(r.Features, kmsg.BrokerRegistrationRequestFeature{
			Name: feature.Name, MinSupportedVersion: feature.MinVersion, MaxSupportedVersion: feature.MaxVersion,
		})
	}
	resp := ask[*kmsg.BrokerRegistrationResponse](b.controller, r)
	if resp.ErrorCode != 0 {
		f.t.Fatalf("registration: %v", kafka.ErrorCode(resp.ErrorCode))
	}
	b.epoch = resp.BrokerEpoch
	b.setFenced(false)
	return b
}

func versions() *kmsg.ApiVersionsRequest {
	r := at(4, kmsg.NewPtrApiVersionsRequest())
	r.ClientSoftwareName = "test"
	r.ClientSoftwareVersion = "1"
	return r
}

func (b *otherBroker) setFenced(fenced bool) {
	r := at(1, kmsg.NewPtrBrokerHeartbeatRequest())
	r.BrokerID = b.id
	r.BrokerEpoch = b.epoch
	r.CurrentMetadataOffset = 1 << 40
	r.WantFence = fenced
	if resp := ask[*kmsg.BrokerHeartbeatResponse](b.controller, r); resp.ErrorCode != 0 || resp.IsFenced != fenced {
		b.controller.t.Fatalf("heartbeat: %+v", resp)
	}
}

// createAssigned creates a topic with the given replicas for each partition, and waits
// until the node knows it.
func (c *conn) createAssigned(name string, replicas ...[]int32) kafka.UUID {
	c.t.Helper()
	r := at(7, kmsg.NewPtrCreateTopicsRequest())
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic = name
	topic.NumPartitions = -1
	topic.ReplicationFactor = -1
	for i, list := range replicas {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: list})
	}
	r.TimeoutMillis = limitMillis
	r.Topics = []kmsg.CreateTopicsRequestTopic{topic}
	created := ask[*kmsg.CreateTopicsResponse](c, r).Topics[0]
	if created.ErrorCode != 0 {
		c.t.Fatalf("create %s: %v", name, kafka.ErrorCode(created.ErrorCode))
	}
	testwait.Until(c.t, "the topic is known", func() bool { return len(c.partitions(12, name)) == len(replicas) })
	return created.TopicID
}

// partitions shows a topic's partitions as Metadata of the version has them.
func (c *conn) partitions(version int16, topic string) (out []string) {
	for _, p := range ask[*kmsg.MetadataResponse](c, metadata(version, topic)).Topics[0].Partitions {
		out = append(out, fmt.Sprint(kafka.ErrorCode(p.ErrorCode), " ", p.Leader, p.Replicas, p.ISR, p.OfflineReplicas))
	}
	return out
}

// amongOthers are the settings of a node with brokers that send no heartbeats: they stay
// unfenced, and a stop does not wait for them.
var amongOthers = []string{
	"broker.session.timeout.ms=600000", "controlled.shutdown.enable=false",
	"barnabas.fast.failover.enable=false", // the other brokers have no address to probe
}

func TestMetadataOfBrokersThatAClientCannotReach(t *testing.T) {
	t.Parallel()
	n := start(t, nil, amongOthers...)
	fenced := n.addBroker(2, "PLAINTEXT")
	n.addBroker(3, "INTERNAL")
	c := n.conn("PLAINTEXT")
	c.createAssigned("t", []int32{1, 2}, []int32{3, 1})
	c.createAssigned("alone", []int32{2})
	fenced.setFenced(true)
	testwait.Until(t, "broker 2 is gone", func() bool { return len(ask[*kmsg.MetadataResponse](c, metadata(12)).Brokers) == 1 })
	for version, want := range map[int16]string{
		0:  "[REPLICA_NOT_AVAILABLE 1 [1] [1] [] LEADER_NOT_AVAILABLE -1 [1] [1] []]",
		5:  "[NONE 1 [1 2] [1] [2] LEADER_NOT_AVAILABLE -1 [3 1] [3 1] [3]]",
		12: "[NONE 1 [1 2] [1] [2] LISTENER_NOT_FOUND -1 [3 1] [3 1] [3]]",
	} {
		if got := fmt.Sprint(c.partitions(version, "t")); got != want {
			t.Errorf("v%d: %s, want %s", version, got, want)
		}
	}
	describe := kmsg.NewPtrDescribeTopicPartitionsRequest()
	var described []string
	for _, topic := range ask[*kmsg.DescribeTopicPartitionsResponse](c, describe).Topics {
		for _, p := range topic.Partitions {
			described = append(described, fmt.Sprint(p.ErrorCode, p.LeaderID, p.OfflineReplicas))
		}
	}
	if got, want := fmt.Sprint(described), "[0 -1 [2] 0 1 [2] 0 -1 [3]]"; got != want {
		t.Errorf("DescribeTopicPartitions: %s, want %s", got, want)
	}
	cluster := at(2, kmsg.NewPtrDescribeClusterRequest())
	cluster.IncludeFencedBrokers = true
	if resp := ask[*kmsg.DescribeClusterResponse](c, cluster); resp.ControllerID != 1 || len(resp.Brokers) != 2 || !resp.Brokers[1].IsFenced {
		t.Errorf("DescribeCluster: %+v", resp)
	}
}

func followerFetch(b *otherBroker, topic kafka.UUID) *kmsg.FetchRequest {
	r := at(18, kmsg.NewPtrFetchRequest())
	p := kmsg.NewFetchRequestTopicPartition()
	r.ReplicaState.ID = b.id
	r.ReplicaState.Epoch = b.epoch
	r.MaxBytes = 1 << 20
	p.PartitionMaxBytes = 1 << 20
	r.Topics = []kmsg.FetchRequestTopic{{TopicID: topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return r
}

func TestFollowersNeedClusterAction(t *testing.T) {
	t.Parallel()
	g := &gate{}
	n := start(t, g, amongOthers...)
	b := n.addBroker(2, "PLAINTEXT")
	c := n.conn("PLAINTEXT")
	id := c.createAssigned("t", []int32{1, 2})
	clusterAction := func(op kmsg.ACLOperation, _ kmsg.ACLResourceType, _ string) bool {
		return op == kmsg.ACLOperationClusterAction
	}
	epochs := at(4, kmsg.NewPtrOffsetForLeaderEpochRequest())
	epochs.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: "t", Partitions: make([]kmsg.OffsetForLeaderEpochRequestTopicPartition, 1)}}
	for want, r := range map[kafka.ErrorCode]rule{kafka.ErrNone: clusterAction, kafka.ErrTopicAuthorizationFailed: topicRule(kmsg.ACLOperationRead, "t")} {
		g.allow(r)
		fetched := ask[*kmsg.FetchResponse](c, followerFetch(b, id)).Topics[0].Partitions[0].ErrorCode
		ended := ask[*kmsg.OffsetForLeaderEpochResponse](c, epochs).Topics[0].Partitions[0].ErrorCode
		if fetched != int16(want) || ended != int16(want) {
			t.Errorf("Fetch %d, OffsetForLeaderEpoch %d, want %v", fetched, ended, want)
		}
	}
	g.allow(clusterAction)
	for cluster, want := range map[string]kafka.ErrorCode{n.ClusterID(): kafka.ErrNone, "another": kafka.ErrInconsistentClusterID} {
		r := followerFetch(b, id)
		r.ClusterID = &cluster
		if got := kafka.ErrorCode(ask[*kmsg.FetchResponse](c, r).ErrorCode); got != want {
			t.Errorf("cluster %s: %v, want %v", cluster, got, want)
		}
	}
}

func TestOnlyClusterActionReadsBeyondTheHighWatermark(t *testing.T) {
	t.Parallel()
	g := &gate{}
	n := start(t, g, amongOthers...)
	b := n.addBroker(2, "PLAINTEXT")
	c := n.conn("PLAINTEXT")
	r := followerFetch(b, c.createAssigned("t", []int32{1, 2}))
	r.ReplicaState.ID = -3
	r.MaxWaitMillis = 0
	produce := target{topic: "t"}.produce(12)[0].(*kmsg.ProduceRequest)
	produce.Acks = 1
	ask[*kmsg.ProduceResponse](c, produce)
	for _, client := range []struct {
		op      kmsg.ACLOperation
		records bool
	}{{op: kmsg.ACLOperationClusterAction, records: true}, {op: kmsg.ACLOperationRead, records: false}} {
		g.allow(func(op kmsg.ACLOperation, _ kmsg.ACLResourceType, _ string) bool { return op == client.op })
		p := ask[*kmsg.FetchResponse](c, r).Topics[0].Partitions[0]
		if p.ErrorCode != 0 || p.HighWatermark != 0 || (len(p.RecordBatches) > 0) != client.records {
			t.Errorf("with %v: error %d, high watermark %d, %d bytes", client.op, p.ErrorCode, p.HighWatermark, len(p.RecordBatches))
		}
	}
}

func TestErrorsNameTheLeaderAndItsAddress(t *testing.T) {
	t.Parallel()
	n := start(t, nil, amongOthers...)
	b := n.addBroker(2, "PLAINTEXT")
	c := n.conn("PLAINTEXT")
	to := target{topic: "t", id: c.createAssigned("t", []int32{2})}
	produced := ask[*kmsg.ProduceResponse](c, to.produce(12)[0])
	if p := produced.Topics[0].Partitions[0]; p.CurrentLeader.LeaderID != 2 || len(produced.Brokers) != 1 || produced.Brokers[0].Host != "broker.invalid" {
		t.Errorf("Produce: %+v", produced)
	}
	r := followerFetch(b, to.id)
	r.ReplicaState = kmsg.NewFetchRequestReplicaState()
	fetched := ask[*kmsg.FetchResponse](c, r)
	if p := fetched.Topics[0].Partitions[0]; p.CurrentLeader.LeaderID != 2 || len(fetched.Brokers) != 1 || fetched.Brokers[0].Host != "broker.invalid" {
		t.Errorf("Fetch: %+v", fetched)
	}
}
