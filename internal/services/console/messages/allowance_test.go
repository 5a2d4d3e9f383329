package messages

import (
	"testing"
	"time"

	"barnabas/internal/services/console/backend"
)

func TestTheAllowanceOfATail(t *testing.T) {
	now := time.Unix(0, 0)
	a := newAllowance(now)
	outage := backend.Partial{Unknown: []backend.Unknown{{What: "partition 1"}}}
	for _, step := range []struct {
		name    string
		spent   int
		passed  time.Duration
		reading backend.Partial
		want    int
	}{
		{name: "an idle hour saves a minute", passed: time.Hour, want: 12_000},
		{name: "a flood gets the rate", spent: 12_000, passed: time.Second, want: 200},
		{name: "an outage saves all of its time", spent: 200, passed: 5 * time.Minute, reading: outage, want: 60_000},
		{name: "which stays for the backlog", spent: 2000, passed: time.Second, want: 58_000},
	} {
		a.spend(step.spent)
		now = now.Add(step.passed)
		a.earn(now, step.reading)
		if a.room() != step.want {
			t.Errorf("%s: room for %d, want %d", step.name, a.room(), step.want)
		}
	}
}
