package restore

import (
	"testing"

	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// position returns the offset that the group billing gets in the first partition, or -1.
func (t *Topic) position() int64 {
	if start, found := t.shareOffsets["billing"][restoretest.OrdersInTarget]; found {
		return start
	}
	if committed, found := t.offsets["billing"][restoretest.OrdersInTarget]; found {
		return committed.Offset
	}
	return -1
}

func TestARestoredGroupSkipsNoRestoredRecord(t *testing.T) {
	key := state.PositionKey{Group: "billing", Topic: restoretest.OrdersID}
	shareKey := state.PositionKey{Group: "billing", Topic: restoretest.OrdersID, Share: true}
	elsewhere := state.PositionKey{Group: "billing", Topic: restoretest.OrdersID, Partition: 1}
	empty := func(_ *Plan, orders *Topic) { orders.extents[0].LogStart = 100 }
	planned := func(p *Plan, _ *Topic) { p.options.Rules = rulesOf(&Promotion{SourceHasStopped: true}) }
	firstEnds := func(ends ...kafka.Offset) func(*Plan, *Topic) {
		return func(p *Plan, _ *Topic) {
			p.point.Groups["billing"] = state.Group{FirstEnds: map[state.ID][]kafka.Offset{restoretest.OrdersID: ends}}
		}
	}
	for name, c := range map[string]struct {
		key    state.PositionKey
		saved  kafka.Offset
		change func(*Plan, *Topic)
		want   int64
		report []string
	}{
		"within the records":          {key: key, saved: 50, change: unchanged, want: 50},
		"a share group":               {key: shareKey, saved: 50, change: unchanged, want: 50},
		"at their end":                {key: key, saved: 100, change: unchanged, want: 120},
		"past their end":              {key: key, saved: 101, change: unchanged, want: 120, report: []string{"warning: had read records"}},
		"only in another partition":   {key: elsewhere, saved: 50, change: unchanged, want: 10, report: []string{"warning: Group billing had no offset"}},
		"without a start offset":      {key: shareKey, saved: state.NoStart, change: unchanged, want: 10, report: []string{"warning: Share group billing had no start offset"}},
		"in an empty partition":       {key: key, saved: 100, change: empty, want: 120},
		"none in an empty partition":  {key: elsewhere, saved: 50, change: empty, want: -1},
		"none in a planned move":      {key: elsewhere, saved: 50, change: planned, want: -1},
		"none since its first commit": {key: elsewhere, saved: 50, change: firstEnds(100, 50), want: -1},
		"some since its first commit": {key: elsewhere, saved: 50, change: firstEnds(99, 50), want: 99, report: []string{"warning: newer than its first commit"}},
		"before a marker elsewhere":   {key: elsewhere, saved: 50, change: firstEnds(99, 51), want: 99, report: []string{"warning: newer than its first commit"}},
		"in a backlog elsewhere":      {key: elsewhere, saved: 50, change: firstEnds(100, 52), want: 10, report: []string{"warning: gets all their"}},
		"with --skip-offsets":         {key: key, saved: 50, change: func(p *Plan, _ *Topic) { p.options.SkipOffsets = true }, want: -1},
		"past an unprotected topic":   {key: key, saved: 101, change: func(_ *Plan, orders *Topic) { orders.Kind = state.Unprotected }, want: 120},
		"promoted with records left":  {key: shareKey, saved: 50, change: func(p *Plan, _ *Topic) { p.options.Rules = rulesOf(&Promotion{}) }, want: 50},
		"promoted after all was done": {key: shareKey, saved: 50, want: 120, change: func(p *Plan, _ *Topic) {
			p.options.Rules = rulesOf(&Promotion{DrainedShares: map[state.PositionKey]bool{shareKey: true}})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			p, orders := newOrdersPlan()
			orders.extents[0].End = 120
			c.change(p, orders)
			p.point.Positions[c.key] = state.Position{Offset: c.saved}
			p.positions = positionsOf(p.point.Point)
			p.planOffsets(orders)
			if got := orders.position(); got != c.want || (len(orders.shareOffsets) > 0) != c.key.Share {
				t.Errorf("the group gets %d, want %d", got, c.want)
			}
			restoretest.WantReport(t, orders.Findings, nil, c.report...)
		})
	}
}

func TestWhichOffsetsOfTheTargetAreReplaced(t *testing.T) {
	for name, c := range map[string]struct {
		committed int64
		method    method
		phase     progress.Phase
		promotion *Promotion
		want      bool
	}{
		"past the end of a held topic": {committed: 101, method: byImport, want: true},
		"at its end":                   {committed: 100, method: byImport},
		"in a topic that is open":      {committed: 101, method: byImport, phase: progress.Done},
		"in a topic with new offsets":  {committed: 101, method: byProducer},
		"in a topic of a promotion":    {committed: 50, method: byImport, promotion: &Promotion{}, want: true},
		"in a promoted topic":          {committed: 50, method: byImport, promotion: &Promotion{}, phase: progress.Done},
	} {
		p, orders := newOrdersPlan()
		p.options.Rules = rulesOf(c.promotion)
		orders.method = c.method
		orders.Phase = c.phase
		if got := orders.isPastHeldEnd(0, c.committed) || p.replacesOffsets(orders); got != c.want {
			t.Errorf("%s: replaced: %t", name, got)
		}
	}
}
