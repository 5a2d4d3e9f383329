package restore

import (
	"testing"
	"time"

	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
)

func TestAMarginHasAFloorAndACap(t *testing.T) {
	for _, c := range []struct {
		rate   float64
		unseen time.Duration
		want   kafka.Offset
	}{
		{unseen: 24 * time.Hour, want: 1_000_000},
		{rate: 100, unseen: -time.Minute, want: 1_000_000}, // the clocks differ
		{rate: 100, unseen: 1001 * time.Second, want: 1_010_000},
		{rate: 100, unseen: time.Hour, want: 3_600_000},
		{rate: 1e15, unseen: 1000 * time.Hour, want: 2_000_000_000},
	} {
		if got := marginFor(c.rate, c.unseen); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestAMarginIsTheDefaultAfterALoss(t *testing.T) {
	given := func(margin int64) func(*Plan, *Topic) {
		return func(p *Plan, _ *Topic) { p.options.OffsetMargin = &margin }
	}
	for name, c := range map[string]struct {
		change func(*Plan, *Topic)
		want   kafka.Offset
	}{
		"a point without a rate":   {change: unchanged, want: 100 + marginWithoutRate},
		"declined":                 {change: given(0), want: 100},
		"a planned move":           {change: func(p *Plan, _ *Topic) { p.options.Rules.sourceHasStopped = true }, want: 100},
		"a copy":                   {change: renamed, want: 100},
		"a copy that asks for one": {change: both(renamed, given(7)), want: 107},
	} {
		p, orders := newOrdersPlan()
		p.point.Cluster.Chosen = false
		c.change(p, orders)
		check(t, p.planMargins(t.Context()))
		if got := orders.nextOffset(0); got != c.want || orders.extents[0].End != 100 {
			t.Errorf("%s: the log ends at %d, and continues at %d", name, orders.extents[0].End, got)
		}
	}
}

func TestTheGapOfAnEarlierRestoreIsNoRate(t *testing.T) {
	b := restoretest.NewBackup(t)
	id := b.Create("orders")
	topic := b.Topics[id]
	topic.Configs = map[string]string{kafka.RestoreGapsKey: offsetgap.Restore{Gaps: offsetgap.Topic{0: {{First: 0, End: 5000}}}}.Encode(kafka.UUID(id))}
	b.Topics[id] = topic
	restoretest.ChangePartition(b.State, id, func(p *state.Partition) { *p = state.Partition{} })
	before := state.Point{State: b.Clone()}
	restoretest.ChangePartition(b.State, id, func(p *state.Partition) { p.Issued = 5003 })
	if pending, growth := issuedIn(before, id)[0], largestGrowth(before, state.Point{State: b.State}, id); pending != 5000 || growth != 3 {
		t.Errorf("%d offsets count as issued before the first record, and then %d as new", pending, growth)
	}
}
