package doctor

import (
	"context"
	"fmt"
	"maps"
	"net"
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/clientkit/balance"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/testnode"
)

func TestOnlyACompleteExaminationIsHealthy(t *testing.T) {
	for name, c := range map[string]struct {
		happens func(*exam)
		want    Verdict
	}{
		"a note":          {happens: func(e *exam) { e.add(Note, "", "") }, want: Healthy},
		"a missing right": {happens: func(e *exam) { e.skipped("", kerr.ClusterAuthorizationFailed) }, want: PartlyChecked},
		"an old broker":   {happens: func(e *exam) { e.skipped("", kerr.UnsupportedVersion) }, want: PartlyChecked},
		"a timeout":       {happens: func(e *exam) { e.skipped("", context.DeadlineExceeded) }, want: HasWarnings},
		"a check to come": {happens: func(e *exam) { e.report.pending = []string{"disks"} }, want: PartlyChecked},
		"a denied backup": {happens: func(e *exam) { e.record(*serviceFailure(backupCheck, ErrDenied, "")) }, want: PartlyChecked},
		"an unread node": {happens: func(e *exam) {
			e.scrapes = map[int32]scraped{1: {err: net.ErrClosed}}
			e.checkMetrics(t.Context())
		}, want: PartlyChecked},
	} {
		e := &exam{state: brokersInRacks()}
		c.happens(e)
		if got := e.snapshot().Verdict; got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestNewResultsReplaceThoseOfTheSameCheck(t *testing.T) {
	earlier := &Report{Checks: []string{"quorum", partitionsCheck}, Conditions: map[Condition]int{Offline: 1},
		Findings: []Finding{{Check: "quorum", Severity: Critical}, {Check: partitionsCheck, Severity: Warning}}}
	part := &Report{Checks: []string{"quorum"}, pending: []string{partitionsCheck, "disks"}}
	filled := part.FilledFrom(earlier)
	if filled.Verdict != HasWarnings || len(filled.Findings) != 1 || filled.Conditions[Offline] != 1 || filled.Finished() {
		t.Errorf("%+v", filled)
	}
	if part.Confirms(earlier) || !part.Confirms(filled) {
		t.Errorf("it confirms the lost quorum: %t; the rest: %t", part.Confirms(earlier), part.Confirms(filled))
	}
}

func TestAMoveIsNoAlarmUntilItsDestinationIsDown(t *testing.T) {
	examine := func(destinationRuns bool) *Report {
		e := &exam{state: brokersInRacks("", "", "")}
		e.state.Brokers[2].Live = destinationRuns
		e.state.Partitions = []balance.Partition{{Topic: "t", Leader: 1, Replicas: []int32{1, 3, 2}, ISR: []int32{1, 2}, Adding: []int32{3}, Removing: []int32{2}}}
		e.countConditions()
		e.judgePartitions()
		e.checkReassignments(t.Context())
		e.checkBalance(t.Context())
		return e.snapshot()
	}
	if r := examine(true); r.Verdict != Healthy || r.Conditions[Moving] != 1 {
		t.Errorf("%+v", r)
	}
	want := Subjects{Topics: []string{"t"}, Brokers: []int32{3}}
	if r := examine(false); r.Verdict != HasWarnings || !reflect.DeepEqual(r.Findings[0].Subjects, want) {
		t.Errorf("%+v", r)
	}
}

func TestSubjectsAreDistinctAndBounded(t *testing.T) {
	var a affected
	for i := range 100 {
		a.add("", fmt.Sprint(i/2), 7)
	}
	if len(a.texts) != 100 || len(a.Topics) != maxExamples || a.Topics[1] != "1" || !slices.Equal(a.Brokers, []int32{7}) {
		t.Errorf("%+v", a.Subjects)
	}
}

func TestMetricsAboutTopicsThatTheUserMayNotDescribeAreHidden(t *testing.T) {
	stray := func(topic string) sample {
		return sample{labels: fmt.Sprintf(`{dir="/d",partition="0",topic=%q}`, topic)}
	}
	for failure, want := range map[error][]sample{nil: {stray("own"), stray("deleted")}, net.ErrClosed: {stray("own")}} {
		e := &exam{state: &balance.State{Partitions: []balance.Partition{{Topic: "own"}}}}
		e.scrapes = map[int32]scraped{1: {samples: map[string][]sample{strayMetric: {stray("own"), stray("deleted"), stray("secret")}}}}
		e.bootstrap = adminconn.Route(func(context.Context, kmsg.Request) (kmsg.Response, error) {
			return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{
				{Topic: new("deleted"), ErrorCode: kerr.UnknownTopicOrPartition.Code},
				{Topic: new("secret"), ErrorCode: kerr.TopicAuthorizationFailed.Code}}}, failure
		})
		e.hideForeignTopics(t.Context())
		if got := e.scrapes[1].samples[strayMetric]; !slices.Equal(got, want) || e.snapshot().Verdict == Healthy {
			t.Errorf("with the error %v: %v, %s", failure, got, lines(&e.report))
		}
	}
}

func TestAClusterIsUnreachableOnlyIfNoKnownBrokerResponds(t *testing.T) {
	t.Parallel()
	stopped := startRelay(t)
	p := connect(t, nil, stopped.Addr().String())
	p.options.Backup = func(context.Context, any) error { return net.ErrClosed }
	if r := p.expect(Critical, "The backup service does not report its status"); r.Verdict != Unreachable || !r.Finished() {
		t.Errorf("%+v", r)
	}
	p.options.Backup = nil
	p.options.KnownBrokers = []string{testnode.Start(t).Addr()}
	if r := p.expect(Warning, "The bootstrap address"); !maps.Equal(r.Presences, map[int32]Presence{1: Responds}) {
		t.Errorf("%+v", r)
	}
}

func TestPartitionsAreNotCountedFromMetadataThatMayBeOutdated(t *testing.T) {
	all := map[int32]Presence{1: Responds, 2: Responds, 3: Responds}
	earlier := &Report{Checks: []string{listenersCheck, partitionsCheck}, Presences: all, Conditions: map[Condition]int{InSync: 9}}
	for name, e := range map[string]*exam{
		"lost quorum":    {leaderless: true, report: Report{Presences: all}},
		"silent brokers": {report: Report{Presences: map[int32]Presence{1: Responds, 2: Silent, 3: Silent}}},
	} {
		e.state = brokersInRacks("", "", "")
		e.report.pending = []string{partitionsCheck}
		e.countConditions()
		if got := e.snapshot().FilledFrom(earlier).Conditions; got != nil || e.report.Conditions != nil {
			t.Errorf("%s: kept %v, and counted %v", name, got, e.report.Conditions)
		}
	}
}
