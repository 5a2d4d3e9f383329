package deadletters

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/clientkit/partitioner"
	"barnabas/kafkatest"
)

func TestLettersGoBackToThePartitionThatTheirLastFailureNames(t *testing.T) {
	r := startRig(t, kafkatest.Topic("orders", 3))
	const two = "\x00\x00\x00\x02"
	own := []string{"x-original-uri", "/a", "dead-letter-owner", "mine", "x-exception-team", "a", "x-original-topic-owner", "b", "trace", "\xff"}
	var letters []Letter
	for _, failure := range [][]string{
		{"__connect.errors.topic", "orders", "__connect.errors.partition", "2", "__connect.errors.stage", "VALUE_CONVERTER"},
		{"__streams.errors.topic", "orders", "__streams.errors.partition", "2", "__streams.errors.message", "m"},
		{"__dlq.errors.topic", "orders", "__dlq.errors.partition", "2", "__dlq.errors.delivery.count", "5"},
		{"kafka_dlt-original-topic", "earlier", "kafka_dlt-original-partition", "\x00\x00\x00\x00", "kafka_dlt-original-topic", "orders", "kafka_dlt-original-partition", two},
		{"kafka_original-topic", "orders", "kafka_original-partition", two, "retry_topic-attempts", two, "kafka_exception-message", "m"},
		{"x-original-topic", "orders", "x-original-partition", two, "x-original-offset", "\x00\x00\x00\x00" + two, "x-exception-fqcn", "E"},
		{"dead-letter-topic", "orders", "dead-letter-partition", "2", "dead-letter-offset", "3", "dead-letter-reason", "r"},
	} {
		letters = append(letters, Letter{Record: r.put("dead", "k", failure[0], slices.Concat(own, failure)...)})
		letters[len(letters)-1].Record.Timestamp = time.UnixMilli(1)
	}
	if got := r.plan(Options{KeepFailureHeaders: true}, letters[0]).Steps[0].record.Headers; !reflect.DeepEqual(got, letters[0].Record.Headers) {
		t.Errorf("it keeps only %q", got)
	}
	r.carryOut(r.plan(Options{}, letters...), slices.Repeat([]State{Returned}, len(letters))...)
	returned := r.contents(client.TopicPartition{Topic: "orders", Partition: 2})
	if len(returned) != len(letters) {
		t.Fatalf("%d records came back", len(returned))
	}
	for i, got := range returned {
		if string(got.Value) != string(letters[i].Record.Value) || !reflect.DeepEqual(got.Headers, headersOf(own...)) || time.Since(got.Timestamp) > time.Hour {
			t.Errorf("%s came back with %q at %v", got.Value, got.Headers, got.Timestamp)
		}
	}
}

func TestALetterThatCannotBeWrittenIsRefused(t *testing.T) {
	r := startRig(t, kafkatest.Topic("_schemas", 1), kafkatest.Topic("small", 1, "max.message.bytes=100"))
	for reason, headers := range map[string][]string{
		"no header names the topic":     {"trace", "1"},
		"share group lacks":             {"__dlq.errors.topic", "plain"},
		"no key and no value":           {"__streams.errors.topic", "plain"},
		"is empty":                      {"__streams.errors.topic", ""},
		"does not exist":                {"dead-letter-topic", "not/a topic"},
		"the internal topic":            {"__connect.errors.topic", "_schemas"},
		"has no partition 3":            {"__connect.errors.topic", "plain", "__connect.errors.partition", "3"},
		"not the number of a partition": {"x-original-topic", "plain", "x-original-partition", "\xff\xff\xff\xff"},
		"not an offset":                 {"dead-letter-topic", "plain", "dead-letter-offset", "-1"},
		"compacted topic table":         {"dead-letter-topic", "table"},
		"max.message.bytes":             {"dead-letter-topic", "small"},
	} {
		if s := r.plan(Options{}, Letter{Record: r.put("dead", "null", "null", headers...)}).Steps[0]; s.State != Refused || !strings.Contains(s.Reason, reason) {
			t.Errorf("%s: %s: %s", reason, s.State, s.Reason)
		}
	}
}

func TestPlainTextIsNotReturnedAmongRecordsWithASchema(t *testing.T) {
	r := startRig(t)
	const typed = "\x00\x00\x00\x00\x01\x14some words"
	r.put("plain", "null", typed)
	r.put("plain", "null", typed)
	letter := r.fail(r.put("plain", "null", "text"))
	r.expect(r.plan(Options{}, letter), Misencoded)
	r.expect(r.plan(Options{Include: []State{Misencoded}}, letter), Ready)
	letter.Edit = &client.ProducerRecord{Value: []byte(typed), Headers: headersOf("__connect.errors.topic", "table")}
	r.carryOut(r.plan(Options{}, letter), Returned)
	r.expectValues("plain", typed+" "+typed+" text "+typed)
}

func TestTheNewestStateOfAKeyWins(t *testing.T) {
	r := startRig(t)
	a := r.fail(r.put("table", "k", "a"))
	second := r.put("table", "k", "b")
	b := Letter{Record: r.putIn(client.TopicPartition{Topic: "dead", Partition: 1}, second.Key, second.Value, failureOf(second))}
	r.expect(r.plan(Options{}, a), Superseded)
	r.carryOut(r.plan(Options{}, b, a), Returned, Returned)
	r.expectValues("table", "a b a b")

	// A letter that fails again is a new one, and is as old as its content.
	back := r.contents(client.TopicPartition{Topic: "table"})
	r.expect(r.plan(Options{}, r.fail(back[2])), Superseded)
	r.expect(r.plan(Options{}, r.fail(back[3])), Ready)
	r.expect(r.plan(Options{}, r.fail(second)), Superseded) // a duplicate must not undo an edit of the first

	late := r.plan(Options{}, r.fail(r.put("table", "k", "c")))
	r.put("table", "k", "null")
	r.carryOut(late, Superseded)
}

func TestAReturnedLetterIsAsOldAsItsOriginal(t *testing.T) {
	r := startRig(t)
	a := r.fail(r.put("table", "k", "a"))
	b := r.fail(r.put("table", "k", "b"))
	r.carryOut(r.plan(Options{Include: []State{Superseded}}, a), Returned)
	r.expect(r.plan(Options{}, b), Ready)

	// An application passes the header on to another value.
	back := r.contents(client.TopicPartition{Topic: "table"})[2]
	r.putIn(client.TopicPartition{Topic: "table"}, back.Key, []byte("c"), back.Headers)
	r.expect(r.plan(Options{}, b), Superseded)
}

func TestOnlyChangeEventsAreSupersededWithoutCompaction(t *testing.T) {
	r := startRig(t)
	const update, removal = `{"after":{"id":1},"source":{},"op":"u"}`, `{"after":null,"source":{},"op":"d"}`
	var letters []Letter
	var want []State
	for i, c := range []struct {
		value, later string
		headers      []string
		want         State
	}{
		{value: `{"source":{},"op":"t"}`, later: update, want: Undecided},
		{value: update, later: update, want: Superseded},
		{value: update, later: "null", want: Superseded},
		{value: removal, later: update, want: Superseded},
		{value: removal, later: "null", want: Ready},
		{value: "null", later: update, want: Superseded},
		{value: `{"schema":{},"payload":` + update + `}`, later: removal, want: Superseded},
		{value: `{"id":1,"__deleted":"false"}`, later: "{}", want: Superseded},
		{value: `{"id":1,"__deleted":"true"}`, later: "null", want: Ready},
		{value: `{"id":1,"__op":"c"}`, later: "{}", want: Superseded},
		{value: "{}", later: "{}", headers: []string{"__barnabas.order", "1"}, want: Superseded},
		{value: "{}", later: "{}", headers: []string{"__debezium.context.taskId", "0"}, want: Superseded},
		{value: "{}", later: "{}", headers: []string{"__debezium.context.taskId", "0", "id", "of an outbox"}, want: Ready},
		{value: `{"op":"u"}`, later: "{}", want: Ready},
		{value: "\x00\x00\x00\x00\x01\x14some words", later: "{}", want: Undecided},
	} {
		key := string(rune('a' + i))
		letters = append(letters, r.fail(r.put("plain", key, c.value, c.headers...)))
		r.put("plain", key, c.later)
		want = append(want, c.want)
	}
	r.expect(r.plan(Options{}, letters...), want...)
}

func TestAnOriginThatDoesNotTellLeavesALetterUndecided(t *testing.T) {
	r := startRig(t)
	deleted := r.fail(r.put("plain", "a", "null"))
	last := r.fail(r.put("plain", "b", "null"))
	_, err := r.clients.Admin.DeleteRecords(t.Context(), map[client.TopicPartition]int64{{Topic: "plain"}: 2})
	r.check(err)
	kept := r.put("table", "c", "1")
	replaced := r.fail(&client.Record{Topic: "table", Offset: kept.Offset, Key: []byte("d"), Value: kept.Value})
	beyond := r.fail(&client.Record{Topic: "table", Offset: 99, Key: []byte("e"), Value: kept.Value})
	unlocated := Letter{Record: r.put("dead", "f", "1", "dead-letter-topic", "table")}
	letters := []Letter{deleted, last, replaced, beyond, unlocated}
	r.expect(r.plan(Options{Include: []State{Superseded}}, letters...), Undecided, Ready, Undecided, Undecided, Undecided)
	r.expect(r.plan(Options{Include: []State{Undecided}}, letters...), Ready, Ready, Ready, Ready, Ready)

	open := r.newProducer(client.Properties{"transactional.id": "open"})
	r.check(open.InitTransactions(t.Context()))
	r.check(open.BeginTransaction())
	_, err = open.SendSync(t.Context(), client.ProducerRecord{Topic: "table", Key: kept.Key})
	r.check(err)
	r.clients.Timeout = 300 * time.Millisecond
	r.expect(r.plan(Options{}, r.fail(kept)), Undecided)
}

func TestALetterWhoseOriginalWasCompactedAwayIsSuperseded(t *testing.T) {
	for policy, want := range map[string]State{"compact": Superseded, "delete": Undecided} {
		letter := &client.Record{Key: []byte("k"), Value: []byte("v")}
		s := &Step{letter: letter, record: client.ProducerRecord{Key: letter.Key, Value: letter.Value}, age: age{first: 3, offset: 3}}
		to := &target{config: map[string]string{"cleanup.policy": policy}, history: newHistory()}
		to.Topic = new("origin")
		to.history.readFrom(0, 9)
		if got := to.judge(s, s); got.state != want {
			t.Errorf("%s: %s: %s", policy, got.state, got.reason)
		}
	}
}

func TestAKeyIsFoundWithAnotherSchemaIDAndInAnotherPartition(t *testing.T) {
	r := startRig(t, kafkatest.Topic("grown", 2, "cleanup.policy=compact"))
	evolved := r.fail(r.put("table", "\x00\x00\x00\x00\x01\x14some words", "a"))
	r.put("table", "\x00\x00\x00\x00\x02\x14some words", "b")
	key := []byte("k")
	today := partitioner.Java.Partition(key, 2)
	moved := r.fail(r.putIn(client.TopicPartition{Topic: "grown", Partition: 1 - today}, key, key, nil))
	r.expect(r.plan(Options{}, moved), Ready)
	r.putIn(client.TopicPartition{Topic: "grown", Partition: today}, key, key, nil)
	r.expect(r.plan(Options{}, evolved, moved), Superseded, Superseded)
}
