package node

import (
	"fmt"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/kraft/metadata/image"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// requestTopic sends this broker a metadata request that allows the creation of a topic.
func (f *fixture) requestTopic(topic string) {
	f.t.Helper()
	client, done := f.client()
	defer done()
	req := kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation = true
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	_, err := req.RequestWith(testwait.Context(f.t), client.SeedBrokers()[0])
	noError(f.t, err)
}

// awaitShape returns the partitions and the replication factor of a topic, as "6x3".
func (f *fixture) awaitShape(name string) string {
	f.t.Helper()
	var topic *image.Topic
	testwait.Until(f.t, name+" exists", func() bool {
		topic = f.Image().Topics.ByName(name)
		return topic != nil
	})
	partitions := 0
	for range topic.All() {
		partitions++
	}
	return fmt.Sprintf("%dx%d", partitions, len(f.partition(name).Replicas))
}

// KAFKA-19655
func TestAutoCreatedTopicHasTheValuesThatAreSetOnItsBroker(t *testing.T) {
	p := newPlan(t, 1, "controller", "broker", "broker", "broker", "broker")
	nodes := map[int]*fixture{}
	for id, settings := range map[int][]string{
		1: {"num.partitions=4", "default.replication.factor=2"},
		2: {"num.partitions=6", "default.replication.factor=3"},
		3: nil,
		4: {"num.partitions=1"},
		5: {"default.replication.factor=5"},
	} {
		n := p.launch(id, append(settings, autoCreate)...)
		t.Cleanup(func() { _ = n.Kill() })
		nodes[id] = n
	}
	for _, n := range nodes {
		n.awaitServing()
	}
	for id, want := range map[int]string{2: "6x3", 3: "4x2", 4: "1x2"} {
		topic := fmt.Sprint("through-", id)
		nodes[id].requestTopic(topic)
		if got := nodes[id].awaitShape(topic); got != want {
			t.Errorf("%s is %s, want %s", topic, got, want)
		}
	}
	_, err := nodes[2].adminClient().CreateTopic(testwait.Context(t), -1, -1, nil, "requested")
	noError(t, err)
	if got := nodes[2].awaitShape("requested"); got != "4x2" {
		t.Errorf("CreateTopics gives %s, want the controller's 4x2", got)
	}
	nodes[5].requestTopic("too-many")
	nodes[5].log.Await(t, "setting=default.replication.factor\n")
}
