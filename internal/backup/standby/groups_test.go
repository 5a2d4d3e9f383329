package standby

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/protocol/kafka"
	"barnabas/kafkatest"
)

// groupPair is a pair whose source has five records in each of the topics orders and audit.
type groupPair struct {
	*pair
	orders, audit state.PartitionID
}

func startGroupPair(t *testing.T, options ...kafkatest.Option) groupPair {
	p := groupPair{pair: startPair(t, append(options,
		kafkatest.Config("share.coordinator.state.topic.num.partitions", "1"),
		kafkatest.Config("share.coordinator.state.topic.replication.factor", "1"))...)}
	p.options.DeletedRetention = DefaultDeletedRetention
	p.orders = p.source.CreateTopic("orders", 1)[0]
	p.audit = p.source.CreateTopic("audit", 1)[0]
	p.appendBatches(p.orders, 5)
	p.appendBatches(p.audit, 5)
	return p
}

// keyOf takes a name that begins with "share" for that of a share group.
func keyOf(group string, id state.PartitionID) state.PositionKey {
	return state.PositionKey{Group: group, Topic: id.Topic, Partition: id.Partition, Share: strings.HasPrefix(group, "share")}
}

func (p groupPair) commitAtSource(group string, id state.PartitionID, offset kafka.Offset) {
	p.source.Other.Positions[keyOf(group, id)] = state.Position{Offset: offset}
}

// sync writes a point, and follows it.
func (p groupPair) sync() Status {
	p.t.Helper()
	p.backUp()
	status := p.followWithStatus()
	p.awaitBroker()
	return status
}

func (p groupPair) promote(s Selection, amend ...func(*PromotionOptions)) {
	p.t.Helper()
	o := p.promotionOptions(s)
	for _, change := range amend {
		change(&o)
	}
	_, err := Promote(p.t.Context(), o)
	check(p.t, err)
	p.awaitBroker()
}

// wantGroup compares a group's mark and positions, as in "followed audit:1 orders:2".
func (p groupPair) wantGroup(id, want string) {
	p.t.Helper()
	table := groupTable{cluster: p.options.Cluster}
	var parts []string
	for partition, position := range must(table.describe(p.t.Context(), []string{id}))[id].positions {
		parts = append(parts, fmt.Sprintf("%s:%d", partition.Topic, position.Offset))
	}
	slices.Sort(parts)
	mark := must(readMarks(p.t.Context(), p.options.Cluster))[id]
	if got := strings.TrimSpace(mark + " " + strings.Join(parts, " ")); got != want {
		p.t.Errorf("group %s is %q, want %q", id, got, want)
	}
}

func (p groupPair) wantReadableTopics(want string) {
	p.t.Helper()
	var readable []string
	for name, config := range must(p.options.Cluster.Configs(p.t.Context(), client.TopicConfigs, []string{"audit", "orders"})) {
		if config.Own[kafka.RestoreReadableKey] == "true" {
			readable = append(readable, name)
		}
	}
	slices.Sort(readable)
	if got := strings.Join(readable, " "); got != want {
		p.t.Errorf("the readable topics are %q, want %q", got, want)
	}
}

// ask sends a request to the only broker, without a retry.
func (p groupPair) ask(request kmsg.Request) kmsg.Response {
	return must(p.options.Cluster.Conn.Engine.SeedBrokers()[0].Request(p.t.Context(), request))
}

// commit returns the code of a commit without a member.
func (p groupPair) commit(group, topic string, offset int64) kafka.ErrorCode {
	request := kmsg.NewPtrOffsetCommitRequest()
	request.Group = group
	request.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: topic, TopicID: must(p.options.Cluster.Topic(p.t.Context(), topic)).ID,
		Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}}}
	return kafka.ErrorCode(p.ask(request).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
}

// protocols are those with which join can join a group.
var protocols = []string{"classic", "consumer", "streams", "share"}

// join returns the code of a request that joins a group. The member does not leave by itself within a test.
func (p groupPair) join(protocol, group string) kafka.ErrorCode {
	switch protocol {
	case "classic":
		request := kmsg.NewPtrJoinGroupRequest()
		request.Group = group
		request.InstanceID = new("static")
		request.SessionTimeoutMillis = 1_800_000
		request.RebalanceTimeoutMillis = 1_800_000
		request.ProtocolType = "other"
		request.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "any"}}
		return kafka.ErrorCode(p.ask(request).(*kmsg.JoinGroupResponse).ErrorCode)
	case "consumer":
		request := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		request.Group = group
		request.MemberID = "m"
		request.RebalanceTimeoutMillis = 60_000
		request.SubscribedTopicNames = []string{"orders"}
		request.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		return kafka.ErrorCode(p.ask(request).(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode)
	case "streams":
		request := kmsg.NewPtrStreamsGroupHeartbeatRequest()
		request.Group = group
		request.MemberID = "m"
		request.ProcessID = new("p")
		request.RebalanceTimeoutMillis = 60_000
		request.ActiveTasks = []kmsg.TaskIDs{}
		request.StandbyTasks = []kmsg.TaskIDs{}
		request.WarmupTasks = []kmsg.TaskIDs{}
		request.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{"orders"}},
		}}
		return kafka.ErrorCode(p.ask(request).(*kmsg.StreamsGroupHeartbeatResponse).ErrorCode)
	}
	request := kmsg.NewPtrShareGroupHeartbeatRequest()
	request.GroupID = group
	request.MemberID = "m"
	request.SubscribedTopicNames = []string{"orders"}
	return kafka.ErrorCode(p.ask(request).(*kmsg.ShareGroupHeartbeatResponse).ErrorCode)
}

func wantCode(t *testing.T, what string, got, want kafka.ErrorCode) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %s, want %s", what, got, want)
	}
}

// countCommits returns how many records __consumer_offsets has of a group's offsets.
func (p groupPair) countCommits(group string) (count int) {
	ctx := p.t.Context()
	cluster := p.options.Cluster
	check(p.t, cluster.Read(ctx, must(cluster.Ranges(ctx, must(cluster.Topic(ctx, kafka.ConsumerOffsetsTopic)))), func(r *client.Record) error {
		if strings.Contains(string(r.Key), group) {
			count++
		}
		return nil
	}))
	return count
}

func TestAStandbyShowsThePositionsOfItsPoint(t *testing.T) {
	t.Parallel()
	p := startGroupPair(t)
	for _, group := range []string{"billing", "share"} {
		p.commitAtSource(group, p.orders, 4)
		p.commitAtSource(group, p.audit, 1_000)
		p.commitAtSource(group+"-old", p.audit, 1)
	}
	p.commitAtSource("idle", p.audit, 1)
	p.commitAtSource(Group, p.audit, 1)
	wantText(t, "the warnings", p.sync().Warnings, "")
	end := p.heldEnd("audit")
	p.wantGroup("billing", fmt.Sprintf("followed audit:%d orders:4", end))
	p.wantGroup("share", fmt.Sprintf("followed audit:%d orders:4", end))
	p.wantGroup(Group, "")
	p.wantReadableTopics("audit orders")
	for _, o := range must(groupadmin.DescribeShareOffsets(t.Context(), p.options.Cluster.Conn, "share-old")) {
		if o.Lag != int64(end-1) {
			t.Errorf("the share group has %+v, and the log ends at %d", o, end)
		}
	}

	// The log of orders is replaced by a shorter one, and the source drops positions and groups.
	p.source.Truncate(p.orders, 0)
	p.appendBatches(p.orders, 1)
	for _, group := range []string{"billing", "share"} {
		delete(p.source.Other.Positions, keyOf(group, p.audit))
		delete(p.source.Other.Positions, keyOf(group+"-old", p.audit))
	}
	wantText(t, "the warnings", p.sync().Warnings, "")
	for _, group := range []string{"billing", "share"} {
		p.wantGroup(group, fmt.Sprintf("followed orders:%d", min(4, p.heldEnd("orders"))))
		p.wantGroup(group+"-old", "")
	}
	if count := p.countCommits("idle"); count != 1 {
		t.Errorf("a position that has not changed was committed %d times", count)
	}
}

func TestAGroupOfTheBackupIsClosedUntilItsPromotion(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	p := startGroupPair(t)
	cluster := p.options.Cluster
	for _, protocol := range protocols {
		p.commitAtSource(protocol, p.orders, 2)
	}
	p.sync()
	for _, protocol := range protocols {
		wantCode(t, protocol, p.join(protocol, protocol), kafka.ErrCoordinatorLoadInProgress)
	}
	wantCode(t, "a commit", p.commit("classic", "orders", 3), kafka.ErrCoordinatorLoadInProgress)
	wantCode(t, "a reader's commit", p.commit("reader", "orders", 3), kafka.ErrNone)

	producer := must(cluster.NewProducer(client.Properties{"transactional.id": "app"}))
	check(t, producer.InitTransactions(ctx))
	inTransaction := kmsg.NewPtrTxnOffsetCommitRequest()
	inTransaction.TransactionalID = "app"
	inTransaction.Group = "classic"
	described := must(cluster.Admin.DescribeTransactions(ctx, "app"))["app"]
	inTransaction.ProducerID = described.ProducerID
	inTransaction.ProducerEpoch = described.ProducerEpoch
	inTransaction.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "orders", TopicID: must(cluster.Topic(ctx, "orders")).ID,
		Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 3, LeaderEpoch: -1}}}}
	code := p.ask(inTransaction).(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
	wantCode(t, "a transaction", kafka.ErrorCode(code), kafka.ErrCoordinatorLoadInProgress)
	check(t, producer.Close())

	orders := client.TopicPartition{Topic: "orders"}
	for name, err := range map[string]error{
		"delete the group":     cluster.Admin.DeleteConsumerGroups(ctx, "classic"),
		"delete offsets":       cluster.Admin.DeleteConsumerGroupOffsets(ctx, "classic", orders),
		"alter start offsets":  groupadmin.AlterShareOffsets(ctx, cluster.Conn, "share", map[client.TopicPartition]int64{orders: 0}),
		"delete start offsets": groupadmin.DeleteShareOffsets(ctx, cluster.Conn, "share", "orders"),
		"reset":                must(groupadmin.OffsetStoreOf(ctx, cluster.Admin, cluster.Conn, "classic")).Alter(ctx, map[client.TopicPartition]int64{orders: 0}),
		"check":                adminops.CheckGroupOpen(ctx, cluster.Admin, "classic"),
	} {
		if !errors.Is(err, kerr.PolicyViolation) {
			t.Errorf("%s: %v", name, err)
		}
	}

	p.promote(Selection{})
	p.wantGroup("reader", "orders:3")
	// A follower that wakes up after the promotion moves no group.
	late := must(importer.OpenAdmin(cluster))
	if err := late.AlterConsumerGroupOffsets(ctx, "classic", client.Offsets{orders: client.At(0)}); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("a late commit: %v", err)
	}
	check(t, late.Close())
	for _, protocol := range protocols {
		p.wantGroup(protocol, "orders:2")
		wantCode(t, protocol, p.join(protocol, protocol), kafka.ErrNone)
	}
}

func TestAReaderWhoseNameAppearsInTheBackupLosesItsMembersAndOffsets(t *testing.T) {
	t.Parallel()
	for _, followed := range []bool{true, false} {
		p := startGroupPair(t)
		p.sync()
		for _, protocol := range protocols {
			if protocol != "share" {
				wantCode(t, protocol, p.commit("by-"+protocol, "audit", 3), kafka.ErrNone)
			}
			wantCode(t, protocol, p.join(protocol, "by-"+protocol), kafka.ErrNone)
			p.commitAtSource("by-"+protocol, p.orders, 2)
		}
		p.backUp()
		if followed {
			p.followWithStatus()
			p.wantGroup("by-share", "followed orders:2")
		}
		p.promote(Selection{})
		for _, protocol := range protocols {
			p.wantGroup("by-"+protocol, "orders:2")
		}
	}
}

func TestAPromotedGroupCannotUseATopicThatIsStillFollowed(t *testing.T) {
	t.Parallel()
	p := startGroupPair(t)
	for _, group := range []string{"billing", "share"} {
		p.commitAtSource(group, p.orders, 2)
		p.commitAtSource(group, p.audit, 1)
	}
	p.commitAtSource("auditor", p.audit, 1)
	p.sync()
	p.promote(Selection{Topics: []string{"orders"}})
	p.wantReadableTopics("")
	p.wantGroup("share", "promoted orders:2")
	wantCode(t, "the promoted topic", p.commit("billing", "orders", 3), kafka.ErrNone)
	wantCode(t, "the followed topic", p.commit("billing", "audit", 3), kafka.ErrCoordinatorLoadInProgress)

	// The group stays open although the source forgets that it has read the promoted topic.
	delete(p.source.Other.Positions, keyOf("billing", p.orders))
	p.commitAtSource("auditor", p.audit, 2)
	wantText(t, "the warnings", p.sync().Warnings, "cannot be read until their promotion: audit")
	p.wantReadableTopics("")
	p.wantGroup("billing", "promoted orders:3")
	p.wantGroup("auditor", "followed audit:2")

	p.promote(Selection{})
	p.wantGroup("billing", "audit:1 orders:3")
	p.wantGroup("share", "audit:1 orders:2")
	p.wantGroup("auditor", "audit:2")
}

func TestAGroupThatAPromotionOf05HasOpenedKeepsItsOffsets(t *testing.T) {
	t.Parallel()
	p := startGroupPair(t)
	p.sync()
	p.promote(Selection{Topics: []string{"orders"}})
	wantCode(t, "the commit", p.commit("here", "orders", 3), kafka.ErrNone)
	wantCode(t, "the join", p.join("consumer", "there"), kafka.ErrNone)
	p.commitAtSource("here", p.audit, 1)
	p.commitAtSource("there", p.audit, 1)
	p.commitAtSource("there", p.orders, 1)
	p.sync()
	p.wantGroup("here", "promoted orders:3")
	p.wantGroup("there", "promoted")
	p.wantReadableTopics("")
}

func TestAPromotionLeavesNoPositionThatItHasNotSet(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		selection   Selection
		skipOffsets bool
		want        string
	}{
		"dropped since the last round": {want: "orders:2"},
		"with --skip-offsets":          {skipOffsets: true},
		"with --exclude":               {selection: Selection{Exclude: []string{"orders"}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := startGroupPair(t)
			for _, group := range []string{"billing", "share"} {
				p.commitAtSource(group, p.orders, 2)
				p.commitAtSource(group, p.audit, 1)
			}
			p.sync()
			for _, group := range []string{"billing", "share"} {
				delete(p.source.Other.Positions, keyOf(group, p.audit))
			}
			p.backUp()
			p.promote(c.selection, func(o *PromotionOptions) { o.SkipOffsets = c.skipOffsets })
			p.wantGroup("billing", c.want)
			p.wantGroup("share", c.want)
			p.wantReadableTopics("")
		})
	}
}

func TestADeletedTopicIsPromotedWithItsGroups(t *testing.T) {
	t.Parallel()
	p := startGroupPair(t)
	p.commitAtSource("billing", p.orders, 2)
	p.commitAtSource("auditor", p.audit, 1)
	p.sync()
	delete(p.source.Other.Positions, keyOf("billing", p.orders))
	p.deleteAtSource(p.orders.Topic, 1)
	p.sync()
	p.wantGroup("billing", "")

	// After the promotion of the whole cluster, no group is closed or emptied again.
	p.promote(Selection{})
	p.wantReadableTopics("")
	check(t, p.options.Cluster.Admin.CreateTopics(t.Context(), client.NewTopic{Name: "new", Partitions: 1}))
	p.awaitBroker()
	wantCode(t, "the commit", p.commit("billing", "new", 3), kafka.ErrNone)
	p.promote(Selection{Deleted: true})
	p.wantGroup("billing", "new:3 orders:2")
	p.wantGroup("auditor", "audit:1")
}

func TestAnInterruptedPromotionOpensItsGroupsWhenItIsContinued(t *testing.T) {
	t.Parallel()
	p := startGroupPair(t)
	p.commitAtSource("billing", p.orders, 2)
	p.sync()
	selection := Selection{Topics: []string{"orders"}}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	o := p.promotionOptions(selection)
	o.Progress = func(format string, _ ...any) {
		if strings.HasPrefix(format, "opening") {
			interrupt()
		}
	}
	if _, err := Promote(ctx, o); !errors.Is(err, context.Canceled) {
		t.Fatalf("the promotion has returned %v", err)
	}
	delete(p.source.Other.Positions, keyOf("billing", p.orders))
	p.sync()
	p.wantGroup("billing", "followed orders:2")
	p.promote(selection)
	p.wantGroup("billing", "promoted orders:2")
}

func TestTheTopicsOfAGroupThatCannotBeClosedAreNotReadable(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	p := startGroupPair(t, kafkatest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		kafkatest.Config("allow.everyone.if.no.acl.found", "true"))
	cluster := p.options.Cluster
	deny := func(resourceType, name, operation string) {
		all := client.ACL{ResourceType: resourceType, ResourceName: name, PatternType: "LITERAL", Principal: "User:*", Host: "*", Operation: "ALL", Permission: "ALLOW"}
		denied := all
		denied.Operation = operation
		denied.Permission = "DENY"
		check(t, cluster.Admin.CreateACLs(ctx, all, denied))
		p.awaitBroker()
	}
	p.commitAtSource("auditor", p.audit, 1)
	p.sync()
	deny("GROUP", "billing", "ALTER_CONFIGS")
	p.commitAtSource("billing", p.orders, 2)
	p.appendBatches(p.orders, 1)
	status := p.sync()
	wantText(t, "the warnings", status.Warnings, "ALTER_CONFIGS on all groups")
	wantText(t, "the failures", status.Failures, "")
	p.wantReadableTopics("")
	if end := p.heldEnd("orders"); end != p.source.End(p.orders) {
		t.Errorf("the records end at %d", end)
	}

	// The client id alone opens no group.
	deny("CLUSTER", "kafka-cluster", "ALTER")
	admin := must(importer.OpenAdmin(cluster))
	if err := admin.DeleteConsumerGroupOffsets(ctx, "auditor", client.TopicPartition{Topic: "audit"}); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("a client without ALTER on the cluster got %v", err)
	}
	check(t, admin.Close())
}

func TestAFollowerCatchesUpWithManyGroups(t *testing.T) {
	t.Parallel()
	const groups = 3 * groupsPerChange
	p := startGroupPair(t)
	for i := range groups {
		p.commitAtSource(fmt.Sprint("group-", i), p.orders, 2)
	}
	p.backUp()
	p.options.Interval = time.Millisecond
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = New(p.options).Run(ctx) })
	defer running.Wait()
	defer stop()
	testwait.Equal(t, "the groups", groups+1, func() int {
		return len(must(p.options.Cluster.Admin.ListGroups(ctx, client.GroupFilter{})))
	})
}
