package doctor

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/clientkit/balance"
)

func TestTieredTopics(t *testing.T) {
	e := &exam{state: brokersInRacks(""), topics: map[string]balance.Settings{
		"local":  {remoteStorageKey: {Value: "false"}},
		"tiered": {remoteStorageKey: {Value: "true"}},
	}, nodes: map[int32]*node{
		1: {settings: balance.Settings{tieringKey: {Value: "true"}}},
		2: {settings: balance.Settings{tieringKey: {Value: "false"}}},
		3: {},
	}}
	for _, topic := range []string{"local", "tiered", "unreadable"} {
		e.state.Partitions = append(e.state.Partitions, balance.Partition{Topic: topic, Replicas: []int32{1, 2, 3, 4}})
	}
	e.judgeTieredTopics()
	expectFindings(t, e, "on brokers without tiered storage: 1.")
	if got := e.report.Findings[0].Examples; !slices.Equal(got, []string{"tiered-0 on broker 2"}) {
		t.Errorf("the finding names %v", got)
	}
}

func TestAdviceNamesTheStoreOnlyForTieredTopics(t *testing.T) {
	for _, tiered := range []bool{false, true} {
		e := &exam{state: brokersInRacks("", ""), topics: map[string]balance.Settings{"t": {remoteStorageKey: {Value: fmt.Sprint(tiered)}}}}
		e.state.Partitions = []balance.Partition{{Topic: "t", Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1}}}
		e.judgePartitions()
		expectFindings(t, e, "Under-replicated partitions")
		if got := fmt.Sprint(e.report.Findings); strings.Contains(got, "remote store") != tiered {
			t.Errorf("tiered is %t: %s", tiered, got)
		}
	}
}

func TestUploadsThatLagOrFail(t *testing.T) {
	e := &exam{}
	e.judgeMetrics(1, map[string][]sample{uploadLagMetric: {{value: 899}}, "barnabas_remote_failing_partitions": {{value: 0}}}, time.Time{})
	e.judgeMetrics(2, map[string][]sample{uploadLagMetric: {{value: 900}}, "barnabas_remote_failing_partitions": {{value: 3}}}, time.Time{})
	expectFindings(t, e, "Node 2: A segment has waited 15m0s", "Node 2: Tiered partitions whose uploads or deletions fail or are held back: 3.")
}

func TestUnreadableSegmentsAndWaitingLeaders(t *testing.T) {
	e := &exam{}
	e.judgeMetrics(1, map[string][]sample{"barnabas_remote_unreadable_segments": {{value: 2}}, "barnabas_remote_waiting_leaders": {{value: 0}}}, time.Time{})
	e.judgeMetrics(2, map[string][]sample{"barnabas_remote_unreadable_segments": {{value: 0}}, "barnabas_remote_waiting_leaders": {{value: 1}}}, time.Time{})
	expectFindings(t, e, "Node 1: Remote segments that reads found damaged or missing within the last hour: 2.",
		"Node 2: Leaders of empty logs that wait for the newest remote segment: 1.")
}

func TestRecordsThatAreNotUploadedAreANote(t *testing.T) {
	samples, err := parseMetrics(strings.NewReader(`barnabas_remote_unuploaded_age_seconds 432000
barnabas_remote_unuploaded_offsets 30243
barnabas_topic_remote_unuploaded_age_seconds{topic="busy"} 3.2
barnabas_topic_remote_unuploaded_age_seconds{topic="empty"} 0
barnabas_topic_remote_unuploaded_age_seconds{topic="quiet"} 432000
`))
	if err != nil {
		t.Fatal(err)
	}
	e := &exam{report: Report{Status: OK}}
	e.judgeMetrics(1, samples, time.Time{})
	e.judgeMetrics(2, map[string][]sample{unuploadedMetric: {{value: 0}}, unuploadedAgeMetric: {{value: 0}}}, time.Time{})
	expectFindings(t, e, "Node 1: Records of tiered topics that are not uploaded yet: 30243. The oldest is 5.0 days old.")
	if got := e.report.Findings[0].Examples; !slices.Equal(got, []string{"quiet (5.0 days)", "busy (3s)"}) || e.snapshot().Status != OK {
		t.Errorf("the finding names %v, and the status is %s", got, e.snapshot().Status)
	}
}
