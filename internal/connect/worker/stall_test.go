package worker

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/httpd"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// stallRig is a distributed worker whose stalls are measured with the clock of its faults.
type stallRig struct {
	*rig
	*faults
	url string
}

func newStallRig(t *testing.T) stallRig {
	node := testnode.Start(t,
		kafkatest.Topic("a", 1), kafkatest.Topic("b", 1), kafkatest.Topic("large", 1), kafkatest.Topic("other", 1), kafkatest.Topic("empty", 1))
	f := &faults{start: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC), later: make(chan struct{}), repaired: make(chan struct{})}
	r := stallRig{rig: newRig(t, node.Addr()), faults: f}
	all := append(r.plugins(),
		connect.Plugin{Name: "test.FaultySource", New: func() connect.Configurable { return &faultySource{faults: f} }},
		connect.Plugin{Name: "test.FaultySink", New: func() connect.Configurable { return &faultySink{faults: f} }})
	properties := r.properties(groupProperties, "task.shutdown.graceful.timeout.ms=200")
	w, err := r.launch(func(ctx context.Context, env httpd.Environment) error {
		p := &process{mode: mode{distributed: true}, env: env}
		p.env.Listening = func([]string) {
			p.worker.runner.Now = f.now
			p.worker.runner.StallCheck = 10 * time.Millisecond
		}
		return p.run(ctx, all, properties)
	})
	if err != nil {
		t.Fatal(err)
	}
	r.url = w.urls[0]
	return r
}

func (r stallRig) create(name, settings string) {
	r.expect(r.url, fmt.Sprintf(`PUT /connectors/%s/config {"fault":%[1]q,"pin":"hunter2","errors.tolerance":"all",%s}`, name, settings), "201 ")
}

// awaitMetric waits until a metric of a connector's task is accepted.
func (r stallRig) awaitMetric(metric, name string, accept func(int) bool) {
	r.Helper()
	line := regexp.MustCompile(`kafka_connect_task_` + metric + `\{connector="` + name + `",task="0?"\} (\d+)`)
	testwait.Until(r.T, metric+" of "+name, func() bool {
		page, _ := r.call(r.url, "GET /metrics")
		found := line.FindStringSubmatch(page)
		if found == nil {
			return false
		}
		value, err := strconv.Atoi(found[1])
		return err == nil && accept(value)
	})
}

func atLeast(least int) func(int) bool { return func(n int) bool { return n >= least } }

func (r stallRig) awaitStall(name, pattern string) {
	r.Helper()
	want := regexp.MustCompile(`"state":"(RUNNING|RESTARTING)","trace":"stalled: ` + pattern)
	var status string
	testwait.Until(r.T, name+" is stalled with "+pattern, func() bool {
		status, _ = r.call(r.url, "GET /connectors/"+name+"/status")
		return want.MatchString(status)
	})
	for _, private := range []string{"hunter2", "Bob", "Eve"} {
		if strings.Contains(status, private) {
			r.Errorf("the status shows %s: %s", private, status)
		}
	}
	r.awaitMetric("stalled", name, atLeast(1))
}

func (r stallRig) awaitNoStall(name string) {
	r.Helper()
	testwait.Until(r.T, name+" has no trace but its count of skipped records", func() bool {
		status, _ := r.call(r.url, "GET /connectors/"+name+"/status")
		return strings.HasPrefix(status, "200 ") && strings.Count(status, "trace") == strings.Count(status, `"trace":"skipped: `)
	})
	r.awaitMetric("stalled", name, func(n int) bool { return n == 0 })
}

func TestTasksWithoutProgressSaySoUntilTheyRecover(t *testing.T) {
	t.Parallel()
	const (
		source  = `"connector.class":"FaultySource","producer.override.max.request.size":"1000"`
		sink    = `"connector.class":"FaultySink","topics":"a,b"`
		since   = ` since 2026-03-01T12:00:00Z`
		refused = ` without progress` + since + `; last error: connecting with \[hidden\]: unsupported startup parameter`
	)
	// Once the metric has reached its value, the fault has begun before the clock moves.
	cases := []struct {
		name, settings, metric string
		value                  int
		stall                  string
	}{
		{name: "feed", settings: source, metric: "offset_commits_total", value: 1},
		{name: "idle", settings: source, metric: "records_total"},
		{name: "paused", settings: sink, metric: "records_total"},
		{name: "some-too-large", settings: source, metric: "records_skipped_total", value: 20},
		{name: "rejects-some", settings: sink, metric: "records_skipped_total", value: 20},
		{name: "put-blocks", settings: sink, metric: "records_total", stall: `no record finished` + since + `; waiting for the connector's Put`},
		{name: "idle-put-blocks", settings: `"connector.class":"FaultySink","topics":"empty"`, metric: "records_total"},
		{name: "unacknowledged", settings: source, metric: "records_total", value: 3},
		{name: "cannot-plan", settings: source, stall: `\d+ restarts` + refused},
		{name: "cannot-open", settings: sink, metric: "restarts_total", value: 2, stall: `\d+ restarts` + refused},
		{name: "put-retries", settings: sink, metric: "retries_total", value: 2, stall: `\d+ retries` + refused},
		{name: "poll-retries", settings: source, metric: "retries_total", value: 2, stall: `\d+ retries` + refused},
		{name: "expiring-keys", settings: sink, metric: "restarts_total", value: 2,
			stall: `\d+ restarts without progress` + since + `; last error: uploading: ExpiredToken`},
		// acks=1 rules out transactions. On a slow machine, their fencing would run into this max.block.ms before the write does.
		{name: "no-topic", settings: source + `,"producer.override.max.block.ms":"1000","producer.override.acks":"1"`, metric: "restarts_total", value: 2,
			stall: `\d+ restarts without progress` + since + `; last error: writing to the topic missing`},
		{name: "too-large", settings: source, metric: "records_skipped_total", value: 10,
			stall: `skipped all \d+ records of the topic large` + since + `; last error: KAFKA_PRODUCE failed`},
		{name: "rejects-topic", metric: "dead_letters_total", value: 10,
			settings: sink + `,"errors.deadletterqueue.topic.name":"other"`,
			stall: `skipped all \d+ records of the topic b` + since +
				`; last error: offset \d+ of b-0: TASK_PUT failed in test.FaultySink\\nskipped: \d+ records since [^;]+; last: [^:]+: TASK_PUT failed in test.FaultySink"`},
		{name: "cannot-convert", metric: "records_skipped_total", value: 10,
			settings: `"connector.class":"FaultySink","topics":"a","value.converter":"LongConverter"`,
			stall:    `skipped all \d+ records of the topic a` + since + `; last error: offset \d+ of a-0: VALUE_CONVERTER failed`},
	}
	r := newStallRig(t)
	for _, c := range cases {
		r.create(c.name, c.settings)
	}
	r.expect(r.url, "PUT /connectors/paused/pause", "202 ")
	r.await(r.url, "/connectors/paused/status", `"id":0,"state":"PAUSED"`)
	r.await(r.url, "/connectors/cannot-plan/status", "RESTARTING")
	for _, c := range cases {
		if c.metric != "" {
			r.awaitMetric(c.metric, c.name, atLeast(c.value))
		}
	}
	testwait.Until(r.T, "four calls are blocked", func() bool { return r.blocked.Load() == 4 })

	r.elapsed.Store(int64(3 * time.Minute))
	close(r.later)
	for _, c := range cases {
		if c.stall != "" {
			r.awaitStall(c.name, c.stall)
		}
	}
	for _, c := range cases {
		if c.stall == "" && c.name != "unacknowledged" {
			r.awaitNoStall(c.name)
		}
	}
	r.await(r.url, "/connectors/unacknowledged/status", `"trace":"retrying: waiting for Kafka to acknowledge records; if a topic is missing, create it or set topic.creation.default.*"`)
	r.awaitMetric("stalled", "unacknowledged", func(n int) bool { return n == 0 })

	r.elapsed.Store(int64(10 * time.Minute))
	r.awaitStall("put-blocks", "waiting for the connector's Put"+since)
	r.awaitStall("idle-put-blocks", "waiting for the connector's Put"+since)
	r.awaitStall("unacknowledged", "Kafka has acknowledged no record"+since)
	r.checkShippedQueries()

	close(r.repaired)
	r.expect(r.url, "PUT /connectors/cannot-convert/pause", "202 ")
	for _, c := range cases {
		r.awaitNoStall(c.name)
	}
}

// checkShippedQueries checks that the worker serves the metrics that the alerts and the dashboard name.
func (r stallRig) checkShippedQueries() {
	page, _ := r.call(r.url, "GET /metrics")
	for _, file := range []string{"prometheus/alerts.yml", "grafana/barnabas.json"} {
		text, err := os.ReadFile("../../../contrib/" + file)
		names := regexp.MustCompile(`kafka_connect_\w+`).FindAllString(string(text), -1)
		if err != nil || len(names) == 0 {
			r.Errorf("%s names no metric of a worker: %v", file, err)
		}
		for _, name := range names {
			if !strings.Contains(page, "\n"+name+"{") {
				r.Errorf("%s names %s, which the worker does not serve", file, name)
			}
		}
	}
}
