package backups

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/protocol/kafka"
	"barnabas/kafkatest"
)

func startGroupSite(t *testing.T, options ...kafkatest.Option) *site {
	return startSite(t, append(options,
		kafkatest.Config("share.coordinator.state.topic.num.partitions", "1"),
		kafkatest.Config("share.coordinator.state.topic.replication.factor", "1"),
		kafkatest.Config("group.share.min.heartbeat.interval.ms", "50"),
		kafkatest.Config("group.share.heartbeat.interval.ms", "50"),
		kafkatest.Config("group.share.assignment.interval.ms", "0"),
		kafkatest.Config("group.streams.initial.rebalance.delay.ms", "0"),
		kafkatest.Config("group.streams.assignment.interval.ms", "0"))...)
}

func (s *site) setStart(group, topic string, offset int64) {
	s.t.Helper()
	testwait.Until(s.t, "the start offset", func() bool {
		err := groupadmin.AlterShareOffsets(s.t.Context(), s.Conn, group, map[client.TopicPartition]int64{{Topic: topic}: offset})
		if !errors.Is(err, client.ErrUnknownTopic) {
			check(s.t, err)
		}
		return err == nil
	})
}

func (s *site) starts(group string) string {
	var starts []string
	for _, o := range must(groupadmin.DescribeShareOffsets(s.t.Context(), s.Conn, group)) {
		starts = append(starts, fmt.Sprintf("%s:%d", o.Partition, o.StartOffset))
	}
	return strings.Join(starts, " ")
}

func (s *site) wantStarts(group, want string) {
	s.t.Helper()
	if got := s.starts(group); got != want {
		s.t.Errorf("share group %s starts at %q, want %q", group, got, want)
	}
}

// take joins a share group and polls until it has n records.
func (s *site) take(group, topic string, n int) (*client.ShareConsumer, []*client.ShareRecord) {
	consumer := must(client.NewShareConsumer(client.Properties{"bootstrap.servers": s.node.Addr(), "group.id": group, "fetch.max.wait.ms": "20"}))
	check(s.t, consumer.Subscribe([]string{topic}))
	var records []*client.ShareRecord
	ctx := testwait.Context(s.t)
	for len(records) < n {
		records = append(records, must(consumer.Poll(ctx))...)
	}
	return consumer, records
}

func TestShareGroupsComeBack(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	old := startGroupSite(t)
	old.fill("jobs")
	old.create("table", 1, "cleanup.policy=compact")
	old.create("dlq.jobs", 1, "errors.deadletterqueue.group.enable=true")
	old.send(old.producer(nil), "table", "deleted", "a", "b")
	check(t, old.Admin.AlterConfigs(ctx, client.ConfigChanges{client.TopicConfigs("table"): {client.Set("cleanup.policy", "compact,delete")}}))
	testwait.Until(t, "the deletion", func() bool {
		_, err := old.Admin.DeleteRecords(ctx, map[client.TopicPartition]int64{{Topic: "table"}: 1})
		return err == nil
	})
	check(t, old.Admin.AlterConfigs(ctx, client.ConfigChanges{client.GroupConfigs("workers"): {client.Set("errors.deadletterqueue.topic.name", "dlq.jobs")}}))
	old.setStart("workers", "jobs", 0)
	old.setStart("ahead", "jobs", 7)
	old.setStart("ahead", "table", 2)
	old.setStart("ahead", "dlq.jobs", 9)
	old.setStart("unread", "jobs", -1)
	consumer, records := old.take("workers", "jobs", 7)
	for _, r := range records {
		if r.Record.Offset != 2 {
			check(t, r.Accept())
		}
	}
	check(t, consumer.Commit(ctx))
	old.wantStarts("workers", "jobs-0:2")
	if lacks := old.addTieredPoint().Lacks; len(lacks) > 0 {
		t.Errorf("the point lacks %q", lacks)
	}
	check(t, consumer.Close())

	s := startGroupSite(t)
	command := "restore --execute --from " + old.config
	s.run(command+" --topic jobs --as skipped --skip-offsets", 2, "the offsets of 0 groups")
	s.wantStarts("workers", "")
	s.run(command, 2, "the offsets of 3 groups", "Share group unread had no start offset for 1 of the partitions of topic jobs")
	s.wantStarts("ahead", "dlq.jobs-0:0 jobs-0:7 table-0:2") // The marker that ends jobs has offset 6.
	s.wantStarts("unread", "jobs-0:0")
	consumer, records = s.take("workers", "jobs", 4)
	var got []string
	for _, r := range records {
		got = append(got, string(r.Record.Key))
	}
	check(t, consumer.Close())
	if !slices.Equal(got, []string{"pad2", "pad3", "pad4", "pad5"}) {
		t.Errorf("the group got %s", got)
	}
	for step, interrupted := 1, true; interrupted; step++ {
		name := fmt.Sprint("copy", step)
		interrupted = s.restoreUntil(step, old, "table", name, nil)
		s.restoreUntil(0, old, "table", name, nil)
		if got := s.starts("ahead"); !strings.Contains(got, name+"-0:2 ") {
			t.Errorf("after an interruption at step %d, the group starts at %s", step, got)
		}
	}
}

func TestShareOffsetsWaitForTheTarget(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	old := startGroupSite(t)
	old.fill("jobs")
	for _, group := range []string{"busy", "own", "taken", "unset"} {
		old.setStart(group, "jobs", 1)
	}
	old.addTieredPoint()

	s := startGroupSite(t)
	command := "restore --execute --from " + old.config
	check(t, s.Admin.UpdateFeatures(ctx, client.SafeDowngrade, map[string]int16{kafka.FeatureShare: 0}))
	s.run(command, 1, "has not enabled share groups", "--feature share.version=2", "nothing was changed")
	s.run(command+" --topic jobs --as skipped --skip-offsets", 2)
	check(t, s.Admin.UpdateFeatures(ctx, client.Upgrade, map[string]int16{kafka.FeatureShare: 2}))
	testwait.Until(t, "the feature", func() bool {
		_, err := groupadmin.DescribeShareOffsets(ctx, s.Conn, "busy")
		return err == nil
	})

	s.setStart("busy", "skipped", 0)
	consumer, _ := s.take("busy", "skipped", 1)
	s.commit("taken", "skipped", 0)
	s.run(command, 1, "Warning: Group busy has members", "share group busy: it has members",
		"Warning: Group taken has another type in the target (Classic)", "share group taken: a group of another type")
	s.wantStarts("own", "jobs-0:1")
	s.setStart("own", "jobs", 4)
	s.setStart("unset", "jobs", -1)
	check(t, consumer.Close())
	check(t, s.Admin.DeleteConsumerGroups(ctx, "taken"))
	s.run(command, 2, "Share group own has its own start offsets for 1 restored partitions")
	s.wantStarts("busy", "jobs-0:1 skipped-0:0")
	s.wantStarts("own", "jobs-0:4")
	s.wantStarts("taken", "jobs-0:1")
	s.wantStarts("unset", "jobs-0:1")
}

func TestShareOffsetsNeedPermissions(t *testing.T) {
	t.Parallel()
	open := authorizer("allow.everyone.if.no.acl.found", "true")
	groupACL := func(permission, operation string) client.ACL {
		return client.ACL{ResourceType: "GROUP", ResourceName: "workers", PatternType: "LITERAL", Principal: "User:ANONYMOUS", Host: "*", Operation: operation, Permission: permission}
	}
	old := startGroupSite(t, open...)
	old.create("jobs", 1)
	old.setStart("workers", "jobs", 0)
	old.createACLs(groupACL("ALLOW", "DESCRIBE"), groupACL("ALLOW", "DESCRIBE_CONFIGS"))
	testwait.Until(t, "the ACLs", func() bool { return len(must(old.Admin.DescribeACLs(t.Context(), client.ACLFilter{}))) == 2 })
	old.copyAll()
	old.createACLs(groupACL("DENY", "DESCRIBE"))
	testwait.Until(t, "the denial", func() bool {
		_, err := groupadmin.DescribeShareOffsets(t.Context(), old.Conn, "workers")
		return errors.Is(err, kerr.GroupAuthorizationFailed)
	})
	wantTexts(t, old.copyAll().Lacks, "the start offsets of share group workers")

	s := startGroupSite(t, open...)
	command := "restore --execute --generation 1 --from " + old.config
	s.run(command, 1, "the offsets of share group workers", "authorization failed")
	s.createACLs(groupACL("ALLOW", "READ"))
	testwait.Until(t, "the ACL", func() bool { return len(must(s.Admin.DescribeACLs(t.Context(), client.ACLFilter{}))) == 3 })
	s.run(command, 0)
	s.wantStarts("workers", "jobs-0:0")
}

// joinStreams joins a streams group that reads one topic, and returns the member's epoch once it has a task.
func (s *site) joinStreams(group, topic string) (epoch int32) {
	request := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	request.Group = group
	request.MemberID = "m"
	request.ProcessID = new("p")
	request.RebalanceTimeoutMillis = 60_000
	request.ActiveTasks = []kmsg.TaskIDs{}
	request.StandbyTasks = []kmsg.TaskIDs{}
	request.WarmupTasks = []kmsg.TaskIDs{}
	request.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
		{SubtopologyID: "0", SourceTopics: []string{topic}},
	}}
	must(s.Admin.ListConsumerGroupOffsets(s.t.Context(), group)) // It waits for the coordinator.
	testwait.Until(s.t, "a task", func() bool {
		response := must(request.RequestWith(s.t.Context(), s.Conn.Engine.SeedBrokers()[0]))
		check(s.t, kerr.ErrorForCode(response.ErrorCode))
		epoch = response.MemberEpoch
		return len(response.ActiveTasks) > 0
	})
	return epoch
}

func TestAStreamsGroupStartsOnItsRestoredOffsets(t *testing.T) {
	t.Parallel()
	old := startGroupSite(t)
	old.fill("in")
	commit := kmsg.NewPtrOffsetCommitRequest()
	commit.Group = "app"
	commit.MemberID = "m"
	commit.Generation = old.joinStreams("app", "in")
	commit.Topics = []kmsg.OffsetCommitRequestTopic{{
		Topic:      "in",
		TopicID:    must(old.Topic(t.Context(), "in")).ID,
		Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 3, LeaderEpoch: -1}},
	}}
	check(t, kerr.ErrorForCode(must(commit.RequestWith(t.Context(), old.Conn.Engine)).Topics[0].Partitions[0].ErrorCode))
	old.addTieredPoint()

	s := startGroupSite(t)
	s.run("restore --execute --from "+old.config, 2)
	s.joinStreams("app", "in")
	if groups := must(s.Admin.ListGroups(t.Context(), client.GroupFilter{})); len(groups) != 1 || groups[0].Type != "Streams" {
		t.Errorf("the groups are %+v", groups)
	}
	s.wantOffset("app", "in", 3)
	s.run("restore --execute --topic in --as copy --from "+old.config, 1, "Warning: Group app has members", "group app: it has members")
}
