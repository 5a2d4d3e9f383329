package restore

import (
	"testing"
	"time"

	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/protocol/kafka"
)

func TestAMarginHasAFloorAndACap(t *testing.T) {
	for _, c := range []struct {
		rate   float64
		unseen time.Duration
		want   kafka.Offset
	}{
		{unseen: 24 * time.Hour, want: 10_000},
		{rate: 100, unseen: -time.Minute, want: 10_000}, // the clocks differ
		{rate: 100, unseen: 11 * time.Second, want: 20_000},
		{rate: 100, unseen: time.Hour, want: 3_600_000},
		{rate: 1e15, unseen: 1000 * time.Hour, want: 1_000_000_000},
	} {
		if got := marginFor(c.rate, c.unseen); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestThereIsNoMarginUnlessTheUserAsksForOne(t *testing.T) {
	p, _ := newOrdersPlan()
	if margins, err := p.chooseMargins(t.Context(), p.Topics); err != nil || len(margins) > 0 {
		t.Errorf("the margins are %v: %v", margins, err)
	}
	p.review().describeGaps()
	restoretest.WantReport(t, p.Findings, p.Notes, "warning: issued again in these topics: orders.")
}
