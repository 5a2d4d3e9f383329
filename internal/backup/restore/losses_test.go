package restore

import (
	"testing"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
)

func TestWhatATopicLacksIsALoss(t *testing.T) {
	behind := func(p *Plan, _ *Topic) {
		restoretest.ChangePartition(p.point.State, restoretest.OrdersID, func(saved *state.Partition) { saved.Wanted = 103 })
	}
	as := func(kind state.Kind, change func(*Plan, *Topic)) func(*Plan, *Topic) {
		return func(p *Plan, orders *Topic) {
			orders.Kind = kind
			orders.saved.Kind = kind
			change(p, orders)
		}
	}
	unknown := func(p *Plan, _ *Topic) { clear(p.point.Partitions) }
	withReason := func(_ *Plan, orders *Topic) { orders.saved.Reason = "it is too large" }
	testReports(t, func(_ *testing.T, p *Plan, orders *Topic) { p.countLosses(orders) }, map[string]planCase{
		"copied":                       {change: unchanged},
		"copied in part":               {change: behind, want: []string{"loss: lacks the last 3 offsets before the restore point, because the backup had not copied"}},
		"copied, of unknown size":      {change: unknown},
		"unprotected and empty":        {change: as(state.Unprotected, withReason)},
		"unprotected":                  {change: as(state.Unprotected, behind), want: []string{"loss: restored empty, and lacks 3 offsets"}},
		"unprotected, of unknown size": {change: as(state.Unprotected, unknown), want: []string{"loss: restored empty, because"}},
		"unprotected, with a first partition of unknown size": {want: []string{"loss: restored empty, because"}, change: as(state.Unprotected, func(p *Plan, orders *Topic) {
			p.point.Partitions = map[state.PartitionID]state.Partition{{Topic: restoretest.OrdersID, Partition: 1}: {}}
			orders.extents = append(orders.extents, orders.extents[0])
		})},
		"tiered":                  {change: as(state.Tiered, unchanged)},
		"tiered in part":          {change: as(state.Tiered, behind), want: []string{"loss: not in its remote segments"}},
		"tiered, with a reason":   {change: as(state.Tiered, withReason), want: []string{"warning: only up to its last upload"}},
		"tiered after the backup": {change: both(withReason, func(_ *Plan, orders *Topic) { orders.Kind = state.Tiered })},
		"tiered, in another history": {want: []string{"loss: lacks the last 40 offsets"},
			change: as(state.Tiered, func(_ *Plan, orders *Topic) { orders.extents[0].Diverged = 60 })},
		"tiered beyond the point": {want: []string{"warning: also gets 5 offsets"},
			change: as(state.Tiered, func(_ *Plan, orders *Topic) { orders.extents[0].RecordsEnd = 105 })},
		"tiered, and not in the point": {change: as(state.Tiered, func(p *Plan, orders *Topic) {
			unknown(p, orders)
			orders.saved.Partitions = 0
		})},
		"gaps, which the plan of the segments names": {change: as(state.Tiered, func(_ *Plan, orders *Topic) { orders.extents[0].Gaps = 4 })},
		"an earlier run without gaps":                {change: as(state.Tiered, func(_ *Plan, orders *Topic) { orders.createdEarlier = true })},
		"an earlier run with gaps": {want: []string{"loss: gaps of 4 offsets"}, change: as(state.Tiered, func(_ *Plan, orders *Topic) {
			orders.createdEarlier = true
			orders.extents[0].Gaps = 4
		})},
	})
}

func TestThePlanSaysUpToWhenItsPointIsComplete(t *testing.T) {
	b := restoretest.NewBackup(t)
	b.Create("orders")
	b.Commit(0, "the ACLs")
	b.Commit(10)
	b.Commit(20)
	b.Commit(30, "the ACLs")
	b.Commit(10_000, "the quotas")
	b.Commit(10_010)
	for number, want := range map[int64][]string{
		1: {"loss: Restore point 1 lacks the ACLs", "note: no complete one before it"},
		3: {"note: complete up to " + archive.FormatTime(restoretest.Second(20))},
		4: {"loss: Restore point 4 lacks the ACLs", "note: complete only up to " + archive.FormatTime(restoretest.Second(20))},
		5: {"loss: Restore point 5 lacks the quotas", "note: complete only up to " + archive.FormatTime(restoretest.Second(20))},
	} {
		p := choose(t, newPlan(b, Options{Generation: number}))
		check(t, p.review().describePoint(t.Context()))
		restoretest.WantReport(t, p.Findings, p.Notes, want...)
	}
}

func TestThePlanNamesWhatThePointLeavesOut(t *testing.T) {
	const complete = "note: complete up to"
	mayRepeat := func(p *Plan, _ *Topic) {
		p.point.Cluster.MayRepeat = true
		p.positions = positionsByTopic{restoretest.OrdersID: nil}
	}
	skipped := func(p *Plan, _ *Topic) { p.point.Cluster.Skipped = []string{"clicks"} }
	open := func(parts ...state.Transaction) func(*Plan, *Topic) {
		return func(p *Plan, _ *Topic) {
			restoretest.ChangePartition(p.point.State, restoretest.OrdersID, func(saved *state.Partition) { saved.Transactions = parts })
		}
	}
	testReports(t, func(t *testing.T, p *Plan, _ *Topic) { check(t, p.review().describePoint(t.Context())) }, map[string]planCase{
		"nothing":                       {change: func(p *Plan, _ *Topic) { p.positions = positionsByTopic{restoretest.OrdersID: nil} }, want: []string{complete}},
		"no backup":                     {change: func(p *Plan, _ *Topic) { p.Generation = 0 }, want: []string{"warning: No backup is used"}},
		"topics that groups read":       {change: skipped, want: []string{complete, "note: does not include: clicks"}},
		"the same, with --topic":        {change: both(skipped, onlyOrders), want: []string{complete}},
		"old positions":                 {change: mayRepeat, want: []string{complete, "note: may repeat transactions"}},
		"the same, with none":           {change: both(mayRepeat, func(p *Plan, _ *Topic) { p.positions = nil }), want: []string{complete}},
		"the same, with --skip-offsets": {change: both(mayRepeat, func(p *Plan, _ *Topic) { p.options.SkipOffsets = true }), want: []string{complete}},
		"the offsets":                   {change: produced, want: []string{"warning: Records get new offsets", complete}},
		"the same, when it is finished": {change: both(produced, finished), want: []string{complete}},
		"an included transaction":       {change: open(state.Transaction{Included: true}), want: []string{complete}},
		"open transactions": {change: open(state.Transaction{Producer: 1, Since: restoretest.Second(40)}, state.Transaction{Producer: 2}, state.Transaction{Producer: 3, Since: restoretest.Second(70)}),
			want: []string{complete, "note: (3) are left out. The oldest had been open for about 1m0s"}},
		"offsets that were never copied": {want: []string{"warning: had 7 older offsets", complete},
			change: func(p *Plan, _ *Topic) { p.point.Lost[restoretest.OrdersAtPoint] = []state.LostRange{{Offsets: 7}} }},
	})
}

func TestTransactionsThatThePointMayHaveInPartAreALoss(t *testing.T) {
	b := restoretest.NewBackup(t)
	orders := b.Create("orders")
	commit := func(n int, undecided *state.Undecided, lacks ...string) {
		b.Write(orders, n-1)
		b.Cluster.Undecided = undecided
		b.Commit(n, lacks...)
	}
	inOrders := &state.Undecided{Topics: []string{"orders"}, Groups: []string{"billing"}}
	commit(10, inOrders)
	commit(20, &state.Undecided{Topics: []string{"clicks"}})
	commit(30, &state.Undecided{}, "the ACLs")
	commit(40, nil)
	commit(50, inOrders)
	commit(60, inOrders)
	for name, c := range map[string]struct {
		options Options
		want    []string
	}{
		"in another topic":     {options: Options{Generation: 2}},
		"a point of 0.4":       {options: Options{Generation: 4}, want: []string{"note: Barnabas 0.4 wrote"}},
		"after an exact point": {want: []string{"loss: (groups: billing) may repeat output. --generation 2 has whole transactions"}},
		"in the first point":   {options: Options{Generation: 1}, want: []string{"loss: could not match their parts: orders."}},
	} {
		t.Run(name, func(t *testing.T) {
			p := choose(t, newPlan(b, c.options))
			check(t, p.review().describeUndecided(t.Context()))
			restoretest.WantReport(t, p.Findings, p.Notes, c.want...)
		})
	}
}

func TestAPointOf04ShowsOffsetsThatATransactionOfVersion1HasLeftOut(t *testing.T) {
	for name, c := range map[string]struct {
		part  state.Transaction
		lacks []string
		want  int
	}{
		"committed and left out": {part: state.Transaction{Committed: true}, want: 1},
		"open":                   {},
		"included":               {part: state.Transaction{Committed: true, Included: true}},
		"of version 2":           {part: state.Transaction{Committed: true, Version2: true}},
		"in an incomplete point": {part: state.Transaction{Committed: true}, lacks: []string{state.LacksCut}},
	} {
		p, _ := newOrdersPlan()
		p.point.Cluster.Undecided = nil
		p.point.Lacks = c.lacks
		restoretest.ChangePartition(p.point.State, restoretest.OrdersID, func(saved *state.Partition) { saved.Transactions = []state.Transaction{c.part} })
		if got := p.review().undecidedTopics(p.point); len(got) != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}
