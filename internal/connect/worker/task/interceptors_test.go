package task

import (
	"strings"
	"testing"
)

func TestMonitoringInterceptorsAreLeftOut(t *testing.T) {
	const producer = "io.confluent.monitoring.clients.interceptor.MonitoringProducerInterceptor"
	const consumer = "io.confluent.monitoring.clients.interceptor.MonitoringConsumerInterceptor"
	w := newWorld(t, false, "producer.interceptor.classes="+producer, "consumer.interceptor.classes="+consumer,
		"producer.confluent.monitoring.interceptor.sasl.mechanism=PLAIN")
	config := sourceConfig("producer.override.interceptor.classes=" + producer)
	report, err := w.runner.Validate(config)
	must(t, err)
	if report.Err() != nil || len(report.Warnings) != 1 || !strings.HasPrefix(report.Warnings[0], "producer.override.interceptor.classes has no effect") {
		t.Error(report.Err(), report.Warnings)
	}
	w.poll = emit("a")
	w.start(config)
	w.awaitValues("data", "a")

	report, err = w.runner.Validate(sinkConfig("consumer.override.interceptor.classes=" + consumer + ", com.example.Decrypt"))
	must(t, err)
	if report.Err() == nil || !strings.Contains(report.Err().Error(), "com.example.Decrypt") {
		t.Errorf("another interceptor: %v", report.Err())
	}
}
