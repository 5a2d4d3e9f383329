package messages_test

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/config"
	"barnabas/internal/services/console/access"
	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

type problem struct {
	Count  int64
	Offset int64
	Reason string
}

// report is an update with what it says about the records that it does not return.
type report struct {
	update
	Undecoded, Failed, Oversized problem
	Absent, Deleted, Uncommitted int64
	Offline, Unsearched          []int32
	KeyPartitions                []struct {
		Partition int32
		Producer  string
	}
	StoppedBy, TopicID string
	Starts, Epochs     map[string]int64
	Unknown            []struct{ What, Reason string }
}

func reportOf(t *testing.T, c *consoletest.Console, query object) (last report) {
	t.Helper()
	c.Must("POST", "/api/topics/t/search", query, nil)
	lines := bytes.Split(bytes.TrimSpace(c.Body), []byte("\n"))
	check(t, json.Unmarshal(lines[len(lines)-1], &last))
	return last
}

func TestAnExpressionSelectsByEveryPartOfARecord(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 1, nil)
	write(t, producer, 6, func(i int) client.ProducerRecord {
		return client.ProducerRecord{
			Key:     binary.BigEndian.AppendUint64(nil, 1<<62+uint64(i)),
			Value:   fmt.Appendf(nil, `{"id":%d,"amount":19.9%d}`, 1<<53+i, i),
			Headers: []client.Header{{Key: "try", Value: fmt.Append(nil, i%2)}},
		}
	})
	for source, want := range map[string]string{
		`value.id == 9007199254740993`:                           "[1]",
		`value.amount >= 19.94`:                                  "[4 5]",
		`key == 4611686018427387906 && value.amount == 19.92`:    "[2]",
		`headers.try == "1" && offset > 1 && partition == 0`:     "[3 5]",
		`timestamp < timestamp("2000-01-01T00:00:00Z") || false`: "[]",
	} {
		found := reportOf(t, c, object{"from": "oldest", "expression": source, "keyFormat": "integer"})
		if got := fmt.Sprint(offsets(found.Messages)); got != want || found.Failed.Count != 0 || found.End != "complete" {
			t.Errorf("%s: found %s, want %s: %+v", source, got, want, found.Failed)
		}
	}
	if status := c.Do("POST", "/api/topics/t/search", object{"expression": "value.id ="}, nil); status != 400 || !bytes.Contains(c.Body, []byte("column 10")) {
		t.Errorf("a syntax error: status %d, %s", status, c.Body)
	}
}

func TestExpressionsAndExactKeysWorkOnEverySchemaFormat(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, kafkatest.Topic("t", 1)).Addr()
	registry, _ := registrytest.Start(t, addr)
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": addr, "schema.registry.url": registry})
	for subject, schema := range map[string]object{
		"avro": {"schema": `{"type":"record","name":"R","fields":[{"name":"id","type":"long"},` +
			`{"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":20,"scale":2}}]}`},
		"protobuf": {"schemaType": "PROTOBUF", "schema": `syntax = "proto3"; message R { int64 id = 1; string amount = 2; }`},
		"json":     {"schemaType": "JSON", "schema": `{"type":"object"}`},
	} {
		body, err := json.Marshal(schema)
		check(t, err)
		response, err := c.HTTP.Post(registry+"/subjects/"+subject+"/versions", "application/json", bytes.NewReader(body))
		check(t, err)
		check(t, response.Body.Close())
		for _, text := range []string{`{"id":9007199254740993,"amount":"12345678901234567.01"}`, `{"id":9007199254740992,"amount":"12345678901234567.02"}`} {
			part := object{"format": "registry", "subject": subject, "text": text}
			c.Must("POST", "/api/topics/t/records", object{"key": part, "value": part, "allow": mixedEncodings}, nil)
		}
	}
	var found report
	for _, source := range []string{`value.id == 9007199254740993`, `value.amount < 12345678901234567.02 && key.id == value.id`} {
		found = reportOf(t, c, object{"from": "oldest", "expression": source})
		if got := fmt.Sprint(offsets(found.Messages)); got != "[0 2 4]" || found.Failed.Count != 0 {
			t.Errorf("%s: found %s, %+v", source, got, found.Failed)
		}
	}
	for _, m := range found.Messages {
		want := []int64{m.Offset}
		if m.Key.Format == "jsonschema" { // its text is the one that all three keys were produced from
			want = []int64{4, 2, 0}
		}
		if got := offsets(reportOf(t, c, object{"exactKey": object{"format": "json", "text": m.Key.Text}}).Messages); !slices.Equal(got, want) {
			t.Errorf("the %s key %s: found %v", m.Key.Format, m.Key.Text, got)
		}
	}
}

func TestPagesCountEachRecordThatCouldNotBeExaminedOnce(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 3, nil)
	// Every fourth key is no integer. Of the other records, one in three matches and one lacks the field.
	write(t, producer, 1200, func(i int) client.ProducerRecord {
		return client.ProducerRecord{Partition: new(int32(i % 3)), Key: []byte("abc")[:2+i%4/3], Value: []byte([]string{`{"a":1}`, `{"a":2}`, `{}`, `{"a":2}`}[i%4])}
	})
	for _, from := range []string{"newest", "oldest"} {
		for _, limit := range []int{70, 500} {
			query := object{"from": from, "limit": limit, "keyFormat": "integer", "expression": "key != 0 && value.a == 1"}
			var matched, failed, undecoded, absent int64
			for more := true; more; {
				page := reportOf(t, c, query)
				matched += int64(len(page.Messages))
				failed += page.Failed.Count
				undecoded += page.Undecoded.Count
				absent += page.Absent
				if query["cursor"] == nil && (page.Failed.Reason != `there is no field "a"` || !strings.HasPrefix(page.Undecoded.Reason, "key: an integer")) {
					t.Errorf("the reasons are %+v and %+v", page.Failed, page.Undecoded)
				}
				query["cursor"] = page.Cursor
				more = page.Cursor != nil
			}
			if matched != 300 || failed != 300 || undecoded != 300 || absent != 0 {
				t.Errorf("%s, %d a page: %d matched, %d failed, %d undecoded, %d absent", from, limit, matched, failed, undecoded, absent)
			}
		}
	}
	if page := reportOf(t, c, object{"value": "nothing"}); page.StoppedBy != "records" {
		t.Errorf("at scan.max.records: %+v", page)
	}
	if page := reportOf(t, c, object{"from": "oldest", "partition": 0, "limit": 8, "keyFormat": "integer"}); page.Undecoded.Count != 2 || page.Undecoded.Offset != 1 {
		t.Errorf("without a filter: %+v", page.Undecoded)
	}
}

func TestARecordPastTheLimitIsCountedAndAnExpressionPastItEndsTheSearch(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 1, nil)
	write(t, producer, 20, func(i int) client.ProducerRecord {
		if i == 7 {
			return client.ProducerRecord{Value: bytes.Repeat([]byte("a"), 500_000)}
		}
		return client.ProducerRecord{Value: []byte("b")}
	})
	found := reportOf(t, c, object{"expression": `value.matches("(a?){40}b")`})
	if found.End != "complete" || len(found.Messages) != 19 || found.Oversized.Count != 1 || found.Oversized.Offset != 7 {
		t.Errorf("one large record: %s, %d found, %+v", found.End, len(found.Messages), found.Oversized)
	}
	found = reportOf(t, c, object{"expression": `["aaaaaaaa"]` + strings.Repeat(".map(s, s + s)", 25) + " == []"})
	if found.End != "error" || !strings.Contains(found.Error, "too much work") || found.Scanned > 5 {
		t.Errorf("a costly expression: %+v", found.update)
	}
}

func TestATailReportsWhatItCouldNotExamine(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 1, nil)
	c.HTTP.Timeout = testwait.Limit
	response, err := c.HTTP.Post(c.URL+"/api/topics/t/tail", "application/json", strings.NewReader(`{"expression":"value.a == 1","keyFormat":"integer"}`))
	check(t, err)
	defer func() { check(t, response.Body.Close()) }()
	write(t, producer, 3, func(i int) client.ProducerRecord {
		return client.ProducerRecord{Key: []byte("abc"), Value: []byte([]string{`{"a":1}`, `{}`, `text`}[i])}
	})
	var last report
	lines := json.NewDecoder(response.Body)
	for last.Scanned < 3 {
		check(t, lines.Decode(&last))
	}
	if last.Matched != 1 || last.Failed.Count != 2 || last.Failed.Offset != 1 || last.Undecoded.Count != 1 || last.Absent != 0 {
		t.Errorf("%+v", last)
	}
}

func TestASearchCountsWhatTransactionsHide(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 1, client.Properties{"transactional.id": "x"})
	check(t, producer.InitTransactions(t.Context()))
	for _, end := range []func() error{
		func() error { return producer.CommitTransaction(t.Context()) },
		func() error { return producer.AbortTransaction(t.Context()) },
		func() error { return nil },
	} {
		check(t, producer.BeginTransaction())
		write(t, producer, 3, func(int) client.ProducerRecord { return client.ProducerRecord{} })
		check(t, end())
	}
	for _, from := range []string{"newest", "oldest"} {
		if all := reportOf(t, c, object{"from": from}); len(all.Messages) != 9 || all.Absent != 2 || all.Uncommitted != 0 {
			t.Errorf("%s: %d found, %d absent, %d uncommitted", from, len(all.Messages), all.Absent, all.Uncommitted)
		}
		if some := reportOf(t, c, object{"from": from, "committed": true}); len(some.Messages) != 3 || some.Absent != 5 || some.Uncommitted != 3 {
			t.Errorf("%s, only committed: %d found, %d absent, %d uncommitted", from, len(some.Messages), some.Absent, some.Uncommitted)
		}
	}
}

func TestASearchIsNotCompleteWhileAPartitionIsOffline(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3)
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": strings.Join(cluster.Addrs(), ",")})
	c.Must("POST", "/api/topics", object{"name": "t", "partitions": 3, "replicas": 1}, nil)
	c.Until("leaders", func() bool {
		return c.Do("POST", "/api/topics/t/search", object{}, nil) == 200 && reportOf(t, c, object{}).Offline == nil
	})
	for i := range 6 {
		c.Must("POST", "/api/topics/t/records", object{"partition": i % 3}, nil)
	}
	lost := cluster.Node(cluster.Leader("t", 1))
	check(t, lost.Stop())
	c.Until("an offline partition", func() bool { return slices.Equal(reportOf(t, c, object{}).Offline, []int32{1}) })
	if all := reportOf(t, c, object{}); all.End != "partial" || len(all.Messages) != 4 || all.Cursor != nil {
		t.Errorf("%+v", all)
	}
	first := reportOf(t, c, object{"limit": 3})
	check(t, lost.Restart())
	c.Until("its return", func() bool { return reportOf(t, c, object{}).Offline == nil })
	if rest := reportOf(t, c, object{"cursor": first.Cursor}); rest.End != "complete" || len(rest.Messages) != 3 {
		t.Errorf("after %v: %+v", first.Cursor, rest)
	}
}

func TestAnExactKeyIsFoundWhereverItsProducerPutIt(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 12, nil)
	keys := [][]byte{[]byte("ord-4242"), []byte("ord-42421"), []byte("ORD-4242"), {}, nil, {0, 0, 0, 7}, {0, 0, 0, 0, 0, 0, 0, 7},
		{0xff, 0xff, 0xff, 0xfe}, {0, 0, 0, 1, 0, 0, 0, 7}, []byte(`{"b": 1.0, "a": "\u00fc"}`)}
	write(t, producer, len(keys), func(i int) client.ProducerRecord {
		return client.ProducerRecord{Key: keys[i], Value: fmt.Append(nil, i)}
	})
	for _, test := range []struct{ format, text, want string }{
		{"text", "ord-4242", "0"}, {"text", "", "3"}, {"null", "", "4"}, {"hex", "00 00 00 07", "5"}, {"integer", "7", "5 6"},
		{"integer", "-2", "7"}, {"integer", "4294967303", "8"}, {"json", `{"a":"ü","b":1}`, "9"},
	} {
		found := reportOf(t, c, object{"exactKey": object{"format": test.format, "text": test.text}})
		if got := slices.Sorted(slices.Values(values(found.Messages))); !slices.Equal(got, strings.Fields(test.want)) || found.End != "complete" {
			t.Errorf("%+v: found %v, %s", test, got, found.End)
		}
	}

	query := object{"exactKey": object{"format": "text", "text": "ord-4242", "likelyPartitions": true}}
	likely := reportOf(t, c, query)
	if len(likely.Messages) != 1 || likely.End != "partial" || len(likely.Unsearched) != 10 {
		t.Fatalf("in the likely partitions: %+v", likely)
	}
	// The second is where kcat, which uses librdkafka, put this key.
	if got, want := fmt.Sprint(likely.KeyPartitions), fmt.Sprintf("[{%d Java} {6 librdkafka}]", likely.Messages[0].Partition); got != want {
		t.Errorf("the likely partitions are %s, want %s", got, want)
	}
	for _, bad := range []object{
		{"exactKey": object{"format": "integer", "text": "1.5"}}, {"exactKey": object{"format": "hex", "text": "x"}},
		{"exactKey": object{"format": "json", "text": "{"}}, {"exactKey": object{"format": "xml"}},
		{"exactKey": object{"format": "json", "text": "1", "likelyPartitions": true}}, {"partition": 1},
	} {
		all := maps.Clone(query)
		maps.Copy(all, bad)
		if status := c.Do("POST", "/api/topics/t/search", all, nil); status != 400 {
			t.Errorf("%v: status %d", bad, status)
		}
	}
}

func TestACursorDoesNotOutliveItsTopic(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 1, nil)
	write(t, producer, 3, func(int) client.ProducerRecord { return client.ProducerRecord{} })
	first := reportOf(t, c, object{"from": "oldest", "limit": 1})
	next := object{"from": "oldest", "cursor": first.Cursor, "topicId": first.TopicID}
	if got := reportOf(t, c, next); len(got.Messages) != 2 {
		t.Fatalf("the second page is %+v", got)
	}
	c.Must("DELETE", "/api/topics/t", nil, nil)
	c.Until("the topic is created again", func() bool { return c.Do("POST", "/api/topics", object{"name": "t", "partitions": 1}, nil) < 300 })
	c.Until("the cursor is refused", func() bool { return c.Do("POST", "/api/topics/t/search", next, nil) == 409 })
}

func TestOffsetsThatAreDeletedBetweenPagesAreCounted(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, kafkatest.Topic("t", 1)).Addr()
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": addr})
	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": addr})
	check(t, err)
	defer func() { check(t, producer.Close()) }()
	admin, err := client.NewAdmin(client.Properties{"bootstrap.servers": addr})
	check(t, err)
	defer func() { check(t, admin.Close()) }()
	write(t, producer, 10, func(int) client.ProducerRecord { return client.ProducerRecord{} })
	first := reportOf(t, c, object{"from": "oldest", "limit": 2})
	for _, start := range []int64{6, 10} {
		_, err = admin.DeleteRecords(t.Context(), map[client.TopicPartition]int64{{Topic: "t"}: start})
		check(t, err)
		if rest := reportOf(t, c, object{"from": "oldest", "cursor": first.Cursor}); rest.Absent != start-2 || len(rest.Messages) != int(10-start) {
			t.Errorf("after a deletion before %d: %+v", start, rest)
		}
	}
}

func TestASearchFromTheNewestCountsOffsetsThatAreDeletedBetweenPages(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, kafkatest.Topic("t", 1)).Addr()
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": addr})
	admin, err := client.NewAdmin(client.Properties{"bootstrap.servers": addr})
	check(t, err)
	defer func() { check(t, admin.Close()) }()
	deleteBefore := func(offset int64) {
		_, err := admin.DeleteRecords(t.Context(), map[client.TopicPartition]int64{{Topic: "t"}: offset})
		check(t, err)
	}
	for range 10 {
		c.Must("POST", "/api/topics/t/records", object{}, nil)
	}
	deleteBefore(1)
	page := reportOf(t, c, object{"limit": 2})
	for _, want := range []struct{ start, absent, found int64 }{{3, 2, 2}, {3, 0, 2}, {9, 1, 0}} {
		deleteBefore(want.start)
		page = reportOf(t, c, object{"limit": 2, "cursor": page.Cursor, "starts": page.Starts})
		if page.Absent != want.absent || int64(len(page.Messages)) != want.found {
			t.Errorf("want %+v: %+v", want, page)
		}
	}
}

func TestATopicThatMayNotBeReadIsNotReportedAsEmpty(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, kafkatest.Config("authorizer.class.name", config.StandardAuthorizer),
		kafkatest.Config("allow.everyone.if.no.acl.found", "true"), kafkatest.Topic("t", 1)).Addr()
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": addr})
	if got := reportOf(t, c, object{}); got.End != "complete" {
		t.Fatalf("an empty topic that may be read: %+v", got)
	}
	c.Must("POST", "/api/acls", []access.ACL{{Principal: "User:ANONYMOUS", Host: "*", Permission: "ALLOW", ResourceType: "TOPIC", PatternType: "LITERAL", Name: "t", Operations: []string{"WRITE"}}}, nil)
	c.Until("the refusal", func() bool { return c.Do("POST", "/api/topics/t/search", object{}, nil) == 403 })
	c.Must("POST", "/api/topics/t/records", object{}, nil)
	if status := c.Do("POST", "/api/topics/t/search", object{"from": "offset", "offset": 5}, nil); status != 403 {
		t.Errorf("after the last record: status %d", status)
	}
}

func TestATailEndsIfItsTopicIsCreatedAgain(t *testing.T) {
	t.Parallel()
	c, _ := start(t, 1, nil, testnode.AutoCreateTopics()) // the tail must not create the deleted topic
	c.HTTP.Timeout = testwait.Limit
	response, err := c.HTTP.Post(c.URL+"/api/topics/t/tail", "application/json", strings.NewReader(`{}`))
	check(t, err)
	defer func() { check(t, response.Body.Close()) }()
	c.Must("DELETE", "/api/topics/t", nil, nil)
	c.Until("the topic is created again", func() bool { return c.Do("POST", "/api/topics", object{"name": "t", "partitions": 1}, nil) < 300 })
	var last report
	for lines := json.NewDecoder(response.Body); last.End == ""; {
		check(t, lines.Decode(&last))
	}
	if last.End != "error" || !strings.Contains(last.Error, "created again") {
		t.Errorf("%+v", last)
	}
}
