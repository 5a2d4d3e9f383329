package standby

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

func (p *pair) promotionOptions(s Selection) PromotionOptions {
	return PromotionOptions{Cluster: p.options.Cluster, Backup: p.options.Backup, Selection: s, Progress: func(string, ...any) {}, Waiting: func([]string) {},
		ConfirmedCluster: must(p.options.Cluster.Admin.DescribeCluster(p.t.Context())).ID}
}

// startWithTopics returns a standby of orders, audit and the deleted topic old, at point 2. The backup has point 3.
func startWithTopics(t *testing.T) *pair {
	p := startPair(t)
	p.options.DeletedRetention = DefaultDeletedRetention
	orders := p.source.CreateTopic("orders", 1)[0]
	old := p.source.CreateTopic("old", 1)[0]
	p.appendBatches(orders, 1)
	p.appendBatches(old, 1)
	p.appendBatches(p.source.CreateTopic("audit", 1)[0], 1)
	p.backUp()
	p.followWithStatus()
	p.deleteAtSource(old.Topic, 1)
	p.backUp()
	p.followWithStatus()
	p.appendBatches(orders, 1)
	p.backUp()
	p.awaitBroker()
	return p
}

func (p *pair) deleteAtSource(topic state.ID, lastPoint int64) {
	p.source.DeleteTopic(topic)
	deletion := p.source.Other.Deleted[topic]
	deletion.LastPoint = lastPoint
	p.source.Other.Deleted[topic] = deletion
}

// openEnd returns the log end of partition 0 of a topic that serves clients.
func (p *pair) openEnd(topic string) int64 {
	name := client.TopicPartition{Topic: topic}
	return must(p.options.Cluster.Admin.ListOffsets(p.t.Context(), client.LatestOffset, name))[name]
}

// values returns the values of a topic that serves clients.
func (p *pair) values(topic string) string {
	ctx := p.t.Context()
	cluster := p.options.Cluster
	var values []string
	check(p.t, cluster.Read(ctx, must(cluster.Ranges(ctx, must(cluster.Topic(ctx, topic)))), func(r *client.Record) error {
		values = append(values, string(r.Value))
		return nil
	}))
	return strings.Join(values, ", ")
}

func TestARequestBeginsContinuesOrIsRefused(t *testing.T) {
	t.Parallel()
	p := startWithTopics(t)
	p.release("audit")
	finished := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	orders := Selection{Topics: []string{"orders"}}
	deleted := Selection{Deleted: true}
	namedDeleted := Selection{Topics: []string{"old"}, Deleted: true}
	ofOrders := []part{{Point: 2, Topics: orders.Topics}}
	ofOld := []part{{Point: 1, Topics: namedDeleted.Topics}}
	for name, c := range map[string]struct {
		earlier savedPromotion
		request Selection
		margin  *int64
		want    string
	}{
		"the whole cluster":    {want: "0 false [{3 [] [audit]}]"},
		"a topic":              {request: orders, want: "0 false [{3 [orders] []}]"},
		"a released topic":     {request: Selection{Topics: []string{"audit"}}, want: "promoted already"},
		"an unknown topic":     {request: Selection{Topics: []string{"x"}}, want: "has no topic x"},
		"a deleted topic":      {request: Selection{Topics: []string{"old"}}, want: "add --deleted"},
		"all deleted topics":   {request: deleted, want: "0 false [{1 [old] []}]"},
		"none of them":         {request: Selection{Deleted: true, Exclude: []string{"old"}}, want: "has no topic that the source has deleted"},
		"one that is not":      {request: Selection{Deleted: true, Topics: orders.Topics}, want: "no deleted topic orders"},
		"the rest":             {earlier: savedPromotion{Selection: orders, Parts: ofOrders, Finished: finished}, want: "1 false [{3 [] [audit orders]}]"},
		"an interrupted one":   {earlier: savedPromotion{Selection: orders, Parts: ofOrders}, request: orders, want: "0 true [{2 [orders] []}]"},
		"other topics":         {earlier: savedPromotion{Selection: orders, Parts: ofOrders}, want: "was interrupted"},
		"other exclusions":     {earlier: savedPromotion{Parts: []part{{Point: 2}}}, request: Selection{Exclude: orders.Topics}, want: "was interrupted"},
		"deleted ones instead": {earlier: savedPromotion{Parts: []part{{Point: 2}}}, request: deleted, want: "was interrupted"},

		"all deleted ones, interrupted": {earlier: savedPromotion{Selection: deleted, Parts: ofOld}, request: deleted, want: "0 true"},
		"all deleted ones again":        {earlier: savedPromotion{Selection: deleted, Parts: ofOld, Finished: finished}, request: deleted, want: "1 false"},
		"a named deleted one again":     {earlier: savedPromotion{Selection: namedDeleted, Parts: ofOld, Finished: finished}, request: namedDeleted, want: "0 true"},
		"the whole cluster again":       {earlier: savedPromotion{Parts: []part{{Point: 2}}, Finished: finished}, want: "0 true"},

		"a planned one before a release": {earlier: savedPromotion{Selection: orders, Parts: ofOrders, Planned: true}, request: orders, want: "0 false [{3 [orders] []}]"},
		"a planned one after a release":  {earlier: savedPromotion{Parts: []part{{Point: 2}}, Planned: true}, want: "0 true [{2 [] []}]"},

		"a first margin":                     {request: orders, margin: new(int64(5)), want: "0 false"},
		"the same margin":                    {earlier: savedPromotion{Selection: orders, Parts: ofOrders, OffsetMargin: new(int64(5))}, request: orders, margin: new(int64(5)), want: "0 true"},
		"another margin":                     {earlier: savedPromotion{Selection: orders, Parts: ofOrders}, request: orders, margin: new(int64(5)), want: "another offset margin"},
		"a margin instead of a planned one":  {earlier: savedPromotion{Selection: orders, Parts: ofOrders, Planned: true}, request: orders, margin: new(int64(5)), want: "0 false"},
		"a margin after a planned one's end": {earlier: savedPromotion{Selection: orders, Parts: ofOrders, Planned: true, Finished: finished}, request: orders, margin: new(int64(5)), want: "another offset margin"},
		"a margin after a planned release":   {earlier: savedPromotion{Parts: []part{{Point: 2}}, Planned: true}, margin: new(int64(5)), want: "another offset margin"},
	} {
		saved := must(readSavedState(t.Context(), p.options.Cluster))
		if c.earlier.Parts != nil {
			saved.promotions[0] = c.earlier
		}
		o := p.promotionOptions(c.request)
		o.OffsetMargin = c.margin
		chosen, err := newPromotion(t.Context(), o, saved)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(chosen.number, chosen.continues, chosen.record.Parts)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestATopicIsReleasedOnlyIfItWasFollowed(t *testing.T) {
	p := &promotion{saved: newSavedState(), topics: map[string]*topic{"held": {followed: true}, "released": {}, "own": {}}}
	for name, listed := range p.topics {
		listed.ID = kafka.UUID{1}
		p.saved.topics[name] = savedTopic{ID: state.ID{1}}
	}
	p.topics["own"].ID = kafka.UUID{2}
	for _, name := range []string{"held", "released", "own", "absent"} {
		if got := p.isReleased(name); got != (name == "released") {
			t.Errorf("%s is released: %t", name, got)
		}
	}
}

func TestPromotionsAfterADisasterOpenTheirTopicsAtTheirPoints(t *testing.T) {
	t.Parallel()
	p := startWithTopics(t)
	promote := func(s Selection) *Report {
		t.Helper()
		report := must(Promote(t.Context(), p.promotionOptions(s)))
		if !report.Finished || len(report.Losses) > 0 {
			t.Fatalf("the report is %+v", report)
		}
		p.awaitBroker()
		return report
	}
	before := p.describeStandby()
	plan := must(PlanPromotion(t.Context(), p.promotionOptions(Selection{})))
	wantText(t, "warnings", plan.Warnings, "The window of loss begins")
	wantText(t, "warnings", plan.Warnings, "the standby still has them: old")
	p.wantStandby(before)

	promote(Selection{Topics: []string{"orders"}})
	if status := p.followWithStatus(); status.Topics != 1 || status.PromotedTopics != 1 || len(status.Failures) > 0 {
		t.Errorf("after the promotion of one topic, the follower has %+v", status)
	}
	promote(Selection{})
	if status := p.followWithStatus(); status.Phase != Promoted || p.heldEnd("old") != 2 {
		t.Errorf("after the promotion of the cluster, the follower has %+v", status)
	}
	promote(Selection{Deleted: true})
	if got := fmt.Sprint(p.openEnd("orders"), p.openEnd("audit"), p.openEnd("old")); got != "4 2 2" {
		t.Errorf("the topics end at %s", got)
	}
	wantText(t, "notes", promote(Selection{}).Notes, "It is not repeated")
}

func TestAFollowerRespectsAnInterruptedPromotion(t *testing.T) {
	t.Parallel()
	p := startWithTopics(t)
	s := p.openSession()
	save := func(selection Selection) {
		check(t, s.save(t.Context(), change{kind: kindPromotion, subject: 0, value: savedPromotion{Selection: selection, Parts: []part{{Point: 2, Topics: selection.Topics}}}}))
	}
	save(Selection{})
	if err := p.follow(); err == nil || !strings.Contains(err.Error(), "was interrupted") {
		t.Errorf("the follower has returned %v", err)
	}
	orders := Selection{Topics: []string{"orders"}}
	save(orders)
	wantText(t, "failures", p.followWithStatus().Failures, "The promotion of the topics orders was interrupted")
	must(Promote(t.Context(), p.promotionOptions(orders)))
	if got := p.values("orders"); got != "0 of copy 1" {
		t.Errorf("the topic has %s, and not the records of the promotion's point", got)
	}
}

func TestAPromotionReplacesADeletedTopicOnlyIfTheBackupHasIt(t *testing.T) {
	t.Parallel()
	p := startWithTopics(t)
	p.appendBatches(p.source.CreateTopic("old", 1)[0], 3)
	deleted := p.source.Other.Deleted
	p.source.Other.Deleted = nil
	p.backUp()
	report, err := Promote(t.Context(), p.promotionOptions(Selection{}))
	if !errors.Is(err, errNothingPromoted) || p.heldEnd("old") != 2 {
		t.Fatalf("the promotion has returned %v", err)
	}
	wantText(t, "problems", report.Problems, "the only copy of a deleted topic old")
	if _, err := Promote(t.Context(), p.promotionOptions(Selection{Deleted: true})); err == nil || !strings.Contains(err.Error(), "no topic that the source has deleted") {
		t.Errorf("the promotion of a topic without a point has returned %v", err)
	}
	must(Promote(t.Context(), p.promotionOptions(Selection{Topics: []string{"orders"}})))

	p.source.Other.Deleted = deleted
	p.backUp()
	must(Promote(t.Context(), p.promotionOptions(Selection{})))
	if end := p.openEnd("old"); end != 6 {
		t.Errorf("the new topic ends at %d", end)
	}
}

// The follower would wait until the backup has read the changed log.
func TestAPromotionReloadsAChangedPartitionAtOnce(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	id := p.source.CreateTopic("orders", 1)[0]
	p.appendBatches(id, 3)
	p.backUp()
	p.followWithStatus()
	p.source.Truncate(id, 2)
	p.appendBatches(id, 2)
	p.source.HoldBack(id, 1)
	p.backUp()
	wantText(t, "losses", must(Promote(t.Context(), p.promotionOptions(Selection{}))).Losses, "lacks the last 2 offsets")
	if got := p.values("orders"); got != "0 of copy 1, 2 of copy 2" {
		t.Errorf("the topic has %s", got)
	}
}

func TestWhichPromotionsFollowACLsAndQuotas(t *testing.T) {
	named := savedPromotion{Topics: []string{"orders"}}
	for name, c := range map[string]struct {
		earlier savedPromotion
		number  int
		deleted bool
		want    bool
	}{
		"after one of a topic":           {earlier: named, number: 1, want: true},
		"after one of the cluster":       {number: 1},
		"a continued one of the cluster": {want: true},
		"one of deleted topics":          {earlier: named, number: 1, deleted: true},
	} {
		p := &promotion{saved: newSavedState(), number: c.number}
		p.Deleted = c.deleted
		p.saved.promotions[0] = c.earlier
		if got := p.followsAccess(); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestWhichACLsThePromotionsRestoreOmits(t *testing.T) {
	literal := allowance("TOPIC", "LITERAL", "orders")
	prefixed := allowance("TOPIC", "PREFIXED", "orders")
	other := allowance("TOPIC", "LITERAL", "audit")
	for name, c := range map[string]struct {
		acl                    client.ACL
		deleted, inNewestPoint bool
		want                   bool
	}{
		"of its own topic":                         {acl: literal},
		"its own denial":                           {acl: denialOf("orders"), want: true},
		"of a topic of an earlier promotion":       {acl: allowance("TOPIC", "LITERAL", "earlier"), want: true},
		"of another topic":                         {acl: other},
		"of its own deleted topic":                 {acl: literal, deleted: true},
		"a revoked prefix at a deleted topic":      {acl: prefixed, deleted: true, want: true},
		"a prefix that remains at a deleted topic": {acl: prefixed, deleted: true, inNewestPoint: true},
	} {
		of := part{Topics: []string{"orders"}}
		p := &promotion{saved: newSavedState(), newest: state.Point{State: state.New()}}
		p.Deleted = c.deleted
		p.saved.promotions[0] = savedPromotion{Parts: []part{{Topics: []string{"earlier"}}, of}}
		p.saved.denials[state.ACL(denialOf("orders"))] = true
		if c.inNewestPoint {
			p.newest.Access.ACLs = []state.ACL{state.ACL(c.acl)}
		}
		if got := p.describeStandby(of, p.newest).Omits(c.acl); got != c.want {
			t.Errorf("%s: it is omitted: %t", name, got)
		}
	}
}

func TestAPromotionsRestoreTakesOverOnlyFollowedTopics(t *testing.T) {
	p := &promotion{saved: newSavedState(), topics: map[string]*topic{"held": {followed: true}, "excluded": {followed: true}, "released": {}, "own": {}}}
	p.topics["own"].ID = kafka.UUID{9}
	point := state.Point{State: state.New()}
	for i, name := range []string{"held", "excluded", "released", "own", "absent"} {
		point.Topics[state.ID{byte(i)}] = state.Topic{Name: name}
	}
	for continues, want := range map[bool]string{false: "[held]", true: "[held released]"} {
		p.continues = continues
		topics := p.describeStandby(part{Exclude: []string{"excluded"}}, point).Topics
		if fmt.Sprint(slices.Sorted(maps.Keys(topics))) != want {
			t.Errorf("continues is %t, and it takes over %v", continues, topics)
		}
	}
}

func TestAPromotionOfTheClusterLeavesOutTheSourcesOwnStandbyState(t *testing.T) {
	p := &promotion{saved: newSavedState(), newest: state.Point{State: state.New()}}
	p.newest.Topics[state.ID{1}] = state.Topic{Name: "orders", Kind: state.Copied}
	p.newest.Topics[state.ID{2}] = state.Topic{Name: kafka.StandbyStateTopic, Kind: state.Copied}
	p.newest.Topics[state.ID{3}] = state.Topic{Name: kafka.ConsumerOffsetsTopic, Kind: state.Followed}
	check(t, p.chooseParts())
	if got := p.record.Parts[0].Exclude; len(got) != 1 || got[0] != kafka.StandbyStateTopic {
		t.Errorf("it leaves out %q", got)
	}
}

func TestAnExpiredPointBlocksAPromotionOnlyWhileItsTopicsAreHeld(t *testing.T) {
	p := &promotion{topics: map[string]*topic{"held": {followed: true}, "open": {}}}
	report := p.newReport()
	p.describeExpiredPart(report, part{Topics: []string{"open"}})
	wantText(t, "losses", report.Losses, "has expired")
	wantText(t, "problems", report.Problems, "")
	p.describeExpiredPart(report, part{})
	wantText(t, "problems", report.Problems, "cannot be finished: held.")
}

func TestTheWindowOfLossIsStatedAfterADisaster(t *testing.T) {
	for name, c := range map[string]struct {
		planned, deleted, continues bool
		standbyPoint                int64
		warnings                    int
	}{
		"a disaster":                   {standbyPoint: 2, warnings: 1},
		"a planned promotion":          {planned: true},
		"deleted topics":               {deleted: true},
		"a store that is behind":       {standbyPoint: 3, warnings: 2},
		"a continued, older promotion": {standbyPoint: 3, continues: true, warnings: 1},
	} {
		p := &promotion{saved: newSavedState(), record: savedPromotion{Planned: c.planned}, continues: c.continues}
		p.Deleted = c.deleted
		p.saved.standby.Point = c.standbyPoint
		report := p.newReport()
		p.describeWindow(report, &restore.Plan{Generation: 2})
		if len(report.Warnings) != c.warnings {
			t.Errorf("%s: the warnings are %q", name, report.Warnings)
		}
	}
}

func TestTheFollowerGoesOnAfterAPromotionOfDeletedTopics(t *testing.T) {
	t.Parallel()
	p := startWithTopics(t)
	must(Promote(t.Context(), p.promotionOptions(Selection{Deleted: true})))
	if status := p.followWithStatus(); status.Phase != Following || p.heldEnd("orders") != 4 {
		t.Errorf("the follower has %+v", status)
	}
}

func TestAPromotionFromADamagedBackupReportsItsLoss(t *testing.T) {
	t.Parallel()
	for object, loss := range map[string]string{"/entries/": "cannot be read", "/packs/": "orders"} {
		p := startWithTopics(t)
		before := p.store.Keys()
		id, _, _ := p.source.Other.TopicNamed("orders")
		p.appendBatches(state.PartitionID{Topic: id}, 1)
		p.backUp()
		for _, key := range p.store.Keys() {
			if data, _ := p.store.Object(key); strings.Contains(key, object) && !slices.Contains(before, key) {
				p.store.Set(key, make([]byte, len(data)))
			}
		}
		o := p.promotionOptions(Selection{})
		o.AllowGaps = true
		wantText(t, object, must(Promote(t.Context(), o)).Losses, loss)
		if got := p.values("orders"); got != "0 of copy 1, 2 of copy 1" {
			t.Errorf("%s: the topic has %s", object, got)
		}
	}
}
