package task

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/testwait"
)

func TestOwnedSinkReadsOnlyWhileItsOwnerMay(t *testing.T) {
	w := newOwnedWorld(t, "offset.flush.interval.ms=600000")
	config := ofShop(sinkConfig("errors.tolerance=all"))
	w.produce("data", 0, "a")
	w.start(config)
	w.awaitStatus(Failed, "User:shop", "READ on TOPIC:data", "barnabas acl create shop --allow read --topic data")
	if got := w.got(); got != "" {
		t.Fatalf("the sink has got %q without the right", got)
	}
	w.grant("READ TOPIC data")
	w.awaitReceived("a")
	w.revoke("READ TOPIC data")
	w.awaitStatus(Failed, "READ on TOPIC:data") // while it is idle
	if offset := w.offset(config); offset != "1" {
		t.Fatalf("the position is %q", offset)
	}
	w.produce("data", 0, "b")
	w.grant("READ TOPIC data")
	w.awaitReceived("a b")
}

func TestOwnedSinkGetsNoRecordAfterARevocation(t *testing.T) {
	w := newOwnedWorld(t)
	w.grant("READ TOPIC data", "READ TOPIC absent")
	w.produce("data", 0, "a")
	w.start(ofShop(sinkConfig("topics=data,absent")))
	w.awaitReceived("a")
	if _, err := w.kafka.Admin.DescribeTopics(t.Context(), "absent"); !errors.Is(err, client.ErrUnknownTopic) {
		t.Errorf("the sink has created its topic (%v)", err)
	}
	w.revoke("READ TOPIC data")
	w.produce("data", 0, "b")
	w.awaitStatus(Failed, "READ on TOPIC:data")
	if got := w.got(); got != "a" {
		t.Errorf("the sink has got %q", got)
	}
}

func TestOwnedPatternFollowsTheOwnersRights(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			w := newOwnedWorld(t, "consumer.metadata.max.age.ms=100", "consumer.group.protocol="+protocol)
			w.grant("READ TOPIC data", "READ TOPIC configs", "READ TOPIC offsets")
			w.produce("configs", 0, "secret")
			w.produce("dogs", 0, "x")
			w.produce("data", 0, "a")
			w.start(ofShop(sinkConfig("topics=", "topics.regex=.*")))
			w.awaitReceived("a")
			w.grant("READ TOPIC dogs")
			w.awaitReceived("a x")
			w.revoke("READ TOPIC dogs")
			w.produce("dogs", 0, "y")
			w.produce("data", 0, "b")
			w.awaitReceived("a x b")
			w.grant("READ TOPIC dogs")
			w.awaitReceived("a x b y")
		})
	}
}

func TestOwnedSinkRefusesAPartitionThatItsGroupAssigns(t *testing.T) {
	w := newOwnedWorld(t)
	w.grant("READ TOPIC data")
	c, err := w.runner.usable(ofShop(sinkConfig()))
	must(t, err)
	s := &sink{attempt: &attempt{owner: &Task{runner: w.runner, stopping: t.Context()}, connector: c}}
	must(t, s.checkAssigned([]client.TopicPartition{{Topic: "data"}}))
	if err := s.checkAssigned([]client.TopicPartition{{Topic: "data"}, {Topic: "dogs"}}); !connect.IsFatal(err) {
		t.Errorf("got %v", err)
	}
}

func TestEachNamedResourceNeedsItsRight(t *testing.T) {
	w := newOwnedWorld(t)
	w.poll = emit("a")
	w.grant("READ TOPIC data", "ALL TOPIC configs", "ALL TOPIC offsets", "ALL TOPIC _schemas", "WRITE TOPIC new-letters", "WRITE TOPIC write-only", "READ TOPIC read-only",
		"READ TOPIC new-offsets", "WRITE TOPIC new-offsets", "ALL TOPIC closed", "CREATE TOPIC creatable")
	w.kafka.AddACLs(t, "shop DENY READ TOPIC closed", "shop DENY CREATE TOPIC fixed")
	for _, row := range []struct {
		config map[string]string
		want   string
	}{
		{sinkConfig("topics=data,dogs"), "lacks READ on TOPIC:dogs"},
		{sinkConfig("topics=closed"), "an ACL denies it"},
		{sinkConfig("topics=configs"), "cannot have READ on TOPIC:configs"},
		{sinkConfig("topics=offsets"), "cannot have READ on TOPIC:offsets"},
		{sinkConfig("topics=_schemas"), "cannot have READ on TOPIC:_schemas"},
		{sinkConfig("errors.deadletterqueue.topic.name=dogs"), "lacks WRITE on TOPIC:dogs"},
		{sinkConfig("errors.deadletterqueue.topic.name=offsets"), "cannot have WRITE on TOPIC:offsets"},
		{sinkConfig("errors.deadletterqueue.topic.name=new-letters"), "lacks CREATE on TOPIC:new-letters"},
		{sinkConfig("consumer.override.group.id=bank's"), `--allow read --group 'bank'\''s'`},
		{sinkConfig("consumer.override.group.id=connect-other"), "lacks READ on GROUP:connect-other"},
		{sinkConfig("errors.deadletterqueue.topic.name=absent"), "--allow write,create --topic absent"},
		{sinkConfig("errors.deadletterqueue.topic.name=creatable"), "--allow write --topic creatable"},
		{sinkConfig("errors.deadletterqueue.topic.name=fixed"), "--allow write --topic fixed"},
		{sourceConfig("offsets.storage.topic=absent"), "--allow read,write,create --topic absent"},
		{sourceConfig("offsets.storage.topic=write-only"), "lacks READ on TOPIC:write-only"},
		{sourceConfig("offsets.storage.topic=read-only"), "lacks WRITE on TOPIC:read-only"},
		{sourceConfig("offsets.storage.topic=new-offsets"), "lacks CREATE on TOPIC:new-offsets"},
	} {
		task := w.start(ofShop(row.config))
		w.awaitStatus(Failed, row.want)
		task.Stop()
	}
}

func TestOwnedSourceStopsBeforeARecordThatItMayNotWrite(t *testing.T) {
	for _, guarantee := range []string{"at least once", "exactly once"} {
		t.Run(guarantee, func(t *testing.T) {
			w := newOwnedWorld(t)
			w.runner.SetGroupDelivery(connect.Delivery{ExactlyOnce: guarantee == "exactly once"})
			w.grant("WRITE TOPIC data")
			w.poll = emit("data:1", "no name:2", "dogs:3", "data:4")
			config := ofShop(sourceConfig("errors.tolerance=all", "transforms=r", "transforms.r.type=Route"))
			w.start(config)
			w.awaitStatus(Failed, "barnabas acl create shop --allow write,create --topic dogs")
			if offset, written := w.offset(config), len(w.read("dogs")); offset > "2" || written > 0 {
				t.Fatalf("the offset is %q, and %d records are written", offset, written)
			}
			w.grant("WRITE TOPIC dogs")
			w.awaitValues("dogs", "dogs:3")
			w.awaitValues("data", "data:1 data:4")
			w.awaitOffset(config, "4")
			w.locked(func() {
				if last := w.statuses[len(w.statuses)-1]; !strings.HasPrefix(last.Delivery, guarantee) {
					t.Errorf("the status is %v", last)
				}
			})
		})
	}
}

func TestOwnedSourceIsCheckedWithinAPoll(t *testing.T) {
	w := newOwnedWorld(t)
	w.grant("WRITE TOPIC data")
	var revoked atomic.Bool
	w.poll = func(ctx context.Context, _ connect.SourceTask, _ *int64, b connect.Batch) error {
		if err := add(b, "a"); err != nil {
			return err
		}
		for !revoked.Load() && retry.Sleep(ctx, time.Millisecond) {
		}
		return add(b, "b")
	}
	w.start(ofShop(sourceConfig()))
	w.awaitValues("data", "a")
	w.revoke("WRITE TOPIC data")
	revoked.Store(true)
	w.awaitStatus(Failed, "WRITE on TOPIC:data")
	w.awaitValues("data", "a")
}

func TestOwnedSourceCreatesATopicOnlyWithTheRight(t *testing.T) {
	for name, keys := range map[string][]string{
		"by the broker": nil,
		"by the worker": {"topic.creation.default.partitions=1", "topic.creation.default.replication.factor=1"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newOwnedWorld(t)
			w.grant("WRITE TOPIC new*")
			w.poll = emit("new1:a", "new2:b")
			w.start(ofShop(sourceConfig(append(keys, "transforms=r", "transforms.r.type=Route")...)))
			w.awaitStatus(Failed, "the topic new1 does not exist", "--allow create --topic new1")
			must(t, w.kafka.Admin.CreateTopics(t.Context(), client.NewTopic{Name: "new1", Partitions: 1, ReplicationFactor: 1}))
			w.awaitStatus(Failed, "CREATE on TOPIC:new2")
			if _, err := w.kafka.Admin.DescribeTopics(t.Context(), "new2"); !errors.Is(err, client.ErrUnknownTopic) {
				t.Fatalf("the topic was created (%v)", err)
			}
			w.grant("CREATE CLUSTER kafka-cluster")
			w.awaitOffset(sourceConfig(), "2")
		})
	}
}

func TestDeletedOwnerStopsItsConnectors(t *testing.T) {
	w := newOwnedWorld(t)
	w.grant("ALL TOPIC data")
	w.poll = emit("a")
	w.start(ofShop(sourceConfig()))
	w.start(ofShop(sinkConfig()))
	w.awaitReceived("a")
	w.awaitOffset(ofShop(sourceConfig()), "1")
	must(t, w.kafka.Admin.AlterUserSCRAMCredentials(t.Context(), client.DeleteSCRAMPassword("shop", "SCRAM-SHA-512")))
	for range 2 {
		w.awaitStatus(Failed, "User:shop, has been deleted")
	}
	if _, _, err := w.runner.Plan(t.Context(), ofShop(sourceConfig())); err == nil || connect.IsFatal(err) {
		t.Errorf("the plan's error is %v", err)
	}
	// An owner that logs in otherwise has no credential to lose.
	_, _, err := w.runner.Plan(t.Context(), sourceConfig("barnabas.owner=shop"))
	must(t, err)
	_, err = w.runner.ResetOffsets(t.Context(), ofShop(sourceConfig()))
	must(t, err)
}

func TestOffsetsOfAnOwnedSinkNeedTheOwnersRights(t *testing.T) {
	w := newOwnedWorld(t)
	w.grant("READ TOPIC data", "READ GROUP shared")
	must(t, w.kafka.Admin.AlterConsumerGroupOffsets(t.Context(), "shared", client.Offsets{{Topic: "dogs"}: client.At(7)}))
	own := ofShop(sinkConfig())
	shared := ofShop(sinkConfig("consumer.override.group.id=shared"))
	foreign := ofShop(sinkConfig("consumer.override.group.id=bank"))
	alter := func(config map[string]string, topic string, offset map[string]any) error {
		_, err := w.runner.AlterOffsets(t.Context(), config, []Offset{{Partition: map[string]any{"kafka_topic": topic, "kafka_partition": 0}, Offset: offset}})
		return err
	}
	three := map[string]any{"kafka_offset": 3}
	must(t, alter(own, "data", three))
	must(t, alter(shared, "data", three))
	if offsets := w.offset(shared); offsets != "3" {
		t.Errorf("the shared group shows %q", offsets)
	}
	_, listErr := w.runner.Offsets(t.Context(), foreign)
	_, resetErr := w.runner.ResetOffsets(t.Context(), shared)
	_, sourceErr := w.runner.Offsets(t.Context(), ofShop(sourceConfig("offsets.storage.topic=dogs")))
	for _, row := range []struct {
		err  error
		want string
	}{
		{alter(own, "dogs", three), "READ on TOPIC:dogs"},
		{alter(foreign, "data", three), "READ on GROUP:bank"},
		{alter(shared, "data", nil), "DELETE on GROUP:shared"},
		{listErr, "DESCRIBE on GROUP:bank"},
		{resetErr, "DELETE on GROUP:shared"},
		{sourceErr, "READ on TOPIC:dogs"},
	} {
		if row.err == nil || !strings.Contains(row.err.Error(), row.want) {
			t.Errorf("got %v, want %s", row.err, row.want)
		}
	}
	_, err := w.runner.ResetOffsets(t.Context(), own)
	must(t, err)
}

func TestCheckOfARecordDoesNotAllocate(t *testing.T) {
	w := startOwnedWorld(t)
	w.grant("WRITE TOPIC d*")
	c, err := w.runner.usable(ofShop(sourceConfig()))
	must(t, err)
	s := &source{attempt: &attempt{owner: &Task{runner: w.runner, stopping: testwait.Context(t)}, connector: c, topics: map[string]*topic{}}}
	must(t, s.checkOwner())
	if n := testing.AllocsPerRun(1000, func() { must(t, errors.Join(s.checkWrite("data"), s.checkWrite("dogs"), s.checkOwner())) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestRefusalOfADerivedTopicNamesItsKey(t *testing.T) {
	w := newOwnedWorld(t)
	w.poll = emit("beats:1")
	w.start(ofShop(sourceConfig("transforms=r", "transforms.r.type=Route")))
	w.awaitStatus(Failed, "lacks WRITE", "--topic beats\nSet beats.topic.")
	w.grant("WRITE TOPIC beats")
	w.awaitStatus(Failed, "lacks CREATE", "--topic beats\nSet beats.topic.")
}
