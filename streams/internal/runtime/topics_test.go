package runtime

import (
	"maps"
	"math"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
	"barnabas/streams/internal/config"
	"barnabas/streams/internal/graph"
	"barnabas/streams/internal/task"
)

func TestInternalTopicsKeepWhatTheApplicationStillNeeds(t *testing.T) {
	c, err := config.Parse(client.Properties{"application.id": "app", "replication.factor": "3", "topic.min.insync.replicas": "2"}, config.Options{})
	check(t, err)
	sub := &graph.Subtopology{Sinks: []*graph.Sink{{Topic: task.Topic{Name: "r", Internal: true}}, {Topic: task.Topic{Name: "out"}}}}
	sub.Stores = []*task.StoreSpec{{Name: "table"}, {Name: "windows", Retention: time.Second}, {Name: "join", Retention: time.Second, Duplicates: true}, {Name: "global", Global: true}}
	got := map[string]string{}
	for name, topic := range New(c, &graph.Topology{Subtopologies: []*graph.Subtopology{sub}}).internalTopics(nil) {
		got[name] = topic.Configs["cleanup.policy"] + " " + topic.Configs["retention.ms"]
		if topic.ReplicationFactor != 3 || topic.Configs["min.insync.replicas"] != "2" || topic.Configs["message.timestamp.type"] != "CreateTime" {
			t.Errorf("got %+v", topic)
		}
	}
	want := map[string]string{"app-r": "delete -1", "app-table-changelog": "compact ", "app-windows-changelog": "compact,delete 86401000", "app-join-changelog": "delete 86401000"}
	if !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLimitsAreThoseOfTheTopicAndTheProducer(t *testing.T) {
	m := newMembership(t)
	m.config.Producer = client.Properties{"max.request.size": "5000"}
	m.facts.configs = map[string]map[string]string{
		"strict": {"max.message.bytes": "4000", "cleanup.policy": "compact,delete", "message.timestamp.type": "CreateTime",
			"message.timestamp.before.max.ms": "1", "message.timestamp.after.max.ms": "2"},
		"lenient": {"max.message.bytes": "6000", "cleanup.policy": "delete", "message.timestamp.type": "LogAppendTime", "message.timestamp.after.max.ms": "2"},
	}
	for topic, want := range map[string]task.Limits{
		"strict":  {MaxBytes: 4000, Compacted: true, MaxBeforeMs: 1, MaxAfterMs: 2},
		"lenient": {MaxBytes: 5000, MaxBeforeMs: math.MaxInt64, MaxAfterMs: math.MaxInt64},
	} {
		if got := m.limits(t.Context(), topic); got != want {
			t.Errorf("%s: got %+v, want %+v", topic, got, want)
		}
	}
}

func TestFingerprintChangesWithTheSizeOfASource(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t, kafkatest.Topic("in", 2)).Addr())
	r.topology = newStatelessMembership(t).topology
	before, err := r.prepareTopics(t.Context())
	check(t, err)
	check(t, r.admin.CreatePartitions(t.Context(), client.NewPartitions{Topic: "in", Total: 3}))
	after := before
	stepUntil(t, "the topic has grown", func() {
		after, err = r.prepareTopics(t.Context())
		check(t, err)
	}, func() bool { return len(r.tasksOf(after)) == 3 })
	if after.fingerprint == before.fingerprint {
		t.Error("the fingerprint has not changed")
	}
	if inputs := r.sourcesOf(before, task.ID{Partition: 2}); len(inputs) > 0 {
		t.Errorf("a task reads %v of a topic with two partitions", inputs)
	}
}
