package eventtime

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"barnabas/client"
)

func TestWhenTheNextCheckOfLiveInputStarts(t *testing.T) {
	for waited, want := range map[time.Duration]int{liveInterval - time.Millisecond: 0, liveInterval: 1} {
		r, _ := newRepartitionedRig(t)
		r.expectAt(r.checks.readers[0].started.Add(waited), "without input")
		if len(r.jobs) != want {
			t.Errorf("after %v there are %d checks, want %d", waited, len(r.jobs), want)
		}
	}
}

func TestStepListsTheLinksOnlyIfTheWritersHaveAdvanced(t *testing.T) {
	for sent, want := range map[int64]int{50: 0, 51: 1} {
		run := checkRun{check: checkOfOneWriter(Source{}), read: []client.TopicPartition{{Topic: "link"}}}
		found, err := run.nextReport(writerAt(9, map[string]int64{sentPrefix + "link": sent}), 50)
		if err != nil || found.time != sent || len(found.ends) != want {
			t.Errorf("from 50 to %d: %+v (%v)", sent, found, err)
		}
	}
}

// oneStep is a Job that is cancelled in its second sleep.
type oneStep struct {
	Cluster
	now    time.Time
	sleeps int
}

func (j *oneStep) Now() time.Time   { return j.now }
func (j *oneStep) Deliver(f func()) { f() }

func (j *oneStep) Sleep(d time.Duration) bool {
	j.now = j.now.Add(d)
	j.sleeps++
	return j.sleeps == 1
}

func TestWhenALongCheckNamesThePartitionThatIsFurthestBehind(t *testing.T) {
	for _, c := range []struct {
		name      string
		waited    time.Duration
		committed int64 // of the partition "in"; the partition "other" lacks 5 offsets
		want      string
	}{
		{"just before a minute", waitLogInterval - time.Millisecond, 6, ""},
		{"after a minute", waitLogInterval, 6, "furthest_behind=other-0 lag=5"},
		{"either of two with equal lags", waitLogInterval, 5, "-0 lag=5"},
	} {
		sources := []Source{{Topic: "in", Partitions: 1}, {Topic: "other", Partitions: 1}}
		layout := &Layout{Subtopologies: []Subtopology{{Tasks: 1, Sources: sources}, {}}, Links: []*Link{{Reader: 1}}}
		var log strings.Builder
		run := checkRun{check: newCheck(layout, layout.Links, client.LatestOffset), delay: c.waited,
			log: slog.New(slog.NewTextHandler(&log, nil)), apply: func(checkReport) {}}
		run.run(&oneStep{Cluster: writerAt(c.committed, nil), now: began})
		if got := log.String(); !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s: the log is %q, want %q", c.name, got, c.want)
		}
	}
}

func TestWhenTheWritersOfAJoinCommitAgain(t *testing.T) {
	for waited, want := range map[time.Duration]int{checkInterval - time.Millisecond: 0, checkInterval: 1} {
		r := newRig(t, 0, Layout{Subtopologies: []Subtopology{{}, {}}, Links: []*Link{{Reader: 1, Joined: true}}})
		r.WritersToCommit()
		r.now = r.now.Add(waited)
		if got := r.WritersToCommit(); len(got) != want {
			t.Errorf("after %v the sub-topologies %v commit", waited, got)
		}
	}
}
