package standby

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/standby/quiesce"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog/bucket"
	"barnabas/kafkatest"
)

// move is a pair whose source is a node too. It begins with the followed topics orders and audit.
type move struct {
	*pair
	from   *inspect.Cluster
	runner *backup.Runner
}

func startMove(t *testing.T, options ...kafkatest.Option) *move {
	m := &move{pair: &pair{t: t}, from: startCluster(t, append(options, kafkatest.Topic("orders", 1), kafkatest.Topic("audit", 1))...)}
	m.options = Options{Cluster: startCluster(t), Backup: bucket.New(memstore.New(), bucket.Layout{}), SkipACLs: true}
	m.runner = backup.New(backup.Options{Cluster: m.from, Bucket: m.options.Backup, Scope: backup.Scope{Include: regexp.MustCompile("")}})
	t.Cleanup(m.runner.Close)
	m.write("orders")
	m.commit(0)
	m.backUp()
	m.followWithStatus()
	return m
}

func (m *move) backUp() { must(m.runner.Once(m.t.Context())) }

func (m *move) write(topic string) {
	producer := must(m.from.NewProducer(nil))
	must(producer.SendSync(m.t.Context(), client.ProducerRecord{Topic: topic, Value: []byte("v")}))
	check(m.t, producer.CloseContext(m.t.Context()))
}

func (m *move) commit(offset int64) {
	check(m.t, m.from.Admin.AlterConsumerGroupOffsets(m.t.Context(), "billing", client.Offsets{orders0: client.At(offset)}))
}

func (m *move) awaitTopic(name string, exists bool) {
	testwait.Until(m.t, "topic "+name, func() bool { return slices.Contains(must(m.from.Admin.ListTopics(m.t.Context())), name) == exists })
}

// newExecution returns a planned promotion that does not wait for a difference to end.
func (m *move) newExecution(s Selection) *execution {
	o := m.promotionOptions(s)
	o.Source = m.from
	o.IdleTime = quiesce.MinIdleTime
	e := &execution{session: m.openSession()}
	e.promotion = must(newPromotion(m.t.Context(), o, e.session.saved))
	e.switchover = must(newSwitchover(m.t.Context(), e.promotion))
	return e
}

func TestAPlannedPromotionComparesTheSourceBeforeAndAfter(t *testing.T) {
	t.Parallel()
	m := startMove(t)
	ctx := t.Context()
	confirm := func(e *execution) *Report {
		report := e.newReport()
		e.confirmSource(ctx, report)
		return report
	}
	e := m.newExecution(Selection{})
	check(t, e.checkSourceID(ctx))
	check(t, e.catchUp(ctx))
	wantText(t, "notes", confirm(e).Notes, "the same records and committed offsets as the promoted topics. Nothing is known to keep a client")

	m.write("orders")
	if err := e.catchUp(ctx); err == nil || !strings.Contains(err.Error(), "the newest records of these topics: orders") {
		t.Errorf("with a record that the backup lacks: %v", err)
	}
	report := confirm(e)
	wantText(t, "losses", report.Losses, "has changed during the promotion")
	wantText(t, "notes", report.Notes, "")
	wantText(t, "losses", confirm(m.newExecution(Selection{Topics: []string{"audit"}})).Losses, "")

	m.backUp()
	e.Timeout = testwait.Limit
	check(t, e.catchUp(ctx))
	if end := m.heldEnd("orders"); end != 2 {
		t.Errorf("after the next point, the standby ends at %d", end)
	}

	e.Source = m.options.Cluster
	if e.checkSourceID(ctx) == nil {
		t.Error("the standby is accepted as the source")
	}
	e.Source = nil
	wantText(t, "losses", confirm(e).Losses, "could not be compared again")
}

func TestWhatTheSourceAcceptsAfterAPromotionIsNamed(t *testing.T) {
	t.Parallel()
	m := startMove(t)
	ctx := t.Context()
	promoted := m.newExecution(Selection{Exclude: []string{"audit"}}).record.Parts[0]
	want := func(want string) {
		t.Helper()
		topics, groups, err := m.newExecution(Selection{}).changesSince(ctx, promoted)
		if got := fmt.Sprint(topics, groups, err); got != want+" <nil>" {
			t.Errorf("the changes are %s, want %s", got, want)
		}
	}
	create := func(name string) {
		check(t, m.from.Admin.CreateTopics(ctx, client.NewTopic{Name: name, Partitions: 1}))
		m.awaitTopic(name, true)
	}
	remove := func(name string) {
		check(t, m.from.Admin.DeleteTopics(ctx, name))
		m.awaitTopic(name, false)
	}
	want("[] []")
	m.commit(1)
	want("[] [billing]")

	// Neither an excluded topic nor the deletion of a promoted one is a loss.
	m.write("audit")
	m.backUp()
	remove("audit")
	remove("orders")
	m.backUp()
	want("[] []")

	create("orders")
	want("[orders] []")
	m.backUp()
	want("[] []")
	m.write("orders")
	m.backUp()
	want("[orders] []")
	remove("orders")
	m.backUp()
	want("[orders] []")
}

func TestAPromotionThatIsGivenUpRemovesOnlyItsOwnDenials(t *testing.T) {
	t.Parallel()
	m := startMove(t, withAuthorizer()...)
	ctx := t.Context()
	wantAtSource := func(want string) {
		t.Helper()
		testwait.Equal(t, "the denials", want, func() string {
			var names []string
			for _, acl := range must(m.from.Admin.DescribeACLs(ctx, client.ACLFilter{})) {
				names = append(names, acl.ResourceName)
			}
			slices.Sort(names)
			return strings.Join(names, " ")
		})
	}
	check(t, m.from.Admin.CreateACLs(ctx, denialOf("audit")))
	wantAtSource("audit")
	m.backUp()
	for _, c := range []struct {
		selection Selection
		want      string
	}{
		{want: "* * audit"},
		{selection: Selection{Exclude: []string{"other"}}, want: "audit billing orders"},
		{selection: Selection{Topics: []string{"audit"}}, want: "audit"},
		// The backup has copied the denial of the run before.
		{selection: Selection{Topics: []string{"orders"}}, want: "audit billing orders"},
		{selection: Selection{Topics: []string{"orders"}}, want: "audit billing orders"},
	} {
		e := m.newExecution(c.selection)
		must(e.switchover.denyWrites(ctx, e.promotion, e.session.save))
		wantAtSource(c.want)
		m.backUp()
		if err := e.switchover.giveUp(ctx, e.PromotionOptions, errProblems); strings.Contains(err.Error(), "may still deny") {
			t.Fatal(err)
		}
		wantAtSource("audit")
		if e.saved.denials[state.ACL(denialOf("audit"))] {
			t.Errorf("%+v: the source's own ACL is saved as a denial", c.selection)
		}
	}
}

func TestAPromotionOfTheClusterReportsWhatEarlierOnesLack(t *testing.T) {
	t.Parallel()
	m := startMove(t)
	orders := Selection{Topics: []string{"orders"}}
	must(Promote(t.Context(), m.promotionOptions(orders)))
	losses := func(s Selection) []string {
		e := m.newExecution(s)
		report := e.newReport()
		e.compareEarlierPromotions(t.Context(), report)
		return report.Losses
	}
	wantText(t, "without a change", losses(Selection{}), "")
	m.write("orders")
	m.commit(1)
	wantText(t, "records", losses(Selection{}), "the standby lacks them: orders")
	wantText(t, "groups", losses(Selection{}), "can repeat that on the standby: billing")
	wantText(t, "a promotion of other topics", losses(Selection{Topics: []string{"audit"}}), "")
	repeated := m.promotionOptions(orders)
	repeated.Source = m.from
	wantText(t, "the plan of the finished promotion", must(PlanPromotion(t.Context(), repeated)).Losses, "the standby lacks them: orders")
}

func TestOnlyTheTopicsOfClientsAreCompared(t *testing.T) {
	for _, name := range []string{"orders", kafka.ConsumerOffsetsTopic, kafka.RemoteLogMetadataTopic, kafka.StandbyStateTopic} {
		if got := isClientTopic(name); got != (name == "orders") {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
