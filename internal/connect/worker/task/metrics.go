package task

import (
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"barnabas/internal/base/phrase"

	"github.com/prometheus/client_golang/prometheus"
)

const maxGauges = 64

// maxErrorLabel bounds the bytes of an error in a label.
const maxErrorLabel = 256

const stalledHelp = "1 while the task makes no progress; its trace says why. Without a task, the connector cannot plan its tasks."

type metrics struct {
	records, filtered, failures, skipped, dropped, altered, gaps, deadLetters, retries, restarts, commits atomic.Int64

	mu     sync.Mutex
	gauges map[string]float64
}

func (m *metrics) setGauge(name string, value float64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.gauges == nil {
		m.gauges = map[string]float64{}
	}
	if _, found := m.gauges[name]; found || len(m.gauges) < maxGauges {
		m.gauges[name] = value
	}
}

// Collector returns the metrics of the tasks on this worker.
func (r *Runner) Collector() prometheus.Collector { return collector{r} }

type collector struct{ *Runner }

// Describe describes nothing, which makes this an unchecked collector.
func (collector) Describe(chan<- *prometheus.Desc) {}

func (c collector) Collect(out chan<- prometheus.Metric) {
	type id struct {
		connector string
		task      int
	}
	tasks := map[id]*Task{}
	c.mu.Lock()
	for t := range c.tasks {
		if t.stopping.Err() == nil {
			tasks[id{connector: t.spec.Connector, task: t.spec.ID}] = t
		}
	}
	c.mu.Unlock()
	for _, t := range tasks {
		t.collect(out)
	}
	for _, connector := range c.plans.stalled() {
		desc := prometheus.NewDesc("kafka_connect_task_stalled", stalledHelp, []string{"connector", "task"}, nil)
		if metric, err := prometheus.NewConstMetric(desc, prometheus.GaugeValue, 1, strings.ToValidUTF8(connector, "?"), ""); err == nil {
			out <- metric
		}
	}
}

func (t *Task) collect(out chan<- prometheus.Metric) {
	emit := func(name, help string, kind prometheus.ValueType, value float64, labels prometheus.Labels) {
		desc := prometheus.NewDesc("kafka_connect_task_"+name, help, []string{"connector", "task"}, labels)
		if metric, err := prometheus.NewConstMetric(desc, kind, value, strings.ToValidUTF8(t.spec.Connector, "?"), strconv.Itoa(t.spec.ID)); err == nil {
			out <- metric
		}
	}
	m := &t.metrics
	for _, counter := range []struct {
		name, help string
		value      *atomic.Int64
	}{
		{"records", "Records that the source added, or that were read for the sink.", &m.records},
		{"records_filtered", "Records that a transform dropped.", &m.filtered},
		{"record_failures", "Records that could not be processed.", &m.failures},
		{"records_skipped", "Records that were skipped as bad, or that the connector dropped.", &m.skipped},
		{"records_dropped", "Records that the connector left out although they were not bad.", &m.dropped},
		{"records_altered", "Records of which a value was rounded, replaced or left out.", &m.altered},
		{"gaps", "Times at which a captured table may have had changes without events.", &m.gaps},
		{"dead_letters", "Records sent to the dead letter queue.", &m.deadLetters},
		{"retries", "Calls of a connector, transform or converter that were repeated.", &m.retries},
		{"restarts", "Automatic restarts after a failure.", &m.restarts},
		{"offset_commits", "Commits of offsets or transactions.", &m.commits},
	} {
		emit(counter.name+"_total", counter.help, prometheus.CounterValue, float64(counter.value.Load()), nil)
	}
	// These have the JMX exporter's names, which make them gauges.
	emit("error_total_record_failures", "Records that could not be processed.", prometheus.GaugeValue, float64(m.failures.Load()), nil)
	emit("error_total_records_skipped", "Records that were skipped.", prometheus.GaugeValue, float64(m.skipped.Load()), nil)
	emit("error_total_retries", "Calls that were repeated.", prometheus.GaugeValue, float64(m.retries.Load()), nil)
	emit("error_deadletterqueue_produce_requests", "Records sent to the dead letter queue.", prometheus.GaugeValue, float64(m.deadLetters.Load()), nil)
	stalled := 0.0
	targetError := ""
	t.reporting.Lock()
	state := t.published.State
	if t.stall != "" {
		stalled = 1
		targetError = strings.ToValidUTF8(phrase.Shorten(t.targetError, maxErrorLabel), "?")
	}
	t.reporting.Unlock()
	emit("stalled", stalledHelp, prometheus.GaugeValue, stalled, nil)
	if targetError != "" {
		emit("stall_info", "1 while a sink is stalled, with the class of the last error of its target.", prometheus.GaugeValue, 1, prometheus.Labels{"error": targetError})
	}
	if state != "" {
		emit("status", "1 for the state that the task is in.", prometheus.GaugeValue, 1, prometheus.Labels{"status": strings.ToLower(state)})
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, value := range m.gauges {
		emit("gauge", "A value that the connector reports.", prometheus.GaugeValue, value, prometheus.Labels{"name": name})
	}
}
