package backupservice

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"barnabas/internal/backup/lostrecords"
	"barnabas/internal/backup/standby"
	"barnabas/internal/backup/state"
)

// standbyWith has run for an hour.
func standbyWith(current standby.Status) *standbyService {
	return &standbyService{status: func() standby.Status { return current }, now: func() time.Time { return ago(0) }, interval: standby.DefaultInterval, started: ago(time.Hour)}
}

func TestTheStandbysProblemsFollowItsStatus(t *testing.T) {
	recent := ago(time.Minute)
	old := state.Header{Number: 7, Began: ago(time.Hour), Ended: ago(time.Hour)}
	partial := state.Header{Number: 8, Began: recent, Ended: recent, Lacks: []string{state.LacksCut}}
	deleted := standby.DeletedTopic{Name: "orders", Noticed: ago(time.Hour), Until: ago(-time.Hour)}
	for _, c := range []struct {
		current      standby.Status
		text, action string
	}{
		{current: standby.Status{Phase: standby.Following, CompleteUpTo: recent}},
		{current: standby.Status{Phase: standby.Following, CompleteUpTo: old.Began, Applied: old, Newest: partial},
			text: "critical: The standby is behind: it is complete up to 1h0m0s ago.", action: "loading a backlog"},
		{current: standby.Status{Phase: standby.Following, CompleteUpTo: old.Began, Applied: old, Newest: old},
			text: "critical: The standby is behind", action: "Check barnabas backup"},
		{current: standby.Status{Phase: standby.Following, Applied: partial, Newest: partial},
			text: "critical: The standby is behind: it has not been complete since its follower started 1h0m0s ago.", action: "Check barnabas backup"},
		{current: standby.Status{Phase: standby.Starting}, text: "critical: The standby is behind"},
		{current: standby.Status{Phase: standby.Following, CompleteUpTo: recent, Err: errors.New("no leader")},
			text: "warning: The last attempt to follow the backup has failed. [no leader]"},
		{current: standby.Status{Phase: standby.Following, CompleteUpTo: recent, Failures: []string{"topic a"}},
			text: "warning: Parts of the restore point could not be applied to the standby. [topic a]"},
		{current: standby.Status{Phase: standby.Following, CompleteUpTo: recent, Warnings: []string{"fewer replicas"}},
			text: "note: The standby differs from its source. [fewer replicas]"},
		{current: standby.Status{Phase: standby.Following, CompleteUpTo: recent, Deleted: []standby.DeletedTopic{deleted}},
			text:   "note: Topics that the source has deleted and the standby still has: 1. [orders: deleted by 2027-01-01T23:00:00Z, kept until 2027-01-02T01:00:00Z",
			action: "barnabas cluster promote --topic NAME --deleted"},
		{current: standby.Status{Phase: standby.Following, CompleteUpTo: recent, Deleted: []standby.DeletedTopic{{Name: "orders", NameInUse: true}}},
			text: "warning: Topics that the source has deleted and created again", action: "delete the old topic on the standby"},
		{current: standby.Status{Phase: standby.Waiting}, text: "warning: This follower waits"},
		{current: standby.Status{Phase: standby.Promoted, CompleteUpTo: old.Began, SourceOnly: lostrecords.Count{UpTo: recent}}, text: "note: The cluster has been promoted"},
	} {
		var texts, actions string
		for _, p := range standbyWith(c.current).report().Problems {
			texts += fmt.Sprintf("%s: %s %v\n", p.Severity, p.Text, p.Details)
			actions += p.Action
		}
		if !strings.HasPrefix(texts, c.text) || strings.Count(texts, "\n") != min(len(c.text), 1) || !strings.Contains(actions, c.action) {
			t.Errorf("got %q and %q, want %q and %q", texts, actions, c.text, c.action)
		}
	}
}

func TestAStandbyThatHasJustStartedIsNotBehind(t *testing.T) {
	s := standbyWith(standby.Status{Phase: standby.Following})
	s.started = ago(time.Minute)
	if got := s.report().Problems; len(got) != 1 || !strings.Contains(got[0].Text, "just started") {
		t.Error(got)
	}
}

func TestAWaitingFollowerReportsItsFailure(t *testing.T) {
	got := standbyWith(standby.Status{Phase: standby.Waiting, Err: errors.New("no coordinator")}).report().Problems
	if !strings.Contains(fmt.Sprint(got), "no coordinator") {
		t.Error(got)
	}
}

func TestAFirstLoadDoesNotDelayReadiness(t *testing.T) {
	for phase, want := range map[standby.Phase]bool{standby.Starting: false, standby.Following: true, standby.Waiting: true, standby.Promoted: true} {
		if err := standbyWith(standby.Status{Phase: phase, Err: errors.New("an attempt before the load")}).ready(); (err == nil) != want {
			t.Errorf("%s: %v", phase, err)
		}
	}
}

func TestTheStandbysMetricsFollowItsStatus(t *testing.T) {
	s := standbyWith(standby.Status{Phase: standby.Following, Newest: state.Header{Ended: time.Unix(90, 0)}, Topics: 3, Partitions: 4,
		Deleted: make([]standby.DeletedTopic, 5), ImportedBytes: 6, Reloads: 7, Failures: []string{"topic a"}, Err: errors.New("no leader"),
		SourceOnly: lostrecords.Count{UpTo: time.Unix(80, 0), Topics: []lostrecords.TopicCount{{Records: 5}, {Records: 3}}}})
	registry := prometheus.NewRegistry()
	registry.MustRegister(prometheus.CollectorFunc(s.collect))
	got := map[string]float64{}
	for _, family := range must(registry.Gather()) {
		for _, metric := range family.GetMetric() {
			name := strings.TrimPrefix(family.GetName(), standbyNamespace+"_")
			for _, label := range metric.GetLabel() {
				name += " " + label.GetValue()
			}
			got[name] = metric.GetGauge().GetValue() + metric.GetCounter().GetValue()
		}
	}
	want := map[string]float64{"phase starting": 0, "phase following": 1, "phase waiting": 0, "phase promoted": 0, "complete_timestamp_seconds": 0,
		"newest_point_timestamp_seconds": 90, "failures": 2, "topics": 3, "partitions": 4, "deleted_topics": 5, "imported_bytes_total": 6, "reloads_total": 7,
		"source_only_records": 8, "source_checked_timestamp_seconds": 80}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestRecordsAtTheSourceAreAProblemAfterAnyPromotion(t *testing.T) {
	recent := ago(time.Minute)
	for want, count := range map[string]lostrecords.Count{
		"critical: The old cluster has taken 2 records in 1 topic": {UpTo: recent, Topics: []lostrecords.TopicCount{{Name: "orders", Records: 2}}},
		"warning: It is not known yet":                             {},
		"because the last check has failed":                        {UpTo: recent, Err: errors.New("no bucket")},
		"because its backup has no later whole restore point":      {UpTo: ago(time.Hour)},
		"warning: The old cluster's backup does not show all":      {UpTo: recent, Unknown: []string{"topic a"}},
	} {
		for _, current := range []standby.Status{{Phase: standby.Promoted}, {Phase: standby.Following, CompleteUpTo: recent, PromotedTopics: 1}} {
			current.SourceOnly = count
			problems := standbyWith(current).report().Problems
			if len(problems) == 0 {
				t.Fatalf("%s: no problem, want %q", current.Phase, want)
			}
			last := problems[len(problems)-1]
			if !strings.Contains(fmt.Sprintf("%s: %s", last.Severity, last.Text), want) || !strings.Contains(last.Action, "lost-records") {
				t.Errorf("%s: got %+v, want %q", current.Phase, problems, want)
			}
		}
	}
}
