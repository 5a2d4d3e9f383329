package restore

import (
	"fmt"
	"slices"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/generation"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// newGroup returns the group billing, whose point has the offset 50 in the topic of newOrdersPlan.
func newGroup() *Group {
	p, _ := newOrdersPlan()
	p.point.Positions[state.PositionKey{Group: "billing", Topic: ordersID}] = state.Position{Offset: 50}
	return &Group{ID: "billing", Generation: p.Generation, point: p.point}
}

func TestAGroupCannotHaveReadMoreThanItsPointHas(t *testing.T) {
	key := state.PositionKey{Group: "billing", Topic: ordersID}
	at := func(offset kafka.Offset) func(*Group) {
		return func(g *Group) { g.point.Positions[key] = state.Position{Offset: offset} }
	}
	for name, c := range map[string]struct {
		changes []func(*Group)
		want    kafka.Offset
	}{
		"within the log":     {want: 50},
		"past its end":       {changes: []func(*Group){at(150)}, want: 100},
		"the end is unknown": {changes: []func(*Group){at(150), func(g *Group) { clear(g.point.Partitions) }}, want: 150},
		"in a generation":    {changes: []func(*Group){at(150), func(g *Group) { g.point.index = &generation.Index{} }}, want: 150},
		"an unknown offset":  {changes: []func(*Group){at(state.NoStart)}, want: kafka.NoOffset},
		"no offset":          {changes: []func(*Group){func(g *Group) { clear(g.point.Positions) }}, want: kafka.NoOffset},
	} {
		g := newGroup()
		for _, change := range c.changes {
			change(g)
		}
		if got := g.newPlacements(ordersID, inspect.Topic{Partitions: 1})[0]; got.limit != c.want || got.known != (c.want >= 0) {
			t.Errorf("%s: %+v, want the limit %d", name, got, c.want)
		}
	}
}

func TestAnOffsetIsSetIfItOrItsMetadataDiffers(t *testing.T) {
	saved := state.Position{Offset: 50, Metadata: "done"}
	for name, c := range map[string]struct {
		limit    kafka.Offset
		current  client.Offsets
		metadata string
		changes  bool
	}{
		"the same":              {limit: 50, current: client.Offsets{ordersInTarget: {Offset: 50, Metadata: "done"}}, metadata: "done"},
		"another offset":        {limit: 50, current: client.Offsets{ordersInTarget: {Offset: 60, Metadata: "done"}}, metadata: "done", changes: true},
		"other metadata":        {limit: 50, current: client.Offsets{ordersInTarget: {Offset: 50}}, metadata: "done", changes: true},
		"lowered":               {limit: 40, current: client.Offsets{ordersInTarget: {Offset: 40}}},
		"zero in place of none": {changes: true},
	} {
		g := &Group{current: c.current}
		g.addOffset("orders", &placement{saved: saved, known: true, limit: c.limit})
		if got := g.Offsets[0]; got.metadata != c.metadata || g.Changes() != c.changes || *got.Saved != 50 || (got.Current == nil) != (c.current == nil) {
			t.Errorf("%s: %+v", name, got)
		}
	}
	if g := (&Group{Configs: map[string]string{"share.isolation.level": "read_committed"}}); !g.Changes() {
		t.Error("a setting is no change")
	}
}

func TestAGroupThatDoesNotGetItsSavedOffsetIsReported(t *testing.T) {
	saved := state.Position{Offset: 50}
	for name, c := range map[string]struct {
		placement placement
		want      []string
	}{
		"its offset":            {placement: placement{known: true, saved: saved, limit: 50, end: 100}},
		"none":                  {placement: placement{limit: kafka.NoOffset, end: 100}, want: []string{"warning: the restore point has no offset"}},
		"none in an empty log":  {placement: placement{limit: kafka.NoOffset, start: 100, end: 100}},
		"a replaced log":        {placement: placement{known: true, saved: saved, limit: kafka.NoOffset}, want: []string{"loss: truncated or replaced"}},
		"deleted records":       {placement: placement{known: true, saved: saved, limit: 50, start: 70}, want: []string{"loss: up to 20 records"}},
		"deleted at the point":  {placement: placement{known: true, saved: saved, limit: 50, start: 70, atPoint: state.Partition{Start: 70}}},
		"a truncated log":       {placement: placement{known: true, saved: saved, limit: 40}, want: []string{"warning: is past the records"}},
		"a log without history": {placement: placement{known: true, saved: saved, limit: 50, unchecked: true}, want: []string{"warning: cannot show whether"}},
	} {
		t.Run(name, func(t *testing.T) {
			p := &GroupPlan{}
			p.describePlacements(newGroup(), "orders", []*placement{&c.placement})
			wantReport(t, p.findings, nil, c.want...)
		})
	}
}

func TestTheOffsetsOfAGroupAreReplacedOnlyFromAChosenPoint(t *testing.T) {
	missing := GroupOffset{Restored: 50, changes: true}
	same := GroupOffset{Current: new(int64(50)), Restored: 50}
	other := GroupOffset{Current: new(int64(0)), Restored: 50, changes: true}
	alsoUsers := client.Offsets{ordersInTarget: {}, {Topic: "users"}: {}}
	for name, c := range map[string]struct {
		options Options
		offsets []GroupOffset
		current client.Offsets
		want    []string
	}{
		"a missing offset":           {offsets: []GroupOffset{missing, same}},
		"another offset":             {offsets: []GroupOffset{missing, other}, want: []string{"problem: replaced only if you choose the point"}},
		"the same, from a point":     {options: Options{Generation: 5}, offsets: []GroupOffset{other}},
		"the same, from a time":      {options: Options{At: second(101)}, offsets: []GroupOffset{other}},
		"no change":                  {offsets: []GroupOffset{same}, want: []string{"problem: would repair no offset"}},
		"no change from a point":     {options: Options{Generation: 5}, offsets: []GroupOffset{same}, want: []string{"note: they do not change"}},
		"no offset":                  {options: Options{Generation: 5}, want: []string{"problem: No offset of group billing"}},
		"a topic that it read later": {offsets: []GroupOffset{missing}, current: alsoUsers, want: []string{"loss: has none there: users."}},
		"the same, not selected":     {options: Options{Topics: []string{"orders"}}, offsets: []GroupOffset{missing}, current: alsoUsers},
		"a mistyped topic":           {options: Options{Topics: []string{"orders", "odrers"}}, offsets: []GroupOffset{missing}, want: []string{"problem: an offset in topic odrers"}},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGroup()
			g.Offsets = c.offsets
			g.current = c.current
			p := &GroupPlan{options: c.options, Groups: []*Group{g}}
			p.checkIntent(g)
			p.checkSelectedTopics()
			wantReport(t, p.findings, p.Notes, c.want...)
		})
	}
}

func (b *backup) newGroupPlan(o Options) (*GroupPlan, point) {
	p := &GroupPlan{options: b.options(o), points: map[int64]point{}}
	base, err := p.openBackup(b.t.Context())
	check(b.t, err)
	return p, base
}

func TestAGroupComesFromTheLastPointThatHasItsOffsets(t *testing.T) {
	b, orders, users := threePoints(t)
	inOrders := state.PositionKey{Group: "billing", Topic: orders}
	b.Positions[inOrders] = state.Position{}
	b.Positions[state.PositionKey{Group: "billing", Topic: users}] = state.Position{}
	b.Positions[state.PositionKey{Group: "workers", Topic: orders, Share: true}] = state.Position{}
	b.Positions[state.PositionKey{Group: "audit", Topic: orders}] = state.Position{}
	b.Positions[state.PositionKey{Group: "workers", Topic: users}] = state.Position{}
	b.commit(130, "the ACLs")
	delete(b.Positions, inOrders)
	b.Cluster.Skipped = []string{"clicks"}
	b.commit(140)
	const lacks, skipped = "loss: because it lacks the ACLs", "warning: does not include: clicks"
	for name, c := range map[string]struct {
		group   string
		options Options
		want    string
		report  []string
	}{
		"the newest point":      {group: "billing", want: "5 false [users]", report: []string{skipped}},
		"a share group":         {group: "workers", options: Options{Topics: []string{"orders"}}, want: "5 true [orders]"},
		"deleted offsets":       {group: "billing", options: Options{Topics: []string{"orders"}}, want: "4 false [orders users]", report: []string{lacks, "note: Restore point 4 is the last"}},
		"a time":                {group: "billing", options: Options{At: second(132)}, want: "4 false [orders users]", report: []string{lacks}},
		"a time without points": {group: "billing", options: Options{At: second(900)}, want: "5 false [users]", report: []string{"warning: older than --at", skipped}},
		"a point without it":    {group: "billing", options: Options{Generation: 3}, report: []string{"problem: has no offset at restore point 3"}},
		"an unknown group":      {group: "biling", report: []string{"problem: No restore point has an offset of group biling."}},
	} {
		t.Run(name, func(t *testing.T) {
			p, base := b.newGroupPlan(c.options)
			g := &Group{ID: c.group}
			found, err := p.choosePoint(t.Context(), g, base)
			check(t, err)
			got := ""
			if found {
				got = fmt.Sprint(g.Generation, g.Share, g.savedTopics())
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			wantReport(t, p.findings, p.Notes, c.report...)
		})
	}
}

func TestAGroupIsNotRestoredOverOneOfAnotherType(t *testing.T) {
	for _, share := range []bool{false, true} {
		g := newGroup()
		g.point.Positions = map[state.PositionKey]state.Position{{Group: g.ID, Topic: ordersID, Share: share}: {}}
		p := &GroupPlan{listed: map[string]client.GroupListing{g.ID: {Type: map[bool]string{false: "Share", true: "Consumer"}[share]}}}
		check(t, p.planGroup(t.Context(), g, g.point))
		wantReport(t, p.findings, nil, "problem: has another type")
		if err := p.Execute(t.Context()); err == nil {
			t.Error("a plan with a problem is executed")
		}
	}
}

func TestOffsetsInARestoredTopicEndWithTheRecordsOfTheOriginal(t *testing.T) {
	b, orders, users := threePoints(t)
	b.delete(orders, 130)
	firstCopy := b.createWithID("orders", restoredID(t, 2, orders))
	b.write(firstCopy, 99, 109, 125, 126)
	b.commit(130)
	for name, c := range map[string]struct {
		id      state.ID
		related bool
		limit   kafka.Offset
	}{
		"restored once":               {id: firstCopy, related: true, limit: 2},
		"restored twice":              {id: restoredID(t, 4, firstCopy), related: true, limit: 2},
		"restored from another topic": {id: restoredID(t, 3, users), limit: 3},
		"from another backup":         {id: restoredID(t, 1, state.ID{7}), limit: 50},
		"not restored":                {id: state.ID{7}, limit: 50},
	} {
		p, _ := b.newGroupPlan(Options{})
		pl := &placement{limit: 50}
		ancestor, _, err := p.followImports(t.Context(), c.id, orders, []*placement{pl})
		if err != nil || (ancestor == orders) != c.related || pl.limit != c.limit {
			t.Errorf("%s: the ancestor is %v, and the limit %d: %v", name, ancestor, pl.limit, err)
		}
	}
}

func TestOffsetsInATopicFromSegmentsEndWhereItsHistoryDiverges(t *testing.T) {
	b, orders, _ := threePoints(t)
	target := inspect.Topic{Name: "orders", ID: kafka.UUID{7}}
	extents := []progress.Extent{{RecordsEnd: 30, Diverged: kafka.NoOffset}, {RecordsEnd: 30, Diverged: 20}}
	for name, c := range map[string]struct {
		stored progress.Topic
		want   []kafka.Offset
	}{
		"from a point":    {stored: progress.Topic{Target: state.ID(target.ID), Generation: 1}, want: []kafka.Offset{30, 20, 0}},
		"without a point": {stored: progress.Topic{Target: state.ID(target.ID)}, want: []kafka.Offset{50, 50, 50}},
		"an older topic":  {stored: progress.Topic{Target: state.ID{8}, Generation: 1}, want: []kafka.Offset{50, 50, 50}},
	} {
		p, _ := b.newGroupPlan(Options{Target: newSource(t).bucket})
		c.stored.Phase = progress.Done
		c.stored.Source = orders
		c.stored.Partitions = extents
		check(t, progress.Write(t.Context(), p.options.Target, "orders", c.stored))
		placements := []*placement{{limit: 50}, {limit: 50}, {limit: 50}}
		ancestor, _, err := p.followSegments(t.Context(), target, placements)
		got := []kafka.Offset{placements[0].limit, placements[1].limit, placements[2].limit}
		if err != nil || !slices.Equal(got, c.want) || (ancestor == orders) != (c.want[0] < 50) {
			t.Errorf("%s: the ancestor is %v, and the limits are %v: %v", name, ancestor, got, err)
		}
	}
}

func TestAGroupGetsNoOffsetsInATopicThatIsNotItsOwn(t *testing.T) {
	b, orders, _ := threePoints(t)
	b.Positions[state.PositionKey{Group: "billing", Topic: orders}] = state.Position{Offset: 2}
	b.commit(130)
	existing := map[string]map[string]inspect.Topic{
		"loss: which the target does not have":  nil,
		"loss: because they could skip records": {"orders": {Name: "orders", Partitions: 1, ID: kafka.UUID{7}}},
		"loss: restored from cannot be read":    {"orders": {Name: "orders", Partitions: 1, ID: kafka.UUID(restoredID(t, 99, orders))}},
	}
	for want, topics := range existing {
		p, base := b.newGroupPlan(Options{})
		p.existing = topics
		g := &Group{ID: "billing", point: base}
		check(t, p.planOffsets(t.Context(), g))
		wantReport(t, p.findings, nil, want)
		if len(g.Offsets) > 0 {
			t.Errorf("%s: the group gets %+v", want, g.Offsets)
		}
	}
}

func TestTheEpochOfAPointCoversWhatTheGroupHadRead(t *testing.T) {
	epochs := []state.Epoch{{Epoch: 1, Start: 10}, {Epoch: 2, Start: 50}}
	for want, atPoint := range map[string]state.Partition{
		"3 90 true":   {Epochs: epochs, Progress: state.Progress{Last: state.Batch{Epoch: 3, End: 90}}},
		"-1 90 false": {Progress: state.Progress{Last: state.Batch{Epoch: kafka.NoLeaderEpoch, End: 90}}},
		"1 50 true":   {Epochs: epochs},
		"0 50 false":  {},
	} {
		if got := fmt.Sprint((&placement{atPoint: atPoint, limit: 50}).savedEpoch()); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
