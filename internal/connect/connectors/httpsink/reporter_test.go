package httpsink

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// reports returns the first records of a topic, each as "key value headers".
func (r *rig) reports(servers, topic string, count int) (all []string) {
	r.Helper()
	consumer, err := client.NewConsumer(client.Properties{"bootstrap.servers": servers, "auto.offset.reset": "earliest", "fetch.max.wait.ms": "10"})
	r.must(err)
	defer func() { r.must(consumer.Close()) }()
	r.must(consumer.Assign(client.TopicPartition{Topic: topic}))
	ctx := testwait.Context(r)
	for len(all) < count {
		records, err := consumer.Poll(ctx)
		r.must(err)
		for record := range records.All() {
			text := fmt.Sprintf("%s %s", record.Key, record.Value)
			for _, h := range record.Headers {
				text += fmt.Sprintf(" %s:%s", h.Key, h.Value)
			}
			all = append(all, strings.ReplaceAll(text, r.server.URL, "SERVER"))
		}
	}
	return all
}

func TestReports(t *testing.T) {
	servers := testnode.Start(t).Addr()
	r := newRig(t, func(w http.ResponseWriter, c call) {
		if c.body == "bad" {
			reply(w, http.StatusUnprocessableEntity, "no")
		} else {
			reply(w, http.StatusCreated, `{"id":7}`)
		}
	})
	r.open("reporter.bootstrap.servers="+servers, "reporter.error.topic.value.format=string", "report.errors.as=http_response", "behavior.on.error=ignore", "batch.max.size=2")
	r.must(r.deliver(r.records("a=1", "=2", "c=bad")...))
	origin := func(offset int) string {
		return fmt.Sprintf(" input_record_offset:%d input_record_timestamp:170000000000%[1]d input_record_partition:0 input_record_topic:orders", offset)
	}
	got := append(r.reports(servers, "test-success", 2), r.reports(servers, "test-error", 1)...)
	want := []string{`"a" "{\"id\":7}"` + origin(0), ` "{\"id\":7}"` + origin(1),
		`"c" no` + origin(2) + ` error_message:SERVER responded with 422 Unprocessable Entity: "no" exception: response_content:no status_code:422` +
			" payload:bad reason_phrase:Unprocessable Entity url:SERVER"}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("the reports are\n%q, want\n%q", got, want)
	}
}

func TestOffsetWaitsForTheReport(t *testing.T) {
	servers := testnode.Start(t, kafkatest.Topic("done", 1, "max.message.bytes=200")).Addr()
	r := newRig(t, func(w http.ResponseWriter, _ call) { reply(w, http.StatusOK, strings.Repeat("x", 1000)) })
	r.open("reporter.bootstrap.servers="+servers, "reporter.result.topic.name=done", "reporter.error.topic.name=")
	if err := r.deliver(r.records("a=1")...); !connect.IsFatal(err) || !strings.Contains(err.Error(), "reporter.result.topic.name") {
		t.Errorf("the error is %v", err)
	}
	r.wantCommitted(0)
}

func TestResultReportsHaveNoCredentials(t *testing.T) {
	servers := testnode.Start(t).Addr()
	r := newRig(t, func(w http.ResponseWriter, c call) { reply(w, http.StatusOK, c.uri+" "+c.header.Get("Authorization")) })
	r.open("reporter.bootstrap.servers="+servers, "reporter.error.topic.name=", "http.api.url=SERVER/orders?token=hunter3", "auth.type=BASIC", "connection.user=ann", "connection.password=hunter2")
	r.must(r.deliver(r.records("a=1")...))
	if got := r.reports(servers, "test-success", 1)[0]; strings.Contains(got, basicCredentials("ann", "hunter2")) || !strings.Contains(got, "/orders?token=") || strings.Contains(got, "hunter") {
		t.Errorf("the report is %s", got)
	}
}
