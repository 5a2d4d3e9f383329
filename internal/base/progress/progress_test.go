package progress

import (
	"testing"
	"time"
)

func TestOnlyTimeInWhichTheJudgeRanCounts(t *testing.T) {
	began := time.Unix(1000, 0)
	for _, c := range []struct {
		name  string
		pause time.Duration // of the judge, after its sixth look
		want  time.Duration // from the start of the wait until it is overdue
	}{
		{name: "no pause", want: Timeout},
		{name: "a late timer", pause: 2 * Period, want: Timeout},
		{name: "a pause", pause: 5 * time.Second, want: 6*Period + 5*time.Second + Timeout},
	} {
		var j Judge
		now := began
		for looks := 1; ; looks++ {
			j.Look(now)
			if j.Overdue(began) || looks == 100 {
				break
			}
			now = now.Add(Period)
			if looks == 6 {
				now = now.Add(c.pause)
			}
		}
		if got := now.Sub(began); got != c.want {
			t.Errorf("%s: overdue after %v, want %v", c.name, got, c.want)
		}
	}
}

func TestAJudgeThatHasNotLookedFindsNothingOverdue(t *testing.T) {
	if (Judge{}).Overdue(time.Time{}.Add(-time.Hour)) {
		t.Error("overdue without a look")
	}
}
