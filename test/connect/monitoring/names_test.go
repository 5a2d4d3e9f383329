package monitoring

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
)

func recorded(t *testing.T, names ...string) (facts []string) {
	t.Helper()
	for _, name := range names {
		text, err := os.ReadFile("testdata/" + name + ".txt")
		check(t, err)
		facts = append(facts, strings.Split(string(text), "\n")...)
	}
	return facts
}

func (s *setup) facts(address, query string) []string {
	page, err := fetchPage(address, query)
	check(s.T, err)
	return summarize(page)
}

// ofKind returns the sorted facts that begin with a word, without repeats.
func ofKind(kind string, facts []string) []string {
	selected := slices.DeleteFunc(slices.Clone(facts), func(fact string) bool { return !strings.HasPrefix(fact, kind+" ") })
	slices.Sort(selected)
	return slices.Compact(selected)
}

// exporterHas reports whether the exporter has a fact. Its series may have further labels, such as
// the version of a request, over which Barnabas sums.
func exporterHas(exporter []string, fact string) bool {
	words := strings.Fields(fact)
	return slices.ContainsFunc(exporter, func(other string) bool {
		others := strings.Fields(other)
		return !slices.ContainsFunc(words, func(word string) bool { return !slices.Contains(others, word) })
	})
}

// checkNames checks that a page has exactly the names that match own beside those of the exporter.
func checkNames(t *testing.T, page, exporter []string, own ...string) {
	t.Helper()
	isOwn := regexp.MustCompile(`^name kafka_(` + strings.Join(own, "|") + `)( |$)`)
	for _, fact := range append(ofKind("name", page), ofKind("label", page)...) {
		if has := exporterHas(exporter, fact); has == isOwn.MatchString(fact) {
			t.Errorf("%s: the exporter has it: %v; it is listed as Barnabas's own: %v", fact, has, has)
		}
	}
}

// The names of a node that begin with kafka_ although the exporter does not serve them so.
// docs/operate/existing-dashboards.md summarizes them.
var (
	ownOnAllPages = []string{
		`\w+_seconds_(bucket|sum|count)`, // histograms
		`network_requestmetrics_requestbytes_total`, `network_socketserver_memorypool(used|available)`,
		`server_(leader|follower)replication_byte_total`, `server_group_coordinator_metrics_(num_partitions|group_count)`,
		// The recorded node has no leader to follow, no log to recover, and no topic with a failed request.
		`server_brokertopicmetrics_failed(fetch|produce)requests_total topic`,
		`server_fetcherstats_requests_total`, `log_logmanager_remaining(logs|segments)torecover`,
	}
	ownOnJMXPage     = []string{`server_socket_server_metrics_\w+`}
	ownOnStrimziPage = []string{
		`server_broker_metadata_metrics_\w+`, `server_group_coordinator_metrics_event_queue_size`,
		`server_groupmetadatamanager_numoffsets`, `controller_kafkacontroller_timedoutbrokerheartbeatcount_total`,
	}
	ownOfWorker = []string{
		`connect_http_\w+`, `connect_task_(status|stalled|dead_letters_total|gaps_total|records?_\w*total|retries_total|restarts_total|offset_commits_total)`,
	}
)

// signals are what operators alert on. Both exporter pages must have them.
var signals = []string{
	"name kafka_network_requestmetrics_totaltimems quantile request", "label quantile=0.99", "label quantile=0.50",
	"label request=Produce", "label request=Fetch", "label request=FetchConsumer", "label request=FetchFollower",
	"name kafka_log_log_logstartoffset partition topic", "name kafka_log_log_logendoffset partition topic",
	"name kafka_log_log_size partition topic", "name kafka_server_brokertopicmetrics_bytesin_total topic",
	"name kafka_server_replicamanager_underreplicatedpartitions", "name kafka_server_replicamanager_underminisrpartitioncount",
	"name kafka_controller_kafkacontroller_activecontrollercount", "name kafka_controller_kafkacontroller_offlinepartitionscount",
	"name kafka_log_logmanager_offlinelogdirectorycount",
}

func TestPagesHaveTheExportersNames(t *testing.T) {
	s := startBarnabas(t)
	s.addAll()
	for query, c := range map[string]struct {
		recording string
		own       []string
	}{
		"?names=jmx":     {recording: "example-node", own: ownOnJMXPage},
		"?names=strimzi": {recording: "strimzi-node", own: ownOnStrimziPage},
	} {
		page := s.facts(s.admin, query)
		t.Run("node "+c.recording, func(t *testing.T) {
			checkNames(t, page, recorded(t, c.recording), append(c.own, ownOnAllPages...)...)
			for _, signal := range signals {
				if !slices.Contains(page, signal) {
					t.Errorf("the page lacks: %s", signal)
				}
			}
		})
	}
	for query, recordings := range map[string][]string{"": {"strimzi-connect", "example-connect"}, "?names=strimzi": {"strimzi-connect"}} {
		page := s.facts(s.worker.ID(), query)
		t.Run("worker "+strings.Join(recordings, " "), func(t *testing.T) {
			exporter := recorded(t, recordings...)
			checkNames(t, page, exporter, ownOfWorker...)
			if got, want := ofKind("state", page), ofKind("state", exporter); !slices.Equal(got, want) {
				t.Errorf("the states are\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
		})
	}
}

func TestWorkersReportOnlyTheirOwnConnectorsAndTasks(t *testing.T) {
	s := startBarnabas(t)
	second := s.addWorker()
	s.putSink("running", stringConverter)
	s.addFailedTask()
	awaitStates := func(want map[string]int) {
		testwait.NoError(t, "the states", func() error {
			both := append(s.facts(s.worker.ID(), "?names=strimzi"), s.facts(second.ID(), "?names=strimzi")...)
			for part, count := range want {
				if got := strings.Count(strings.Join(both, "\n"), part); got != count {
					return fmt.Errorf("%q is there %d times, want %d", part, got, count)
				}
			}
			return nil
		})
	}
	awaitStates(map[string]int{"state kafka_connect_connector_status": 2, "failed_task_count connector=bad-task 1": 1, "worker_task_count 1": 2})
	check(t, s.worker.Delete("bad-task"))
	awaitStates(map[string]int{"state kafka_connect_connector_status": 1, "connector=bad-task": 0})
}
