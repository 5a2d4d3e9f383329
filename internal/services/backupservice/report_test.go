package backupservice

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"barnabas/internal/backup"
	"barnabas/internal/backup/state"
)

func ago(d time.Duration) time.Time { return time.Date(2027, 1, 2, 0, 0, 0, 0, time.UTC).Add(-d) }

// serviceWith has run for an hour.
func serviceWith(current backup.Status) *service {
	return &service{status: func() backup.Status { return current }, now: func() time.Time { return ago(0) }, interval: 5 * time.Second, started: ago(time.Hour)}
}

func problemsOf(s *service) (text string) {
	for _, p := range s.report().Problems {
		text += fmt.Sprintf("%s: %s %v\n", p.Severity, p.Text, p.Details)
	}
	return text
}

func TestProblemsFollowTheStatus(t *testing.T) {
	recent := ago(time.Minute)
	for want, current := range map[string]backup.Status{
		"": {LastComplete: recent, Point: state.Header{Ended: ago(time.Hour)}, OldestTransaction: recent},
		"critical: The backup is behind: its last complete round began 2m0s ago":             {LastComplete: ago(2 * time.Minute), LastRound: recent},
		"critical: The backup is behind: no round has been complete since it started 1h0m0s": {LastRound: recent},
		"warning: The last round of the backup has failed. [no leader]":                      {LastComplete: recent, Err: errors.New("no leader")},
		"warning: The newest restore point is incomplete. It lacks: [topic a]":               {LastComplete: recent, Point: state.Header{Lacks: []string{"topic a"}}},
		"warning: A transaction has been open for 16m0s":                                     {LastComplete: recent, OldestTransaction: ago(16 * time.Minute)},
		"warning: Old objects":             {LastComplete: recent, UpkeepErr: errors.New("denied")},
		"warning: This instance stands by": {LastComplete: ago(time.Hour), Standby: true},
	} {
		if got := problemsOf(serviceWith(current)); !strings.HasPrefix(got, want) || strings.Count(got, "\n") != min(len(want), 1) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestALongIntervalIsNotBehind(t *testing.T) {
	s := serviceWith(backup.Status{LastComplete: ago(time.Hour)})
	s.interval = time.Hour
	if got := problemsOf(s); got != "" {
		t.Error(got)
	}
}

func TestALossIsReportedForADay(t *testing.T) {
	s := serviceWith(backup.Status{LastComplete: ago(0), LostInRetention: 7, LastLoss: ago(23 * time.Hour)})
	if got := problemsOf(s); !strings.HasPrefix(got, "critical: Offsets that were deleted before the backup could copy them: 7.") {
		t.Error(got)
	}
	s = serviceWith(backup.Status{LastComplete: ago(0), LostInRetention: 7, LastLoss: ago(25 * time.Hour)})
	if got := problemsOf(s); got != "" {
		t.Error(got)
	}
}

func TestUnprotectedRecordsAreReportedByTheOldest(t *testing.T) {
	current := backup.Status{LastComplete: ago(9 * time.Second), Unprotected: map[string]backup.Exposure{}}
	for i := range 30 {
		current.Unprotected[fmt.Sprint("topic-", i)] = backup.Exposure{Offsets: 2, Oldest: ago(time.Duration(i) * time.Second)}
	}
	s := serviceWith(current)
	if r := s.report(); r.UnprotectedTopics != 30 || len(r.Unprotected) != maxListed || r.Unprotected[0].Name != "topic-29" {
		t.Errorf("the status is %+v", r)
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(prometheus.CollectorFunc(s.collect))
	gauges := map[string]float64{}
	for _, family := range must(registry.Gather()) {
		gauges[strings.TrimPrefix(family.GetName(), namespace+"_")] = family.GetMetric()[0].GetGauge().GetValue()
	}
	for name, want := range map[string]float64{"unprotected_offsets": 60, "unprotected_age_seconds": 29, "complete_round_age_seconds": 9, "open_transaction_age_seconds": 0} {
		if gauges[name] != want {
			t.Errorf("%s is %v, want %v", name, gauges[name], want)
		}
	}
}

func TestALastingStateDoesNotFillTheLog(t *testing.T) {
	var text strings.Builder
	rounds := roundLog{log: slog.New(slog.NewTextHandler(&text, nil))}
	for second := range 90 {
		rounds.failed(errors.New("no store"), ago(0).Add(time.Duration(second)*time.Second))
	}
	for i := range 90 {
		lacks := []string{fmt.Sprint(90-i, " offsets")}
		rounds.succeeded(backup.Result{Warnings: []string{"a remark"}, Point: state.Point{Header: state.Header{Lacks: lacks}}}, ago(0).Add(time.Duration(i)*time.Second))
	}
	rounds.succeeded(backup.Result{}, ago(0))
	for part, want := range map[string]int{"no store": 2, "is running": 1, "a remark": 1, "are incomplete": 2, "complete again": 1} {
		if got := strings.Count(text.String(), part); got != want {
			t.Errorf("%q is logged %d times, want %d", part, got, want)
		}
	}
}

func TestALossNamesItsTopicsItsCausesAndItsEnd(t *testing.T) {
	ranges := []state.LostRange{{Name: "a", Offsets: 1, Noticed: ago(time.Hour)}, {Name: "emptied", Offsets: 20, Noticed: ago(5 * time.Minute)}, {Name: "emptied", Offsets: 30, Noticed: ago(2 * time.Hour)}}
	got := fmt.Sprint(serviceWith(backup.Status{LastComplete: ago(0), LostInRetention: 51, LastLoss: ago(5 * time.Minute), LostRanges: ranges}).report().Problems)
	for _, want := range []string{"[topic emptied: 50 offsets, last noticed at 2027-01-01 23:55 UTC topic a: 1 offset,", "topic empty", "retention", "by 2027-01-02 23:55 UTC"} {
		if !strings.Contains(got, want) {
			t.Errorf("%s lacks %q", got, want)
		}
	}
}
