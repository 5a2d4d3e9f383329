package restore

import (
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
)

func TestWhichTopicsGetAMargin(t *testing.T) {
	named := func(name string) func(*Plan, *Topic) {
		return func(p *Plan, orders *Topic) {
			p.point.Positions[state.PositionKey{Group: "app"}] = state.Position{}
			orders.Name = name
		}
	}
	for name, c := range map[string]struct {
		change func(*Plan, *Topic)
		want   int
	}{
		"an imported topic":           {change: unchanged, want: 1},
		"from remote segments":        {change: func(_ *Plan, orders *Topic) { orders.method = bySegments }, want: 1},
		"with new offsets":            {change: produced},
		"finished":                    {change: func(p *Plan, _ *Topic) { p.earlier["orders"] = finishedFrom(5, restoretest.OrdersID) }},
		"a registry's":                {change: func(_ *Plan, orders *Topic) { orders.saved.Role = state.Schemas }},
		"a changelog":                 {change: named("app-counts-changelog")},
		"an application's output":     {change: named("app-counts"), want: 1},
		"named only like a changelog": {change: named("shop-counts-changelog"), want: 1},
	} {
		p, orders := newOrdersPlan()
		c.change(p, orders)
		p.options.OffsetMargin = new(int64(7))
		margins, err := p.chooseMargins(t.Context(), p.topicsWithMargin())
		if err != nil || margins[orders] != kafka.Offset(7*c.want) {
			t.Errorf("%s: the margin is %d: %v", name, margins[orders], err)
		}
	}
}

func TestAPartitionKeepsTheGapThatAnEarlierRunHasAppended(t *testing.T) {
	for name, c := range map[string]struct {
		ids                  schemaIDs
		found, logEnd, first kafka.Offset
	}{
		"some records are missing": {found: 50, logEnd: 100, first: 150},
		"a smaller margin":         {found: 120, logEnd: 120, first: 150},
		"a larger margin":          {found: 900, logEnd: 900, first: 900},
		"reserved schema ids":      {ids: schemaIDs{".": 1}, found: 900, logEnd: 100, first: 150},
	} {
		_, orders := newOrdersPlan()
		orders.issued[0] = 100
		orders.Margin = 50
		orders.schemaIDs = c.ids
		orders.adoptLogEnds(map[kafka.TopicPartition]kafka.Offset{{Topic: "orders"}: c.found})
		if orders.extents[0].End != c.logEnd || orders.nextOffset(0) != c.first {
			t.Errorf("%s: the log ends at %d, and continues at %d", name, orders.extents[0].End, orders.nextOffset(0))
		}
	}
}

func TestAFinishedTopicHasItsMarginOnlyAboveTheIssuedOffsets(t *testing.T) {
	for name, c := range map[string]struct {
		issued, gapEnd kafka.Offset
		want           bool
	}{
		"large enough":             {issued: 100, gapEnd: 150, want: true},
		"too small":                {issued: 100, gapEnd: 149},
		"below the issued offsets": {issued: 150, gapEnd: 150},
	} {
		_, orders := newOrdersPlan()
		orders.issued[0] = c.issued
		if got := orders.hasMarginIn(offsetgap.Topic{0: {{First: 100, End: c.gapEnd}}}, 50); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestAnEstimatedMarginFollowsTheRateUntilTheTopicWasDeleted(t *testing.T) {
	b := restoretest.NewBackup(t)
	orders := b.Create("orders")
	b.Commit(0)
	issue := func(id state.ID) {
		restoretest.ChangePartition(b.State, id, func(p *state.Partition) { p.Issued += 600_000 })
	}
	issue(orders)
	issue(b.CreateWithID("copy", restoretest.RestoredID(t, 1, orders)))
	issue(b.Create("new"))
	b.Commit(60)
	for id := range b.Clone().Topics {
		b.Delete(id, 160)
	}
	b.Commit(160)
	p := choose(t, newPlan(b, Options{Generation: 2, OffsetMargin: new(EstimatedMargin)}))
	margins, err := p.chooseMargins(t.Context(), p.Topics)
	check(t, err)
	for i, want := range []kafka.Offset{minEstimatedMargin, 10_000_000, 10_000_000} {
		if topic := p.Topics[i]; margins[topic] != want {
			t.Errorf("topic %s gets the margin %d, want %d", topic.Name, margins[topic], want)
		}
	}
}

func TestThePlanSaysWhatAMarginOrItsAbsenceMeans(t *testing.T) {
	const above, again = "note: New records begin above an offset margin", "warning: are issued again in these topics: orders"
	given := func(margin, planned int64) func(*Plan, *Topic) {
		return func(p *Plan, orders *Topic) {
			p.options.OffsetMargin = &margin
			orders.Margin = planned
		}
	}
	newOffsets := both(produced, func(p *Plan, _ *Topic) { p.NewOffsets = true })
	testReports(t, func(_ *testing.T, p *Plan, _ *Topic) { p.review().describeMargins(p.Topics) }, map[string]planCase{
		"the default":           {change: func(_ *Plan, orders *Topic) { orders.Margin = marginWithoutRate }, want: []string{above}},
		"declined":              {change: given(0, 0), want: []string{"note: are issued again in these topics: orders"}},
		"a copy":                {change: renamed},
		"a registry's topic":    {change: func(_ *Plan, orders *Topic) { orders.saved.Role = state.Schemas }},
		"a margin":              {change: given(7, 7), want: []string{above}},
		"an estimate":           {change: given(EstimatedMargin, marginStep), want: []string{above}},
		"the largest estimate":  {change: given(EstimatedMargin, maxEstimatedMargin), want: []string{"warning: may be too small", above}},
		"as large, by the user": {change: given(maxEstimatedMargin, maxEstimatedMargin), want: []string{above}},
		"new offsets":           {change: newOffsets},
		"new offsets, declined": {change: both(newOffsets, given(0, 0))},
		"new offsets, a margin": {change: both(newOffsets, given(7, 0)), want: []string{"warning: has no effect"}},
		"tiered, and created without one": {want: []string{again}, change: both(given(7, 0), func(_ *Plan, orders *Topic) {
			orders.Kind = state.Tiered
			orders.method = bySegments
		})},
	})
}

func TestThePlanNamesTheGroupsThatWillShowAGapAsLag(t *testing.T) {
	at := func(offset int64, end kafka.Offset) func(*Plan, *Topic) {
		return func(_ *Plan, orders *Topic) {
			orders.offsets = map[string]client.Offsets{"billing": {restoretest.OrdersInTarget: client.At(offset)}}
			orders.extents = []progress.Extent{{RecordsEnd: 100, End: 100}}
			orders.issued[0] = end
		}
	}
	testReports(t, func(_ *testing.T, p *Plan, _ *Topic) { p.review().describeLag(p.Topics) }, map[string]planCase{
		"before a gap":   {change: at(99, 120), want: []string{"note: Up to 20 unused offsets"}},
		"at the log end": {change: at(100, 120)},
		"without a gap":  {change: at(99, 100)},
	})
}

func TestThePlanSaysThatApplicationsDoNotWriteRemovedRecordsAgain(t *testing.T) {
	setBack := both(onlyOrders, func(p *Plan, orders *Topic) {
		p.inPlace = true
		orders.lastPoint = p.Generation + 1
	})
	testReports(t, func(_ *testing.T, p *Plan, _ *Topic) { p.review().describeWriters(p.Topics) }, map[string]planCase{
		"a topic that is set back": {change: setBack, want: []string{"note: does not write the removed records again"}},
		"from its last point":      {change: both(setBack, func(_ *Plan, orders *Topic) { orders.lastPoint = 0 })},
		"in another cluster":       {change: both(setBack, func(p *Plan, _ *Topic) { p.inPlace = false })},
		"with all other topics":    {change: both(setBack, func(p *Plan, _ *Topic) { p.options.Topics = nil })},
		"as a copy":                {change: both(setBack, renamed)},
	})
}
