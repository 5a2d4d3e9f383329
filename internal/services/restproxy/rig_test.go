package restproxy_test

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"regexp"
	"strings"
	"sync"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/httpd"
	"barnabas/internal/security/auditline"
	"barnabas/internal/services/restproxy"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

type object = map[string]any

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run starts a proxy on a free port. It stops at the end of the test at the latest.
func run(t *testing.T, properties map[string]string) (url string, stop func()) {
	t.Helper()
	return runWithLog(t, properties, t.Output())
}

func runWithLog(t *testing.T, properties map[string]string, log io.Writer) (url string, stop func()) {
	t.Helper()
	properties["listeners"] = "http://127.0.0.1:0"
	properties["access.log.enable"] = "false"
	ctx, cancel := context.WithCancel(context.Background())
	ready := make(chan string, 1)
	done := make(chan error, 1)
	go func() {
		done <- restproxy.Run(ctx, properties, httpd.Environment{Log: slog.New(auditline.NewTextHandler(log, nil)), Ready: func(urls []string) { ready <- urls[0] }})
		close(ready)
	}()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	return <-ready, stop
}

// rig is a proxy, with clients that reach its node directly.
type rig struct {
	t         *testing.T
	addr, url string
	v3        string // the path of the cluster
	stop      func()
	admin     *client.Admin
}

// startRig starts a proxy on a node whose topic t has three partitions. Settings are key=value.
func startRig(t *testing.T, settings ...string) rig {
	t.Helper()
	node := testnode.Start(t, kafkatest.Topic("t", 3), kafkatest.Topic("other", 1))
	return rigOn(t, node.Addr(), append(settings, "consumer.fetch.max.wait.ms=10")...)
}

func rigOn(t *testing.T, addr string, settings ...string) rig {
	t.Helper()
	properties := map[string]string{"bootstrap.servers": addr}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		properties[key] = value
	}
	admin, err := client.NewAdmin(client.Properties{"bootstrap.servers": addr})
	check(t, err)
	t.Cleanup(func() { check(t, admin.Close()) })
	r := rig{t: t, addr: addr, admin: admin}
	r.url, r.stop = run(t, properties)
	r.v3 = regexp.MustCompile(`/v3/clusters/[^"/]+`).FindString(r.must("GET /v3/clusters", "-", ""))
	return r
}

// must sends a request such as "GET /topics" that must succeed. A body that is no string is encoded.
func (r rig) must(request, format string, body any) string {
	r.t.Helper()
	text, isText := body.(string)
	if !isText {
		text = r.encode(body)
	}
	method, path, _ := strings.Cut(request, " ")
	status, response := call(method, r.url+path, format, text)
	if status/100 != 2 {
		r.t.Fatalf("%s: got %d %s", request, status, response)
	}
	return response
}

func (r rig) encode(v any) string {
	r.t.Helper()
	text, err := json.Marshal(v)
	check(r.t, err)
	return string(text)
}

// write writes records to the topic t without the proxy.
func (r rig) write(records ...client.ProducerRecord) {
	r.t.Helper()
	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": r.addr})
	check(r.t, err)
	for _, record := range records {
		record.Topic = "t"
		producer.Send(r.t.Context(), record, func(_ client.RecordMetadata, err error) {
			if err != nil {
				r.t.Error(err)
			}
		})
	}
	check(r.t, producer.Flush(r.t.Context()))
	check(r.t, producer.Close())
}

func partitionsOfT() []client.TopicPartition {
	return []client.TopicPartition{{Topic: "t"}, {Topic: "t", Partition: 1}, {Topic: "t", Partition: 2}}
}

// stored reads the whole topic t without the proxy.
func (r rig) stored() (logs [3][]*client.Record) {
	r.t.Helper()
	ctx := testwait.Context(r.t)
	ends, err := r.admin.ListOffsets(ctx, client.LatestOffset, partitionsOfT()...)
	check(r.t, err)
	consumer, err := client.NewConsumer(client.Properties{"bootstrap.servers": r.addr, "auto.offset.reset": "earliest", "fetch.max.wait.ms": "10"})
	check(r.t, err)
	defer func() { check(r.t, consumer.Close()) }()
	check(r.t, consumer.Assign(partitionsOfT()...))
	for p, end := range ends {
		for int64(len(logs[p.Partition])) < end {
			records, err := consumer.Poll(ctx)
			check(r.t, err)
			for record := range records.All() {
				logs[record.Partition] = append(logs[record.Partition], record)
			}
		}
	}
	return logs
}

// committed returns a group's offsets of the topic t, and 0 where it has none.
func (r rig) committed(group string) (offsets [3]int64) {
	r.t.Helper()
	all, err := r.admin.ListConsumerGroupOffsets(r.t.Context(), group)
	check(r.t, err)
	for i, p := range partitionsOfT() {
		offsets[i] = all[p].Offset
	}
	return offsets
}
