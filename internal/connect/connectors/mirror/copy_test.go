package mirror

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/protocol/kafka"
	"barnabas/kafkatest"
)

func TestCopyKeepsEveryPartOfARecord(t *testing.T) {
	task := &sourceTask{sourceConnector: configured(t)}
	p := &partitionCopy{Topic: "t", Partition: 3, remote: "A.t"}
	records := []*client.Record{
		{Key: []byte("k"), Value: []byte("v"), Timestamp: time.UnixMilli(5), Headers: []client.Header{{Key: "h", Value: []byte("1")}, {Key: "h"}}},
		{Key: []byte{}, Timestamp: time.UnixMilli(0), Headers: []client.Header{{Key: "", Value: []byte{}}}},
		{Value: []byte{}, Timestamp: time.UnixMilli(7)},
	}
	var worker connectortest.Source
	must(t, worker.Poll(t.Context(), pollFunc(func(batch connect.Batch) error { return task.copy(batch, p, records) })))
	var got []*client.Record
	for _, r := range worker.Records {
		copied := &client.Record{Key: r.Key.Bytes(), Value: r.Value.Bytes(), Timestamp: r.Timestamp}
		for _, h := range r.Headers {
			copied.Headers = append(copied.Headers, client.Header{Key: h.Key, Value: h.Value.Bytes()})
		}
		got = append(got, copied)
		if r.Topic != "A.t" || r.Partition == nil || *r.Partition != 3 {
			t.Errorf("a record goes to %s, %v", r.Topic, r.Partition)
		}
	}
	if !reflect.DeepEqual(got, records) {
		t.Errorf("the copies are %+v", worker.Records)
	}
}

func TestTaskStopsRatherThanGuessWhereToContinue(t *testing.T) {
	t.Parallel()
	a := newSite(t, kafkatest.Topic("t", 1))
	a.write("t", 0, "a")
	for _, offset := range []any{"0", 100} {
		var worker connectortest.Source
		worker.SetOffset(connect.Position{"cluster": "A", "topic": "t", "partition": 0}, connect.Position{"offset": offset})
		source, err := worker.Open(t.Context(), configured(t, "source.cluster.bootstrap.servers", a.Addr(), partitionsKey, "t-0", "source.consumer.auto.offset.reset", "none",
			"emit.offset-syncs.enabled", "false", "sync.topic.configs.enabled", "false", "sync.topic.acls.enabled", "false"))
		if err == nil {
			err = errors.Join(worker.PollUntil(t.Context(), source, func() bool { return len(worker.Marks) > 0 }), source.Close())
		}
		if !connect.IsFatal(err) || (offset == "0" && !strings.Contains(err.Error(), "stored offset")) {
			t.Errorf("the offset %#v: %v", offset, err)
		}
	}
}

func TestDenialsAreCopiedUnchanged(t *testing.T) {
	for _, operation := range []string{"READ", "WRITE", "ALL"} {
		got, err := configured(t).remoteACLs([]client.ACL{{ResourceName: "t", Operation: operation, Permission: "DENY"}})
		if want := []client.ACL{{ResourceName: "A.t", Operation: operation, Permission: "DENY"}}; err != nil || !slices.Equal(got, want) {
			t.Errorf("got %v, %v", got, err)
		}
	}
}

func TestOnlyMirrorMakersOwnTopicsAndChosenConfigurationsAreCreated(t *testing.T) {
	t.Parallel()
	// The source is a standby, whose keys would hold the remote topic too.
	a := newSite(t, kafkatest.Topic("t", 1, "retention.ms=-1", "message.timestamp.type=LogAppendTime",
		kafka.RestoreInProgressKey+"=true", kafka.RestoreFollowsKey+"=npRIs8SrQSeJeDnISxusFA", kafka.RestoreReadableKey+"=true"))
	c := configured(t, "source.cluster.bootstrap.servers", a.Addr(), "target.cluster.bootstrap.servers", a.Addr(),
		"topics", "t", "replication.factor", "1", "offset-syncs.topic.replication.factor", "1")
	testwait.Equal(t, "a plan", "<nil>", func() string {
		_, err := c.Plan(t.Context(), 1)
		return fmt.Sprint(err)
	})
	for topic, want := range map[string]string{"A.t": "retention.ms=-1 ", "mm2-offset-syncs.B.internal": "cleanup.policy=compact "} {
		testwait.Equal(t, "the topic's configuration", want, func() (own string) {
			described, err := describeConfigs(t.Context(), a.admin, []string{topic})
			must(t, err)
			for _, e := range described[client.TopicConfigs(topic)] {
				if e.Source == "DYNAMIC_TOPIC_CONFIG" {
					own += e.Name + "=" + e.Value + " "
				}
			}
			return own
		})
	}
}

func TestRestartedCheckpointTaskContinuesFromItsCheckpoints(t *testing.T) {
	t.Parallel()
	a := newSite(t, kafkatest.Topic("t", 1), kafkatest.Topic("A.t", 1), kafkatest.Topic("A.checkpoints.internal", 1), kafkatest.Topic("mm2-offset-syncs.B.internal", 1))
	p := client.TopicPartition{Topic: "t"}
	key := checkpointKey{group: "g", Topic: "A.t"}
	_, err := a.producer.SendSync(t.Context(), client.ProducerRecord{Topic: "A.checkpoints.internal", Key: key.encode(),
		Value: checkpoint{upstream: 60, downstream: 30}.encode()})
	must(t, err)
	a.commit("g", "A.t", 30)
	source, err := new(connectortest.Source).Open(t.Context(), connectortest.New[connect.SourceConnector](t, Plugins(), "MirrorCheckpointConnector", map[string]string{
		"source.cluster.alias": "A", "target.cluster.alias": "B", "source.cluster.bootstrap.servers": a.Addr(), "target.cluster.bootstrap.servers": a.Addr(), groupsKey: "g"}))
	must(t, err)
	defer func() { must(t, source.Close()) }()
	task := source.(*checkpointTask)
	addSync := func(upstream, downstream int64) {
		task.addSync(&client.Record{Key: appendPartition(nil, p), Value: offsetPair{upstream: upstream, downstream: downstream}.append(nil)})
	}
	expect := func(upstream int64, want checkpoint) {
		t.Helper()
		must(t, a.admin.AlterConsumerGroupOffsets(t.Context(), "g", client.Offsets{p: {Offset: upstream, Metadata: "m"}}))
		if _, err := task.translateAll(t.Context()); err != nil || task.current[key] != want {
			t.Fatalf("at %d the checkpoint is %+v, want %+v (%v)", upstream, task.current[key], want, err)
		}
	}
	addSync(0, 0)
	addSync(100, 50)
	// The remaining syncs translate less exactly than those before the restart did.
	expect(70, checkpoint{upstream: 60, downstream: 30})
	// The group has rewound, and the offset in the target is still the task's own.
	expect(10, checkpoint{upstream: 10, downstream: 1, metadata: "m"})
	must(t, task.commitOffsets(t.Context()))
	if got := a.committed("g", "A.t")(); got != "1" {
		t.Errorf("the offset in the target is %s", got)
	}
	expect(100, checkpoint{upstream: 100, downstream: 50, metadata: "m"})
	// The remote topic is created again, and grows beyond the old checkpoint.
	addSync(100, 0)
	addSync(200, 100)
	expect(110, checkpoint{upstream: 110, downstream: 1, metadata: "m"})
}
