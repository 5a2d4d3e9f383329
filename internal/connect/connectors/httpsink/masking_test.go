package httpsink

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/internal/testnode"
)

// providingTask is a task with one value of a config provider.
type providingTask struct {
	connect.SinkTask
	value string
}

func (p providingTask) Secrets() (all, provided []string) {
	return []string{p.value}, []string{p.value}
}

// provide opens the sink again with a value of a config provider.
func (r *rig) provide(value string) {
	s := r.sink.(*sink)
	opened, err := s.OpenSink(r.Context(), providingTask{SinkTask: s.task, value: strings.ReplaceAll(value, "SERVER", r.server.URL)})
	r.must(err)
	r.sink = opened
	r.Cleanup(func() { r.must(opened.Close()) })
}

func TestEchoedValuesOfProvidersAreHidden(t *testing.T) {
	servers := testnode.Start(t).Addr()
	for topic, c := range map[string]struct{ setting, value string }{
		"path":     {setting: "http.api.url=SERVER/ok/T0HOOKSECRET99", value: "T0HOOKSECRET99"},
		"query":    {setting: "http.api.url=SERVER/ok?x=T0HOOKSECRET99", value: "T0HOOKSECRET99"},
		"whole":    {setting: "http.api.url=SERVER/hook/T0HOOKSECRET99", value: "SERVER/hook/T0HOOKSECRET99"},
		"segments": {setting: "http.api.url=SERVER/T01AB/T02CD/T0Yz8Wv7Ut6S", value: "T01AB/T02CD/T0Yz8Wv7Ut6S"},
		"header":   {setting: "headers=X-Hub:T0HOOKSECRET99", value: "T0HOOKSECRET99"},
		"headers":  {setting: "headers=A:b|X-Hub:T0HOOKSECRET99", value: "A:b|X-Hub:T0HOOKSECRET99"},
		"short":    {setting: "headers=X-Hub:T0", value: "T0"},
		"joined":   {setting: "http.api.url=SERVER/botT0", value: "T0"},
		"prefix":   {setting: "batch.prefix=T0HOOKSECRET99", value: "T0HOOKSECRET99"},
	} {
		r := newRig(t, func(w http.ResponseWriter, c call) {
			status := http.StatusOK
			if strings.HasSuffix(c.body, "bad") {
				status = http.StatusBadRequest
			}
			reply(w, status, "echo "+c.uri+" "+c.header.Get("X-Hub"))
		})
		r.open(c.setting, "reporter.bootstrap.servers="+servers, "reporter.result.topic.name="+topic, "reporter.error.topic.name="+topic,
			"reporter.producer.linger.ms=0", "errors.tolerance=all", "max.retries=0").provide(c.value)
		r.must(r.deliver(r.records("a=bad", "b=good")...))
		r.wantRejected(0)
		if got := strings.Join(r.reports(servers, topic, 2), "\n"); strings.Contains(got, "T0") || strings.Count(got, "echo ") < 3 {
			t.Errorf("%s: the reports are %s", topic, got)
		}
	}
}

func TestShortAndCutSecretsAreHidden(t *testing.T) {
	s := newRig(t, nil).open("connection.password=a/1", "sensitive.headers=X-S:hunter2hunter2").sink.(*sink)
	if got := s.hideInBody([]byte(`a/1 %20a%2F1 data/12`), nil); got != "[hidden] %20[hidden] data/12" {
		t.Error(got)
	}
	if got := s.hideInBody([]byte(strings.Repeat(" ", maxResponseBytes-9)+"hunter2hu"), nil); strings.TrimSpace(got) != "" {
		t.Error(strings.TrimSpace(got))
	}
}

// echoMalformed repeats parts of the request in a header line without a colon, which net/http quotes in its error.
func echoMalformed(t *testing.T) responder {
	return func(w http.ResponseWriter, c call) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		_, err = fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\necho %s %s %s\r\n\r\n", c.uri, c.header.Get("Authorization"), c.header.Get("X-Api-Key"))
		if err := errors.Join(err, conn.Close()); err != nil {
			t.Error(err)
		}
	}
}

func TestMalformedResponsesAreQuotedWithoutCredentials(t *testing.T) {
	server := newRig(t, echoMalformed(t))
	for name, c := range map[string]struct{ settings, secrets []string }{
		"API": {
			settings: []string{"http.api.url=" + server.server.URL + "/hooks/s3cret1?code=s3cret2", "headers=X-Api-Key:s3cret3",
				"auth.type=BASIC", "connection.user=ann", "connection.password=s3cret5"},
			secrets: []string{"s3cret", "YW5uOnMzY3JldDU="},
		},
		"token server": {
			settings: withOAuth(server, "oauth2.token.url="+server.server.URL+"/token?code=s3cret1", "oauth2.client.headers=X-Api-Key:s3cret2"),
			secrets:  []string{"s3cret", "YXBwOnMmY3JldA=="},
		},
	} {
		r := newRig(t, nil).open(c.settings...)
		err := r.deliver(r.records("a=1")...)
		if err == nil || !strings.Contains(err.Error(), "echo ") || !strings.Contains(err.Error(), "[hidden]") {
			t.Fatalf("%s: the error is %v", name, err)
		}
		for _, secret := range c.secrets {
			if strings.Contains(err.Error(), secret) {
				t.Errorf("%s: the error is %v", name, err)
			}
		}
	}
}
