package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/finding"
	"barnabas/internal/backup/restore/groupplan"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/clientopt"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// The tests in this file are about what a restore does with the state of its target, so they need a node.

// target is a cluster, and a backup with the offsets 0 to 2 of the topics orders and users.
type target struct {
	*inspect.Cluster
	t      *testing.T
	backup *restoretest.Backup
	orders state.ID
}

func newTarget(t *testing.T, options ...kafkatest.Option) target {
	var conn *adminconn.Conn
	properties := client.Properties{"bootstrap.servers": testnode.Start(t, options...).Addr()}
	admin, err := client.NewAdmin(properties, client.EngineOption(clientopt.With(func(s *clientopt.Settings) { s.OnAdminConn = func(c *adminconn.Conn) { conn = c } })))
	check(t, err)
	t.Cleanup(func() { check(t, admin.Close()) })
	b, orders, _ := restoretest.ThreePoints(t)
	b.ChangeTopic(orders, func(topic *state.Topic) { topic.Configs = map[string]string{"retention.ms": "-1"} })
	b.Commit(130)
	return target{Cluster: inspect.NewCluster(admin, conn, properties), t: t, backup: b, orders: orders}
}

// plan plans a restore of orders from the backup's newest point.
func (c target) plan(o Options) *Plan {
	c.t.Helper()
	o.Cluster = c.Cluster
	o.Generation = c.backup.Last
	o.Exclude = []string{"users"}
	p, err := NewPlan(c.t.Context(), optionsOf(c.backup, o))
	check(c.t, err)
	return p
}

func (c target) restore(o Options) (warnings []string) {
	c.t.Helper()
	p := c.plan(o)
	restoretest.WantReport(c.t, finding.Findings{Problems: p.Problems}, nil)
	warnings, err := p.Execute(c.t.Context())
	check(c.t, err)
	return warnings
}

// interrupt runs a restore up to the creation of its topic.
func (c target) interrupt(o Options) {
	e := &execution{Plan: c.plan(o)}
	create := map[method]func(context.Context, *Topic) error{byImport: e.createForImport, byProducer: e.createForProducer}
	check(c.t, create[e.Topics[0].method](c.t.Context(), e.Topics[0]))
}

func (c target) commit(group string, offset client.OffsetAndMetadata) {
	check(c.t, c.Admin.AlterConsumerGroupOffsets(c.t.Context(), group, client.Offsets{restoretest.OrdersInTarget: offset}))
}

func (c target) wantOffsets(want map[string]int64) {
	c.t.Helper()
	for group, offset := range want {
		got, err := c.Admin.ListConsumerGroupOffsets(c.t.Context(), group)
		if err != nil || got[restoretest.OrdersInTarget].Offset != offset {
			c.t.Errorf("group %s has the offsets %v, want %d: %v", group, got, offset, err)
		}
	}
}

func (c target) ordersRange() inspect.Range {
	ranges, err := c.Ranges(c.t.Context(), inspect.Topic{Name: "orders", Partitions: 1})
	check(c.t, err)
	return ranges[restoretest.OrdersInTarget]
}

func TestAContinuedRestoreKeepsTheOffsetsThatGroupsHaveCommitted(t *testing.T) {
	t.Parallel()
	for newOffsets, c := range map[bool]struct {
		want    map[string]int64
		records inspect.Range
	}{
		false: {want: map[string]int64{"absent": 2, "own": 1, "ahead": 2}, records: inspect.Range{Start: 1, End: 3}},
		true:  {want: map[string]int64{"absent": 1, "own": 1, "ahead": 50}, records: inspect.Range{End: 2}},
	} {
		cluster := newTarget(t)
		for group := range c.want {
			cluster.backup.Positions[state.PositionKey{Group: group, Topic: cluster.orders}] = state.Position{Offset: 2}
		}
		restoretest.ChangePartition(cluster.backup.State, cluster.orders, func(p *state.Partition) { p.Start = 1 })
		cluster.backup.Commit(140)
		o := Options{NewOffsets: newOffsets}
		cluster.interrupt(o)
		cluster.commit("own", client.At(1))
		cluster.commit("ahead", client.At(50))
		if warnings := cluster.restore(o); len(warnings) != 1 {
			t.Errorf("the warnings are %q", warnings)
		}
		cluster.wantOffsets(c.want)
		if got := cluster.ordersRange(); got != c.records {
			t.Errorf("the topic has the offsets %+v, want %+v", got, c.records)
		}
		if got := cluster.plan(o).Topics[0].Phase; got != progress.Done {
			t.Errorf("a further run finds the phase %q", got)
		}
	}
}

func TestAShareGroupKeepsItsOwnStartOffset(t *testing.T) {
	t.Parallel()
	c := newTarget(t)
	want := map[string]int64{"absent": 2, "own": 1}
	for group := range want {
		c.backup.Positions[state.PositionKey{Group: group, Topic: c.orders, Share: true}] = state.Position{Offset: 2}
	}
	c.backup.Commit(140)
	c.interrupt(Options{})
	check(t, groupadmin.AlterShareOffsets(t.Context(), c.Conn, "own", startOffsets{restoretest.OrdersInTarget: 1}))
	restoretest.WantReport(t, finding.Findings{Warnings: c.restore(Options{})}, nil, "warning: Share group own has its own start offsets")
	for group, start := range want {
		got, err := groupadmin.DescribeShareOffsets(t.Context(), c.Conn, group)
		if err != nil || len(got) != 1 || got[0].StartOffset != start {
			t.Errorf("share group %s has %+v, want %d: %v", group, got, start, err)
		}
	}
}

func TestTheSettingsOfTheTargetAreNeverReplaced(t *testing.T) {
	t.Parallel()
	c := newTarget(t)
	save := func(at int, defaults map[string]string, quotas map[string]float64, group map[string]string) {
		c.backup.Cluster.Defaults = defaults
		c.backup.Access.Quotas = []state.Quota{{Entity: map[string]*string{"user": new("shop")}, Values: quotas}}
		c.backup.Groups["billing"] = state.Group{Configs: group}
		c.backup.Commit(at)
	}
	save(140, map[string]string{"log.retention.ms": "1", "log.retention.bytes": "1"}, map[string]float64{"producer_byte_rate": 1}, map[string]string{"share.isolation.level": "read_committed"})
	c.restore(Options{})
	save(150, map[string]string{"log.retention.ms": "2", "log.retention.bytes": "1", "min.insync.replicas": "2", "log.dirs": "/old", "log.roll.ms": "soon"},
		map[string]float64{"producer_byte_rate": 2, "consumer_byte_rate": 2},
		map[string]string{"share.isolation.level": "read_uncommitted", "share.auto.offset.reset": "earliest"})
	var p *Plan
	testwait.Equal(t, "the missing settings", "1 1 1", func() string {
		p = choose(t, newPlan(c.backup, Options{Cluster: c.Cluster}))
		check(t, p.accessPlanner().planAccess(t.Context()))
		return fmt.Sprint(p.Defaults, p.Quotas, p.GroupConfigs)
	})
	restoretest.WantReport(t, p.Findings, p.Notes, "warning: log.dirs=/old is not restored, because it is tied", "warning: the target has set 1",
		"warning: log.roll.ms=soon is not restored, because the target refuses it", "note: min.insync.replicas=2 is restored")
}

func TestRecordsAreNotRestoredWithoutTheACLsThatProtectedThem(t *testing.T) {
	t.Parallel()
	open := newTarget(t)
	protected := newTarget(t, kafkatest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"), kafkatest.Config("super.users", "User:ANONYMOUS"))
	saved := state.Access{Authorizer: true, ACLs: []state.ACL{state.ACL(ordersACL)}}
	unknown := state.Access{Authorizer: true, ACLsUnknown: true}
	inPlace := func(p *Plan, _ *Topic) { p.inPlace = true }
	for name, c := range map[string]struct {
		target target
		saved  state.Access
		change func(*Plan, *Topic)
		acls   int
		want   []string
	}{
		"neither has an authorizer":       {target: open, change: unchanged},
		"the target has none":             {target: open, saved: saved, change: unchanged, want: []string{"problem: The backup has ACLs to restore"}},
		"the same, without any ACL":       {target: open, saved: state.Access{Authorizer: true}, change: unchanged, want: []string{"problem: The source had an authorizer"}},
		"with --skip-acls":                {target: open, saved: saved, change: func(p *Plan, _ *Topic) { p.options.SkipACLs = true }, want: []string{"warning: No ACL is restored"}},
		"a topic into another cluster":    {target: protected, saved: saved, change: onlyOrders, acls: 1},
		"all topics into their own":       {target: protected, saved: saved, change: inPlace, acls: 1},
		"a topic into its own":            {target: protected, saved: saved, change: both(inPlace, onlyOrders), want: []string{"warning: has been deleted since"}},
		"unknown ACLs":                    {target: protected, saved: unknown, change: unchanged, want: []string{"problem: could not read them"}},
		"the same for a topic in its own": {target: protected, saved: unknown, change: both(inPlace, onlyOrders)},
	} {
		t.Run(name, func(t *testing.T) {
			p, orders := newOrdersPlan()
			p.options.Cluster = c.target.Cluster
			p.point.Access = c.saved
			c.change(p, orders)
			check(t, p.accessPlanner().planAccess(t.Context()))
			if p.ACLs != c.acls {
				t.Errorf("%d ACLs are restored", p.ACLs)
			}
			restoretest.WantReport(t, p.Findings, nil, c.want...)
		})
	}
}

func TestARepeatedRestoreReportsWhatTheFinishedTopicLacks(t *testing.T) {
	t.Parallel()
	c := newTarget(t)
	c.backup.LosePack(2)
	c.restore(Options{AllowGaps: true, OffsetMargin: new(int64(10))})
	const gap = "loss: lacks the offsets 1 to 1 of partition 0, which an earlier run has left out"
	wantFindings := func(o Options, want ...string) {
		t.Helper()
		p := c.plan(o)
		restoretest.WantReport(t, finding.Findings{Problems: p.Problems, Losses: p.Losses}, nil, want...)
	}
	wantFindings(Options{}, gap)
	wantFindings(Options{OffsetMargin: new(int64(10)), Configs: map[string]string{"retention.ms": "-1"}}, gap)
	wantFindings(Options{OffsetMargin: new(int64(11))}, "problem: without a sufficient offset margin", gap)
	wantFindings(Options{Configs: map[string]string{"retention.ms": "5"}}, gap, "loss: --config retention.ms is not applied")

	ofAnotherTopic, err := skippedRanges{ID: state.ID{7}, Lost: []lostRange{{From: 1, To: 2}}}.encode()
	check(t, err)
	c.commit(archive.GapsGroup, client.OffsetAndMetadata{Metadata: string(ofAnotherTopic)})
	wantFindings(Options{})
}

func TestATopicOfAClientIsNeverTakenForThatOfAnEarlierRun(t *testing.T) {
	t.Parallel()
	c := newTarget(t)
	e := &execution{Plan: c.plan(Options{})}
	check(t, e.create(t.Context(), client.NewTopic{Name: "orders", Partitions: 1}))
	c.commit(archive.ProgressGroup, client.OffsetAndMetadata{Metadata: fmt.Sprintf(`{"point":%d,"source":%d,"id":"%s"}`, c.backup.Last, archive.Fingerprint(c.orders), state.ID{7})})
	for _, o := range []Options{{}, {NewOffsets: true}} {
		restoretest.WantReport(t, finding.Findings{Problems: c.plan(o).Problems}, nil, "problem: exists in the target, and is empty")
	}

	p := c.plan(Options{})
	p.options.Target = restoretest.NewSource(t).Bucket
	for id, want := range map[state.ID]int{state.ID(p.existing["orders"].ID): 1, {7}: 0} {
		check(t, progress.Write(t.Context(), p.options.Target, "orders", progress.Topic{Phase: progress.Done, Target: id}))
		check(t, p.findEarlierRuns(t.Context()))
		if len(p.earlier) != want {
			t.Errorf("the store names the id %v, and the earlier runs are %v", id, p.earlier)
		}
	}
}

func TestAGroupIsSetBackOnlyInATopicWhoseRestoreHasFinished(t *testing.T) {
	t.Parallel()
	c := newTarget(t)
	c.backup.Positions[state.PositionKey{Group: "billing", Topic: c.orders}] = state.Position{Offset: 2}
	c.backup.Groups["billing"] = state.Group{Configs: map[string]string{"share.isolation.level": "read_committed"}}
	c.backup.Commit(140)
	planGroup := func() *groupplan.Plan {
		p, err := groupplan.NewPlan(t.Context(), groupplan.Options{Cluster: c.Cluster, Source: c.backup.Bucket(), Generation: c.backup.Last, Progress: func(string, ...any) {}}, []string{"billing"})
		check(t, err)
		return p
	}
	c.interrupt(Options{})
	restoretest.WantReport(t, planGroup().Findings, nil, "problem: has not finished", "problem: No offset of group billing")
	c.restore(Options{Topics: []string{"orders"}})
	c.commit("billing", client.At(3))
	p := planGroup()
	check(t, p.Execute(t.Context()))
	c.wantOffsets(map[string]int64{"billing": 2})
	if got := p.Groups[0].Configs; !maps.Equal(got, c.backup.Groups["billing"].Configs) {
		t.Errorf("the group gets the settings %v", got)
	}
	testwait.Equal(t, "the settings that the group lacks", 0, func() int { return len(planGroup().Groups[0].Configs) })
}

func TestAPromotionReplacesThePositionsOfAnInterruptedOne(t *testing.T) {
	t.Parallel()
	c := newTarget(t)
	c.backup.Positions[state.PositionKey{Group: "billing", Topic: c.orders}] = state.Position{Offset: 2}
	c.backup.Positions[state.PositionKey{Group: "workers", Topic: c.orders, Share: true}] = state.Position{Offset: 2}
	c.backup.Commit(140)
	c.interrupt(Options{})
	c.commit("billing", client.At(1))
	check(t, groupadmin.AlterShareOffsets(t.Context(), c.Conn, "workers", startOffsets{restoretest.OrdersInTarget: 1}))
	c.restore(Options{Rules: rulesOf(&Promotion{Topics: map[string]state.ID{"orders": c.orders}})})
	c.wantOffsets(map[string]int64{"billing": 2})
	if got, err := groupadmin.DescribeShareOffsets(t.Context(), c.Conn, "workers"); err != nil || len(got) != 1 || got[0].StartOffset != 2 {
		t.Errorf("the share group has %+v: %v", got, err)
	}
}

func TestARepeatedRestoreGivesOffsetsOnlyInACopy(t *testing.T) {
	t.Parallel()
	c := newTarget(t)
	c.backup.Positions[state.PositionKey{Group: "billing", Topic: c.orders}] = state.Position{Offset: 2}
	c.backup.Commit(140)
	for _, name := range []string{"orders", "copy"} {
		c.restore(Options{Topics: []string{"orders"}, As: name, SkipOffsets: true, OffsetMargin: new(int64(10))})
		c.restore(Options{Topics: []string{"orders"}, As: name, OffsetMargin: new(int64(10))})
	}
	got, err := c.Admin.ListConsumerGroupOffsets(t.Context(), "billing")
	if err != nil || len(got) != 1 || got[client.TopicPartition{Topic: "copy"}].Offset != 2 {
		t.Errorf("the group has the offsets %v: %v", got, err)
	}
}

func TestATopicWithMoreGapsThanWereRecordedIsNotContinued(t *testing.T) {
	t.Parallel()
	c := newTarget(t)
	c.interrupt(Options{})
	orders, err := c.Topic(t.Context(), "orders")
	check(t, err)
	for joined, want := range map[bool][]string{false: nil, true: {"problem: more gaps than can be recorded"}} {
		text, err := skippedRanges{ID: state.ID(orders.ID), Lost: []lostRange{{From: 1, To: 2}}, Joined: joined}.encode()
		check(t, err)
		c.commit(archive.GapsGroup, client.OffsetAndMetadata{Metadata: string(text)})
		restoretest.WantReport(t, finding.Findings{Problems: c.plan(Options{}).Problems}, nil, want...)
	}
}

func TestTheLogOfTheTargetIsComparedWithThePlan(t *testing.T) {
	t.Parallel()
	c := newTarget(t)
	c.restore(Options{NewOffsets: true})
	e := &execution{Plan: c.plan(Options{NewOffsets: true})}
	id := state.ID(e.existing["orders"].ID)
	e.point.Topics[id] = state.Topic{Name: "orders", Kind: state.Copied}
	e.point.Partitions[state.PartitionID{Topic: id}] = state.Partition{End: 1}
	for until, want := range map[int]int64{0: 2, 100: 0, 110: 1, 200: 2} {
		if got := e.countUnseenOffsets(t.Context(), restoretest.Second(until)); got != want {
			t.Errorf("up to second %d, the backup lacks %d offsets, want %d", until, got, want)
		}
	}

	for end, served := range map[kafka.Offset]bool{3: true, 4: false} {
		topic := &Topic{Name: "orders", Partitions: 1, progress: progress.Topic{Partitions: []progress.Extent{{LogStart: 1, End: end}}}}
		if err := e.checkExtents(t.Context(), topic); (err == nil) != served {
			t.Errorf("with segments up to %d: %v", end, err)
		}
	}
	if got := c.ordersRange().Start; got != 1 {
		t.Errorf("the log starts at %d", got)
	}

	for offset, want := range map[kafka.Offset]error{kafka.NoOffset: nil, 0: errOtherWriter} {
		err := e.produce(t.Context(), "none", func(s *sender) error { return s.send(client.ProducerRecord{Topic: "orders"}, offset) })
		if !errors.Is(err, want) {
			t.Errorf("a record for the offset %d: %v", offset, err)
		}
	}
}

func TestATopicOfALargerClusterGetsTheReplicasThatFit(t *testing.T) {
	t.Parallel()
	c := newTarget(t)
	c.backup.ChangeTopic(c.orders, func(topic *state.Topic) { topic.Replicas = 3 })
	c.backup.Commit(140)
	p := c.plan(Options{})
	if p.Topics[0].Replicas != 1 || !strings.Contains(strings.Join(p.Warnings, " "), "gets fewer than its 3 replicas") {
		t.Errorf("%d replicas, warnings %q", p.Topics[0].Replicas, p.Warnings)
	}
	c.restore(Options{})
}
