package groupplan

import (
	"fmt"
	"slices"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/generation"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// newGroup returns the group billing, whose point has the offset 50 in the topic of OrdersPoint.
func newGroup() *Group {
	p := restoretest.OrdersPoint()
	p.Positions[state.PositionKey{Group: "billing", Topic: restoretest.OrdersID}] = state.Position{Offset: 50}
	return &Group{ID: "billing", Generation: p.Number, point: p}
}

func TestAGroupCannotHaveReadMoreThanItsPointHas(t *testing.T) {
	key := state.PositionKey{Group: "billing", Topic: restoretest.OrdersID}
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
		"in a generation":    {changes: []func(*Group){at(150), func(g *Group) { g.point.Index = &generation.Index{} }}, want: 150},
		"an unknown offset":  {changes: []func(*Group){at(state.NoStart)}, want: kafka.NoOffset},
		"no offset":          {changes: []func(*Group){func(g *Group) { clear(g.point.Positions) }}, want: kafka.NoOffset},
	} {
		g := newGroup()
		for _, change := range c.changes {
			change(g)
		}
		if got := g.newPlacements(restoretest.OrdersID, inspect.Topic{Partitions: 1})[0]; got.limit != c.want || got.known != (c.want >= 0) {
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
		"the same":              {limit: 50, current: client.Offsets{restoretest.OrdersInTarget: {Offset: 50, Metadata: "done"}}, metadata: "done"},
		"another offset":        {limit: 50, current: client.Offsets{restoretest.OrdersInTarget: {Offset: 60, Metadata: "done"}}, metadata: "done", changes: true},
		"other metadata":        {limit: 50, current: client.Offsets{restoretest.OrdersInTarget: {Offset: 50}}, metadata: "done", changes: true},
		"lowered":               {limit: 40, current: client.Offsets{restoretest.OrdersInTarget: {Offset: 40}}},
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
			p := &Plan{}
			p.describePlacements(newGroup(), "orders", []*placement{&c.placement})
			restoretest.WantReport(t, p.Findings, nil, c.want...)
		})
	}
}

func TestTheOffsetsOfAGroupAreReplacedOnlyFromAChosenPoint(t *testing.T) {
	missing := Offset{Restored: 50, changes: true}
	same := Offset{Current: new(int64(50)), Restored: 50}
	other := Offset{Current: new(int64(0)), Restored: 50, changes: true}
	alsoUsers := client.Offsets{restoretest.OrdersInTarget: {}, {Topic: "users"}: {}}
	for name, c := range map[string]struct {
		options Options
		offsets []Offset
		current client.Offsets
		want    []string
	}{
		"a missing offset":           {offsets: []Offset{missing, same}},
		"another offset":             {offsets: []Offset{missing, other}, want: []string{"problem: replaced only if you choose the point"}},
		"the same, from a point":     {options: Options{Generation: 5}, offsets: []Offset{other}},
		"the same, from a time":      {options: Options{At: restoretest.Second(101)}, offsets: []Offset{other}},
		"no change":                  {offsets: []Offset{same}, want: []string{"problem: would repair no offset"}},
		"no change from a point":     {options: Options{Generation: 5}, offsets: []Offset{same}, want: []string{"note: they do not change"}},
		"no offset":                  {options: Options{Generation: 5}, want: []string{"problem: No offset of group billing"}},
		"a topic that it read later": {offsets: []Offset{missing}, current: alsoUsers, want: []string{"loss: has none there: users."}},
		"the same, not selected":     {options: Options{Topics: []string{"orders"}}, offsets: []Offset{missing}, current: alsoUsers},
		"a mistyped topic":           {options: Options{Topics: []string{"orders", "odrers"}}, offsets: []Offset{missing}, want: []string{"problem: an offset in topic odrers"}},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGroup()
			g.Offsets = c.offsets
			g.current = c.current
			p := &Plan{options: c.options, Groups: []*Group{g}}
			p.checkIntent(g)
			p.checkSelectedTopics()
			restoretest.WantReport(t, p.Findings, p.Notes, c.want...)
		})
	}
}

func openPlan(b *restoretest.Backup, o Options) (*Plan, archive.Point) {
	o.Source = b.Bucket()
	o.Progress = func(string, ...any) {}
	p := &Plan{options: o, points: map[int64]archive.Point{}}
	base, err := p.openBackup(b.T.Context())
	check(b.T, err)
	return p, base
}

func TestAGroupComesFromTheLastPointThatHasItsOffsets(t *testing.T) {
	b, orders, users := restoretest.ThreePoints(t)
	inOrders := state.PositionKey{Group: "billing", Topic: orders}
	b.Positions[inOrders] = state.Position{}
	b.Positions[state.PositionKey{Group: "billing", Topic: users}] = state.Position{}
	b.Positions[state.PositionKey{Group: "workers", Topic: orders, Share: true}] = state.Position{}
	b.Positions[state.PositionKey{Group: "audit", Topic: orders}] = state.Position{}
	b.Positions[state.PositionKey{Group: "workers", Topic: users}] = state.Position{}
	b.Commit(130, "the ACLs")
	delete(b.Positions, inOrders)
	b.Cluster.Skipped = []string{"clicks"}
	b.Commit(140)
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
		"a time":                {group: "billing", options: Options{At: restoretest.Second(132)}, want: "4 false [orders users]", report: []string{lacks}},
		"a time without points": {group: "billing", options: Options{At: restoretest.Second(900)}, want: "5 false [users]", report: []string{"warning: older than --at", skipped}},
		"a point without it":    {group: "billing", options: Options{Generation: 3}, report: []string{"problem: has no offset at restore point 3"}},
		"an unknown group":      {group: "biling", report: []string{"problem: No restore point has an offset of group biling."}},
	} {
		t.Run(name, func(t *testing.T) {
			p, base := openPlan(b, c.options)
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
			restoretest.WantReport(t, p.Findings, p.Notes, c.report...)
		})
	}
}

func TestAGroupIsNotRestoredOverOneOfAnotherType(t *testing.T) {
	for _, share := range []bool{false, true} {
		g := newGroup()
		g.point.Positions = map[state.PositionKey]state.Position{{Group: g.ID, Topic: restoretest.OrdersID, Share: share}: {}}
		p := &Plan{listed: map[string]client.GroupListing{g.ID: {Type: map[bool]string{false: "Share", true: "Consumer"}[share]}}}
		check(t, p.planGroup(t.Context(), g, g.point))
		restoretest.WantReport(t, p.Findings, nil, "problem: has another type")
		if err := p.Execute(t.Context()); err == nil {
			t.Error("a plan with a problem is executed")
		}
	}
}

func TestOffsetsInARestoredTopicEndWithTheRecordsOfTheOriginal(t *testing.T) {
	b, orders, users := restoretest.ThreePoints(t)
	b.Delete(orders, 130)
	firstCopy := b.CreateWithID("orders", restoretest.RestoredID(t, 2, orders))
	b.Write(firstCopy, 99, 109, 125, 126)
	b.Commit(130)
	for name, c := range map[string]struct {
		id      state.ID
		related bool
		limit   kafka.Offset
	}{
		"restored once":               {id: firstCopy, related: true, limit: 2},
		"restored twice":              {id: restoretest.RestoredID(t, 4, firstCopy), related: true, limit: 2},
		"restored from another topic": {id: restoretest.RestoredID(t, 3, users), limit: 3},
		"from another backup":         {id: restoretest.RestoredID(t, 1, state.ID{7}), limit: 50},
		"not restored":                {id: state.ID{7}, limit: 50},
	} {
		p, _ := openPlan(b, Options{})
		pl := &placement{limit: 50}
		ancestor, _, err := p.followImports(t.Context(), c.id, orders, []*placement{pl})
		if err != nil || (ancestor == orders) != c.related || pl.limit != c.limit {
			t.Errorf("%s: the ancestor is %v, and the limit %d: %v", name, ancestor, pl.limit, err)
		}
	}
}

func TestOffsetsInATopicFromSegmentsEndWhereItsHistoryDiverges(t *testing.T) {
	b, orders, _ := restoretest.ThreePoints(t)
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
		p, _ := openPlan(b, Options{Target: restoretest.NewSource(t).Bucket})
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
	b, orders, _ := restoretest.ThreePoints(t)
	b.Positions[state.PositionKey{Group: "billing", Topic: orders}] = state.Position{Offset: 2}
	b.Commit(130)
	existing := map[string]map[string]inspect.Topic{
		"loss: which the target does not have":  nil,
		"loss: because they could skip records": {"orders": {Name: "orders", Partitions: 1, ID: kafka.UUID{7}}},
		"loss: restored from cannot be read":    {"orders": {Name: "orders", Partitions: 1, ID: kafka.UUID(restoretest.RestoredID(t, 99, orders))}},
	}
	for want, topics := range existing {
		p, base := openPlan(b, Options{})
		p.existing = topics
		g := &Group{ID: "billing", point: base}
		check(t, p.planOffsets(t.Context(), g))
		restoretest.WantReport(t, p.Findings, nil, want)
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

func TestThePointsAfterADamagedEntryAreALossOfAGroup(t *testing.T) {
	b, orders, _ := restoretest.ThreePoints(t)
	b.Positions[state.PositionKey{Group: "billing", Topic: orders}] = state.Position{}
	b.Commit(130)
	b.Store.Set(b.Keys("entries")[2], []byte("damaged"))
	const lost = "loss: The restore points after 2 cannot be read"
	groups, _ := openPlan(b, Options{})
	restoretest.WantReport(t, groups.Findings, nil, lost)
	groups, _ = openPlan(b, Options{Generation: 1})
	restoretest.WantReport(t, groups.Findings, nil)
}

func TestTheOwnGroupsOfARestoreAreRefused(t *testing.T) {
	for _, group := range []string{archive.ProgressGroup, archive.GapsGroup} {
		groupPlan := &Plan{}
		check(t, groupPlan.planGroup(t.Context(), &Group{ID: group}, restoretest.OrdersPoint()))
		restoretest.WantText(t, groupPlan.Problems, "Group "+group+" holds the state of earlier restores")
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
