package registry_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/httpd"
	"barnabas/internal/services/registry"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func call(url, method, path, body string) (status int, response string) {
	request, err := http.NewRequest(method, url+path, strings.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	request.Header.Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	r, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer func() { _ = r.Body.Close() }()
	b, _ := io.ReadAll(r.Body)
	return r.StatusCode, string(b)
}

// record returns the quoted text of an Avro record. A field is "name:type", or "name:type:default".
func record(name string, fields ...string) string {
	var list []string
	for _, field := range fields {
		parts := strings.Split(field, ":")
		text := fmt.Sprintf(`{"name":%q,"type":%q`, parts[0], parts[1])
		if len(parts) == 3 {
			text += `,"default":` + parts[2]
		}
		list = append(list, text+"}")
	}
	return strconv.Quote(fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(list, ",")))
}

// TestScripts runs the files in testdata. A line is one of:
//
//	let NAME RECORD FIELD...            $NAME is that Avro record as a JSON string
//	METHOD PATH [BODY] => STATUS PART...   the response contains each part; =TEXT is all of it
//	produce KEY [VALUE]                 writes a record to the topic
//	await KEY                           waits until the topic's last record with that key is a tombstone
//	compact                             starts a new instance on a cluster with the compacted topic
//	log => PART...                      a line of the last start's log has each part; !PART is in no line
//	restart                             starts a new instance
func TestScripts(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no scripts", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			script, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			addr := testnode.Start(t).Addr()
			url, stop, log := startLogged(t, addr)
			names := map[string]string{}
			for n, line := range strings.Split(string(script), "\n") {
				request, want, _ := strings.Cut(line, " => ")
				words := strings.Fields(request)
				expand := func(text string) string { return os.Expand(text, func(name string) string { return names[name] }) }
				switch {
				case len(words) == 0 || words[0] == "#":
				case words[0] == "let":
					names[words[1]] = record(words[2], words[3:]...)
				case words[0] == "produce":
					produce(t, addr, words[1], expand(strings.Join(words[2:], " ")))
				case words[0] == "log":
					if !log.has(t, strings.Fields(want)) {
						t.Errorf("%s:%d: %s\ngot %s", file, n+1, line, log.String())
					}
				case words[0] == "await":
					awaitTombstone(t, addr, words[1])
				case words[0] == "compact":
					stop()
					addr = compactedCopy(t, addr)
					url, stop, log = startLogged(t, addr)
				case words[0] == "restart":
					stop()
					url, stop, log = startLogged(t, addr)
				default:
					status, response := call(url, words[0], words[1], expand(strings.Join(words[2:], " ")))
					parts := strings.Fields(expand(want))
					matches := strconv.Itoa(status) == parts[0]
					for _, part := range parts[1:] {
						whole, exact := strings.CutPrefix(part, "=")
						matches = matches && strings.Contains(response, whole) && (!exact || response == whole)
					}
					if !matches {
						t.Errorf("%s:%d: %s\ngot %d %s", file, n+1, line, status, response)
					}
				}
			}
		})
	}
}

func produce(t *testing.T, addr, key, value string) {
	t.Helper()
	r := client.ProducerRecord{Topic: "_schemas", Key: []byte(key)}
	if value != "" {
		r.Value = []byte(value)
	}
	p, err := client.NewProducer(client.Properties{"bootstrap.servers": addr})
	if err == nil {
		_, err = p.SendSync(t.Context(), r)
		err = errors.Join(err, p.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}

// topicRecords returns "key value" of the first n records of the topic, aborted ones too.
func topicRecords(t *testing.T, addr string, n int) (lines []string) {
	t.Helper()
	c, err := client.NewConsumer(client.Properties{"bootstrap.servers": addr, "auto.offset.reset": "earliest"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	ctx := testwait.Context(t)
	for err = c.Assign(client.TopicPartition{Topic: "_schemas"}); err == nil && len(lines) < n; {
		var records client.Records
		records, err = c.Poll(ctx)
		for r := range records.All() {
			lines = append(lines, string(r.Key)+" "+string(r.Value))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return lines
}

func TestRecordsHaveConfluentsFormat(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t).Addr()
	url, _ := registrytest.Start(t, addr)
	call(url, "POST", "/subjects/s/versions", `{"schema":"\"int\""}`)
	call(url, "PUT", "/config", `{"compatibility":"full"}`)
	call(url, "PUT", "/mode/t", `{"mode":"readonly"}`)
	call(url, "DELETE", "/subjects/s", "")
	call(url, "DELETE", "/subjects/s?permanent=true", "")
	want := []string{
		`{"keytype":"SCHEMA","subject":"s","version":1,"magic":1} {"subject":"s","version":1,"id":1,"schema":"\"int\"","deleted":false}`,
		`{"keytype":"CONFIG","magic":0} {"compatibilityLevel":"FULL"}`,
		`{"keytype":"MODE","subject":"t","magic":0} {"subject":"t","mode":"READONLY"}`,
		`{"keytype":"SCHEMA","subject":"s","version":1,"magic":1} {"subject":"s","version":1,"id":1,"schema":"\"int\"","deleted":true}`,
		`{"keytype":"NOOP","context":".","magic":0} {"maxId":1}`,
		`{"keytype":"SCHEMA","subject":"s","version":1,"magic":1} `,
	}
	if got := strings.Join(topicRecords(t, addr, len(want)), "\n"); got != strings.Join(want, "\n") {
		t.Errorf("the topic has\n%s", got)
	}
}

func TestInstancesNeverGiveOneIDToTwoSchemas(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t).Addr()
	var urls []string
	for range 3 {
		url, _ := registrytest.Start(t, addr, "kafkastore.timeout.ms=120000")
		urls = append(urls, url)
	}
	var mu sync.Mutex
	var clients sync.WaitGroup
	schemaOf := map[int]string{}
	idOf := map[string]int{}
	for c := range 6 {
		clients.Go(func() {
			for i := range 8 {
				// Every other schema is registered by all clients, in subjects of their own.
				schema := record(fmt.Sprintf("R%d_%d", i, c*(i%2)))
				status, response := call(urls[c%3], "POST", fmt.Sprintf("/subjects/s%d-%d/versions", c, i), `{"schema":`+schema+`}`)
				var registered struct{ ID int }
				if status != 200 || json.Unmarshal([]byte(response), &registered) != nil {
					t.Errorf("got %d %s", status, response)
					return
				}
				if _, read := call(urls[(c+1)%3], "GET", fmt.Sprint("/schemas/ids/", registered.ID), ""); read != `{"schema":`+schema+`}` {
					t.Errorf("another instance has %s as id %d", read, registered.ID)
				}
				mu.Lock()
				if id, known := idOf[schema]; (known && id != registered.ID) || (!known && schemaOf[registered.ID] != "") {
					t.Errorf("%s got id %d; the ids so far are %v", schema, registered.ID, idOf)
				}
				schemaOf[registered.ID] = schema
				idOf[schema] = registered.ID
				mu.Unlock()
			}
		})
	}
	clients.Wait()
}

// A writer that was killed leaves an open transaction, here one that would last for 15 minutes.
func TestAnAbandonedWriteDelaysNoStartAndKeepsItsID(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, kafkatest.Topic("_schemas", 1, "cleanup.policy=compact")).Addr()
	p, err := client.NewProducer(client.Properties{"bootstrap.servers": addr, "transactional.id": "schema-registry-_schemas", "transaction.timeout.ms": "900000"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Close() }()
	err = errors.Join(p.InitTransactions(t.Context()), p.BeginTransaction())
	_, sendErr := p.SendSync(t.Context(), client.ProducerRecord{Topic: "_schemas",
		Key: []byte(`{"keytype":"SCHEMA","subject":"lost","version":1,"magic":1}`), Value: []byte(`{"id":1,"schema":"\"int\""}`)})
	if err := errors.Join(err, sendErr); err != nil {
		t.Fatal(err)
	}
	url, _ := registrytest.Start(t, addr)
	if _, response := call(url, "POST", "/subjects/s/versions", `{"schema":"\"long\""}`); !strings.Contains(response, `"id":2`) {
		t.Errorf("got %s", response)
	}
	if _, response := call(url, "GET", "/subjects", ""); response != `["s"]` {
		t.Errorf("got %s", response)
	}
}

func TestAnUnsuitableTopicOrSettingStopsTheStart(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, kafkatest.Topic("wide", 2, "cleanup.policy=compact"), kafkatest.Topic("expiring", 1)).Addr()
	for setting, want := range map[string]string{
		"kafkastore.topic=wide": "one partition", "kafkastore.topic=expiring": "cleanup.policy=delete",
		"schema.compatibility.level=some": "BACKWARD", "kafkastore.bootstrap.servers=": "is required",
		"kafkastore.bootstrap.servers=SSL://" + addr: "kafkastore.security.protocol", "kafkastore.topic.replication.factor=0": "from 1 to 32767",
	} {
		properties := map[string]string{"listeners": "http://127.0.0.1:0", "kafkastore.bootstrap.servers": addr}
		key, value, _ := strings.Cut(setting, "=")
		properties[key] = value
		ctx, cancel := context.WithCancel(t.Context())
		err := registry.Run(ctx, properties, httpd.Environment{Log: slog.New(slog.DiscardHandler), Ready: func([]string) { cancel() }})
		cancel()
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v", setting, err)
		}
	}
}

// A consumer may skip a record whose schema does not exist, so an instance that cannot know must not say so.
func TestAnUnknownIDIsNotDeniedWhileKafkaIsDown(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t)
	url, _ := registrytest.Start(t, node.Addr())
	if status, response := call(url, "POST", "/subjects/s/versions", `{"schema":"\"long\""}`); status != 200 {
		t.Fatal(response)
	}
	if err := node.Crash(); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]int{"/schemas/ids/1": 200, "/schemas/ids/2": 500, "/schemas/guids/00000000-0000-0000-0000-000000000000": 500} {
		if status, response := call(url, "GET", path, ""); status != want {
			t.Errorf("%s: %d %s", path, status, response)
		}
	}
}
