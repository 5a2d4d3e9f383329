package messages_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

type object = map[string]any

type datum struct {
	Format, Text, Problem string
	Raw                   []byte
}

type message struct {
	Partition           int32
	Offset, TimestampMs int64
	Key, Value          datum
	Truncated           bool
}

type update struct {
	Messages         []message
	Scanned, Matched int64
	Cursor           map[string]int64
	End, Error       string
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start returns a console, and a producer for its cluster with the topic t.
func start(t *testing.T, partitions int, producerProperties client.Properties, options ...kafkatest.Option) (*consoletest.Console, *client.Producer) {
	t.Helper()
	addr := testnode.Start(t, append(options, kafkatest.Topic("t", partitions), kafkatest.Config("transaction.state.log.num.partitions", "1"))...).Addr()
	properties := client.Properties{"bootstrap.servers": addr}
	maps.Copy(properties, producerProperties)
	producer, err := client.NewProducer(properties)
	check(t, err)
	t.Cleanup(func() { _ = producer.Close() })
	return consoletest.Start(t, map[string]string{"bootstrap.servers": addr, "scans.max": "2", "scan.max.records": "1000"}), producer
}

func write(t *testing.T, producer *client.Producer, count int, record func(i int) client.ProducerRecord) {
	t.Helper()
	for i := range count {
		r := record(i)
		r.Topic = "t"
		producer.Send(t.Context(), r, func(_ client.RecordMetadata, err error) {
			if err != nil {
				t.Error(err)
			}
		})
	}
	check(t, producer.Flush(t.Context()))
}

func search(t *testing.T, c *consoletest.Console, query object) (last update) {
	t.Helper()
	c.Must("POST", "/api/topics/t/search", query, nil)
	lines := bytes.Split(bytes.TrimSpace(c.Body), []byte("\n"))
	check(t, json.Unmarshal(lines[len(lines)-1], &last))
	if last.End == "" || last.Error != "" {
		t.Fatalf("the search ended with %q: %s", last.End, last.Error)
	}
	return last
}

// searchAll follows the cursors to the end.
func searchAll(t *testing.T, c *consoletest.Console, query object) (all []message) {
	t.Helper()
	for query = maps.Clone(query); ; {
		page := search(t, c, query)
		all = append(all, page.Messages...)
		query["cursor"] = page.Cursor
		if page.Cursor == nil {
			return all
		}
	}
}

func values(messages []message) (texts []string) {
	for _, m := range messages {
		texts = append(texts, m.Value.Text)
	}
	return texts
}

func TestPagesRepeatAndOmitNothing(t *testing.T) {
	t.Parallel()
	for name, jitter := range map[string]int{"ordered timestamps": 1, "disordered timestamps": 200} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, producer := start(t, 5, nil)
			random := rand.New(rand.NewPCG(1, 2))
			var written []string
			write(t, producer, 300, func(i int) client.ProducerRecord {
				written = append(written, fmt.Sprintf("%03d", i))
				// The partitions are uneven, and the last one is empty.
				return client.ProducerRecord{Partition: new(random.Int32N(1 + random.Int32N(4))), Value: []byte(written[i]), Timestamp: time.UnixMilli(int64(1000 + i + random.IntN(jitter)))}
			})
			for _, query := range []object{{"from": "newest", "limit": 37}, {"from": "oldest", "limit": 37}, {"from": "newest", "limit": 9, "value": "7"}, {"from": "oldest", "limit": 9, "value": "7"}} {
				filter, _ := query["value"].(string)
				want := slices.DeleteFunc(slices.Clone(written), func(value string) bool { return !strings.Contains(value, filter) })
				got := values(searchAll(t, c, query))
				if jitter > 1 {
					slices.Sort(got)
				} else if query["from"] == "newest" {
					slices.Reverse(got)
				}
				if !slices.Equal(got, want) {
					t.Errorf("%v:\n got %v\nwant %v", query, got, want)
				}
			}
			if got := values(searchAll(t, c, object{"from": "time", "timeMs": 1297})); jitter == 1 && !slices.Equal(got, written[297:]) {
				t.Errorf("from a time: %v", got)
			}
		})
	}
}

func TestTransactionMarkersAndAbortedRecords(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 1, client.Properties{"transactional.id": "x"})
	check(t, producer.InitTransactions(t.Context()))
	for _, value := range []string{"committed", "aborted", "open"} {
		check(t, producer.BeginTransaction())
		write(t, producer, 1, func(int) client.ProducerRecord { return client.ProducerRecord{Value: []byte(value)} })
		switch value {
		case "committed":
			check(t, producer.CommitTransaction(t.Context()))
		case "aborted":
			check(t, producer.AbortTransaction(t.Context()))
		}
	}
	for _, from := range []string{"newest", "oldest"} {
		if got := values(searchAll(t, c, object{"from": from, "limit": 1})); len(got) != 3 {
			t.Errorf("%s: %v", from, got)
		}
		if got := values(searchAll(t, c, object{"from": from, "limit": 1, "committed": true})); !slices.Equal(got, []string{"committed"}) {
			t.Errorf("%s, only committed: %v", from, got)
		}
	}
	for _, offset := range []string{"1", "5", "-1"} {
		if status := c.Do("GET", "/api/topics/t/records/0/"+offset, nil, nil); status != 404 {
			t.Errorf("offset %s: status %d", offset, status)
		}
	}
}

func TestProducedRecordsAreDecoded(t *testing.T) {
	t.Parallel()
	c, _ := start(t, 1, nil)
	for i, test := range []struct{ format, text, asked, want string }{
		{"null", "", "", "null "}, {"text", "", "", "text "}, {"hex", "", "", "text "}, {"text", "grüß", "", "text grüß"},
		{"json", `{"a": 1}`, "", `json {"a": 1}`}, {"text", `{"a"`, "", `text {"a"`}, {"text", "\x1b[2J", "", "text \x1b[2J"},
		{"hex", "ff ff ff fe", "integer", "integer -2"}, {"base64", "AAAA", "integer", "hex 000000"}, {"hex", "61ff", "text", "text a\uFFFD"},
	} {
		var m message
		c.Must("POST", "/api/topics/t/records", object{"value": object{"format": test.format, "text": test.text}}, nil)
		c.Must("GET", fmt.Sprintf("/api/topics/t/records/0/%d?valueFormat=%s", i, test.asked), nil, &m)
		if m.Value.Format+" "+m.Value.Text != test.want {
			t.Errorf("%+v: got %+v", test, m.Value)
		}
	}
	large := "x" + strings.Repeat("é", 5000)
	c.Must("POST", "/api/topics/t/records", object{"value": object{"format": "text", "text": large + "Needle"}}, nil)
	if found := search(t, c, object{"value": "ÉNEEDLE"}).Messages; len(found) != 1 || !found[0].Truncated || found[0].Value.Text != large[:4095] {
		t.Errorf("the preview of a large record is %+v", found)
	}
}

func TestBadRequestsAreRefused(t *testing.T) {
	t.Parallel()
	c, _ := start(t, 1, nil, testnode.AutoCreateTopics()) // the console must not create a missing topic
	for _, test := range []struct {
		path string
		body object
		want int
	}{
		{"t/search", object{"limit": 501}, 400}, {"t/search", object{"from": "middle"}, 400}, {"t/search", object{"partition": 1}, 404},
		{"t/search", object{"keyFormat": "xml"}, 400}, {"t/search", object{"value": "(a?){900}", "regex": true}, 400},
		{"t/tail", object{"header": strings.Repeat("x", 2000)}, 400}, {"missing/search", object{}, 404}, {"missing/records", object{}, 404},
		{"t/records", object{"partition": 1}, 400}, {"t/records", object{"key": object{"format": "json", "text": "{"}}, 400},
		{"t/records", object{"value": object{"format": "registry", "text": "1"}}, 400},
	} {
		if status := c.Do("POST", "/api/topics/"+test.path, test.body, nil); status != test.want {
			t.Errorf("%s %v: status %d, want %d: %s", test.path, test.body, status, test.want, c.Body)
		}
	}
	if found := search(t, c, object{}); len(found.Messages) != 0 {
		t.Errorf("a refused record was written: %+v", found.Messages)
	}
}

func TestTailSendsASampleAndHoldsASlot(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 2, nil)
	write(t, producer, 1, func(int) client.ProducerRecord { return client.ProducerRecord{Value: []byte("old 1")} })
	began := time.Now()
	var tails [2]io.ReadCloser
	for i := range tails {
		response, err := c.HTTP.Post(c.URL+"/api/topics/t/tail", "application/json", strings.NewReader(`{"value":" 1"}`))
		check(t, err)
		tails[i] = response.Body
	}
	if status := c.Do("POST", "/api/topics/t/search", object{}, nil); status != 429 {
		t.Errorf("a search beyond scans.max: status %d", status)
	}
	const count = 60_000
	write(t, producer, count, func(i int) client.ProducerRecord { return client.ProducerRecord{Value: fmt.Append(nil, "new ", i%2)} })
	var u update
	sent := 0
	for lines := json.NewDecoder(tails[0]); u.Scanned < count; sent += len(u.Messages) {
		check(t, lines.Decode(&u))
		if slices.ContainsFunc(u.Messages, func(m message) bool { return m.Value.Text != "new 1" }) {
			t.Fatalf("an update has %v", values(u.Messages))
		}
	}
	if allowed := 12_000 + int(200*time.Since(began).Seconds()); u.Matched != count/2 || sent < 12_000 || sent > allowed {
		t.Errorf("%d matched and %d were sent", u.Matched, sent)
	}
	check(t, errors.Join(tails[0].Close(), tails[1].Close()))
	c.Until("a free slot", func() bool { return c.Do("POST", "/api/topics/t/search", object{}, nil) == 200 })
}

func TestSearchStopsAtItsBudgetAndContinues(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 2, nil)
	write(t, producer, 3000, func(i int) client.ProducerRecord {
		return client.ProducerRecord{Partition: new(int32(i % 2)), Value: fmt.Append(nil, i)}
	})
	for _, from := range []string{"newest", "oldest"} {
		query := object{"from": from, "value": "99$", "regex": true}
		if first := search(t, c, query); first.End != "budget" || first.Scanned != 1000 {
			t.Errorf("%s: the first search gave %+v", from, first)
		}
		got := values(searchAll(t, c, query))
		slices.Sort(got)
		if len(got) != 30 || len(slices.Compact(got)) != 30 {
			t.Errorf("%s: found %v", from, got)
		}
	}
}

func TestRegistryFormatsAreProducedDecodedAndFiltered(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, kafkatest.Topic("t", 1)).Addr()
	registry, _ := registrytest.Start(t, addr)
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": addr, "schema.registry.url": registry})
	for format, schema := range map[string]object{
		"avro":       {"schema": `{"type":"record","name":"R","fields":[{"name":"kind","type":"string"}]}`},
		"protobuf":   {"schemaType": "PROTOBUF", "schema": `syntax = "proto3"; message R { string kind = 1; }`},
		"jsonschema": {"schemaType": "JSON", "schema": `{"type":"object"}`},
	} {
		body, err := json.Marshal(schema)
		check(t, err)
		response, err := c.HTTP.Post(registry+"/subjects/"+format+"/versions", "application/json", bytes.NewReader(body))
		check(t, err)
		check(t, response.Body.Close())
		text := `{"kind":"` + format + `"}`
		c.Must("POST", "/api/topics/t/records", object{"key": object{"format": "registry", "subject": format, "text": text}, "allow": mixedEncodings}, nil)
		if found := search(t, c, object{"key": text}).Messages; len(found) != 1 || found[0].Key.Format != format {
			t.Errorf("%s: found %+v", format, found)
		}
	}
}
