package node

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/internal/broker/share/inflight"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"
)

// rejecter is a share consumer of one broker that needs no group coordinator.
type rejecter struct {
	*fixture
	conn  *kgo.Client
	key   sharestate.Key
	epoch int32
}

func (f *fixture) rejecter(key sharestate.Key) *rejecter {
	conn, _ := f.client()
	return &rejecter{fixture: f, conn: conn, key: key}
}

// fetch rejects offsets and then fetches. It returns the number of acquired ranges.
func (r *rejecter) fetch(rejected ...int64) int {
	r.t.Helper()
	var partition kmsg.ShareFetchRequestTopicPartition
	for _, offset := range rejected {
		partition.AcknowledgementBatches = append(partition.AcknowledgementBatches, kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
			FirstOffset: offset, LastOffset: offset, AcknowledgeTypes: []int8{inflight.Reject},
		})
	}
	req := &kmsg.ShareFetchRequest{
		GroupID: &r.key.Group, MemberID: new("member"), ShareSessionEpoch: r.epoch, MaxWaitMillis: 10, MaxBytes: 1 << 20, MaxRecords: 10, BatchSize: 10,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: r.key.TopicID, Partitions: []kmsg.ShareFetchRequestTopicPartition{partition}}},
	}
	r.epoch++
	resp, err := req.RequestWith(testwait.Context(r.t), r.conn.SeedBrokers()[0])
	if err != nil || resp.ErrorCode != 0 {
		r.t.Fatalf("%v, %+v", err, resp)
	}
	if len(resp.Topics) == 0 {
		return 0
	}
	got := resp.Topics[0].Partitions[0]
	if got.AcknowledgeErrorCode != 0 {
		r.t.Fatal(kafka.ErrorCode(got.AcknowledgeErrorCode))
	}
	return len(got.AcquiredRecords)
}

// setDeadLetterConfig sets "key=value" pairs and waits until this broker has them.
func (f *fixture) setDeadLetterConfig(resource image.ConfigResource, pairs ...string) {
	f.t.Helper()
	change := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceType(resource.Type), ResourceName: resource.Name}
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		change.Configs = append(change.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value})
	}
	c, closeClient := f.client()
	defer closeClient()
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{change}}
	if resp, err := req.RequestWith(testwait.Context(f.t), c.SeedBrokers()[0]); err != nil || resp.Resources[0].ErrorCode != 0 {
		f.t.Fatalf("%v, %+v", err, resp)
	}
}

// wantLetters reads a topic until it has had letters with the given values and offset headers.
func (f *fixture) wantLetters(topic string, want string) {
	f.t.Helper()
	c, closeClient := f.client(kgo.ConsumeTopics(topic))
	defer closeClient()
	var got []string
	for len(got) < len(strings.Fields(want)) {
		fetches := c.PollFetches(testwait.Context(f.t))
		if err := fetches.Err(); err != nil {
			f.t.Fatal(err)
		}
		fetches.EachRecord(func(r *kgo.Record) { got = append(got, fmt.Sprintf("%s@%s", r.Value, r.Headers[2].Value)) })
	}
	if strings.Join(got, " ") != want {
		f.t.Fatalf("%s has the letters %v, want %s", topic, got, want)
	}
}

// KAFKA-20672: the leader dies after a record is stored as Archiving, and before its letter is written.
func TestDeadLetterReachesAnotherBrokerAndSurvivesItsLeader(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 1, "controller", "broker", "broker")
	nodes := map[int]*fixture{}
	for id := 1; id <= 3; id++ {
		n := p.launch(id, "share.coordinator.state.topic.num.partitions=1", "share.coordinator.state.topic.replication.factor=2",
			"share.coordinator.state.topic.min.isr=1")
		t.Cleanup(func() { _ = n.Kill() })
		nodes[id] = n
	}
	for _, n := range nodes {
		n.awaitServing()
	}
	c, closeClient := nodes[2].client()
	create := &kmsg.CreateTopicsRequest{TimeoutMillis: limitMillis}
	for name, replicas := range map[string][]int32{"jobs": {2, 3}, "dlq.jobs": {3}} {
		create.Topics = append(create.Topics, kmsg.CreateTopicsRequestTopic{
			Topic: name, NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}},
		})
	}
	if _, err := create.RequestWith(testwait.Context(t), c); err != nil {
		t.Fatal(err)
	}
	closeClient()
	letters := image.ConfigResource{Type: image.TopicResource, Name: "dlq.jobs"}
	nodes[2].setDeadLetterConfig(letters, "errors.deadletterqueue.group.enable=true")
	nodes[2].setDeadLetterConfig(image.ConfigResource{Type: image.GroupResource, Name: "g"},
		"share.auto.offset.reset=earliest", "errors.deadletterqueue.topic.name=dlq.jobs", "errors.deadletterqueue.copy.record.enable=true")
	nodes[2].produce("jobs", 10, 2)
	key := sharestate.Key{Group: "g", TopicID: nodes[2].topicID("jobs")}
	nodes[2].shareStore().initialize(key)

	first := nodes[2].rejecter(key)
	testwait.Until(t, "records", func() bool { return first.fetch() > 0 })
	first.fetch(0)
	nodes[3].wantLetters("dlq.jobs", "10@0")

	// A compacted topic refuses the next letter, which has no key.
	nodes[3].setDeadLetterConfig(letters, "cleanup.policy=compact")
	first.fetch(1)
	testwait.Until(t, "a refused letter", func() bool { return nodes[2].broker.deadLetters.Stats().Failures > 0 })
	if err := nodes[2].Kill(); err != nil {
		t.Fatal(err)
	}
	nodes[3].setDeadLetterConfig(letters, "cleanup.policy=delete")
	second := nodes[3].rejecter(key)
	testwait.Until(t, "the letter", func() bool {
		if second.fetch() > 0 {
			t.Fatal("a rejected record is delivered again")
		}
		return nodes[3].broker.deadLetters.Stats().Written > 0
	})
	nodes[3].wantLetters("dlq.jobs", "10@0 11@1")
}

func TestDeadLetterTopicIsCreatedOnlyOnRequestAndAtLevelTwo(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), autoCreate, "share.coordinator.state.topic.num.partitions=1")
	n.create("jobs", 1, nil)
	n.setDeadLetterConfig(image.ConfigResource{Type: image.GroupResource, Name: "g"}, "share.auto.offset.reset=earliest", "errors.deadletterqueue.topic.name=dlq.jobs")
	n.produce("jobs", 0, 3)
	key := sharestate.Key{Group: "g", TopicID: n.topicID("jobs")}
	n.shareStore().initialize(key)
	r := n.rejecter(key)
	testwait.Until(t, "records", func() bool { return r.fetch() > 0 })

	r.fetch(0)
	n.awaitLines("\nbarnabas_share_dead_letters_dropped_total 1\n")

	n.setDeadLetterConfig(image.ConfigResource{Type: image.BrokerResource}, "errors.deadletterqueue.auto.create.topics.enable=true")
	r.fetch(1)
	n.topicID("dlq.jobs")
	n.wantLetters("dlq.jobs", "@1")

	downgrade := &kmsg.UpdateFeaturesRequest{TimeoutMillis: limitMillis, FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{
		{Feature: "share.version", MaxVersionLevel: 1, UpgradeType: 2},
	}}
	if resp, err := downgrade.RequestWith(testwait.Context(t), r.conn); err != nil || resp.ErrorCode != 0 {
		t.Fatalf("%v, %+v", err, resp)
	}
	r.fetch(2)
	testwait.Until(t, "three archived records", func() bool { return n.broker.shares.Stats().Archived == 3 })
	testwait.Until(t, "the written letter is counted", func() bool { return n.broker.deadLetters.Stats().Written > 0 })
	if st := n.broker.deadLetters.Stats(); st.Written != 1 || st.Dropped != 1 {
		t.Errorf("at share.version 1 the counts are %+v", st)
	}
}
