package deadletters

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/clientkit/recordline"
	"barnabas/internal/clientkit/recordtext"
	"barnabas/kafkatest"
)

// captured is an event as JsonConverter writes it. Its clocks are its place in the test, unless at is set.
type captured struct {
	partition                     int32
	key, op, table, before, after string
	at                            int
}

func keyOf(table, field, payload string) string {
	return fmt.Sprintf(`{"schema":{"type":"struct","fields":[{%s,"optional":false,"field":"id"}],"name":"db.public.%s.Key"},"payload":{"id":%s}}`, field, table, payload)
}

func (r *rig) capture(topic string, place int, e captured) *client.Record {
	value := fmt.Sprintf(`{"schema":{"type":"struct"},"payload":{"before":%s,"after":%s,"source":{"db":"d","schema":"public","table":%q,"ts_ms":5},"op":%q,"ts_ms":6,"ts_ns":%d}}`,
		cmp.Or(e.before, "null"), cmp.Or(e.after, "null"), cmp.Or(e.table, "q"), e.op, cmp.Or(e.at, place))
	return r.putIn(client.TopicPartition{Topic: topic, Partition: e.partition}, nullable(cmp.Or(e.key, "null")), []byte(value), nil)
}

func TestAChangeEventIsReturnedOnlyIfNothingLaterAffectsItsRow(t *testing.T) {
	const int32s, int64s, long, fine = `"type":"int32"`, `"type":"int64"`, `{"id":1,"v":"toolong"}`, `{"id":1,"v":"ok"}`
	const decimals = `"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"%d"}`
	one := keyOf("q", int32s, "1")
	wideOne := keyOf("q", int64s, "1")
	insert := captured{key: one, op: "c", after: long}
	keyless := captured{op: "c", after: long}
	cases := map[string]struct {
		earlier []captured
		letter  captured
		later   captured
		want    State
	}{
		"truncated":             {letter: insert, later: captured{op: "t"}, want: Superseded},
		"truncated-elsewhere":   {letter: insert, later: captured{op: "t", partition: 1}, want: Superseded},
		"truncated-at-once":     {letter: insert, later: captured{op: "t", partition: 1, at: 1}, want: Undecided},
		"truncated-other-table": {letter: insert, later: captured{op: "t", table: "r"}, want: Ready},
		"truncated-before":      {earlier: []captured{{op: "t"}, {op: "t", partition: 1}}, letter: insert, later: captured{key: keyOf("q", int32s, "3"), op: "u"}, want: Ready},
		"widened":               {letter: insert, later: captured{key: wideOne, op: "u"}, want: Superseded},
		"widened-elsewhere":     {letter: insert, later: captured{key: wideOne, op: "u", partition: 1}, want: Superseded},
		"widened-before":        {earlier: []captured{{key: one, op: "c", partition: 1}}, letter: captured{key: wideOne, op: "u"}, later: captured{key: keyOf("q", int64s, "2"), op: "u"}, want: Ready},
		"widened-other-row":     {letter: insert, later: captured{key: keyOf("q", int64s, "2"), op: "u"}, want: Ready},
		"key-of-other-table":    {letter: insert, later: captured{key: keyOf("r", int32s, "1"), op: "u", table: "r"}, want: Ready},
		"bytes-of-other-table":  {letter: insert, later: captured{key: one, op: "u", table: "r"}, want: Undecided},
		"key-became-text":       {letter: insert, later: captured{key: keyOf("q", `"type":"string"`, `"1"`), op: "u"}, want: Undecided},
		"key-rescaled": {letter: captured{key: keyOf("q", fmt.Sprintf(decimals, 0), `"AQ=="`), op: "c"},
			later: captured{key: keyOf("q", fmt.Sprintf(decimals, 1), `"Cg=="`), op: "u"}, want: Undecided},
		"key-with-unknown-schema": {letter: captured{key: "\x00\x00\x00\x00\x01\x14some words", op: "c"},
			later: captured{key: "\x00\x00\x00\x00\x02\x14more words", op: "u"}, want: Undecided},
		"keyless-updated":           {letter: keyless, later: captured{op: "u", before: long, after: fine}, want: Superseded},
		"keyless-updated-elsewhere": {letter: keyless, later: captured{op: "u", before: long, after: fine, partition: 1}, want: Superseded},
		"keyless-other-delete":      {letter: keyless, later: captured{op: "d", before: fine}, want: Undecided},
		"keyless-other-table":       {letter: keyless, later: captured{op: "d", before: long, table: "r"}, want: Ready},
		"keyless-insert":            {earlier: []captured{{op: "d", before: long, partition: 1}}, letter: keyless, later: keyless, want: Ready},
		"keyless-inserted-again":    {letter: captured{op: "d", before: long}, later: captured{op: "c", after: fine}, want: Undecided},
		"keyless-same-snapshot":     {letter: captured{op: "r", after: long}, later: captured{op: "r", after: fine}, want: Ready},
		"keyless-new-snapshot":      {letter: keyless, later: captured{op: "r", after: fine}, want: Undecided},
		"plain-keys":                {letter: captured{key: "a", op: "c"}, later: captured{key: "12", op: "u"}, want: Ready},
	}
	var topics []kafkatest.Option
	for name := range cases {
		topics = append(topics, kafkatest.Topic(name, 2))
	}
	r := startRig(t, topics...)
	for name, c := range cases {
		for i, e := range c.earlier {
			r.capture(name, i+1, e)
		}
		letter := r.fail(r.capture(name, len(c.earlier)+1, c.letter))
		r.capture(name, len(c.earlier)+2, c.later)
		if s := r.plan(Options{}, letter).Steps[0]; s.State != c.want {
			t.Errorf("%s: %s, want %s: %s", name, s.State, c.want, s.Reason)
		}
	}
}

func TestATruncationAfterThePlanIsNoticed(t *testing.T) {
	r := startRig(t, kafkatest.Topic("q", 2))
	p := r.plan(Options{}, r.fail(r.capture("q", 1, captured{key: "1", op: "c"})))
	r.expect(p, Ready)
	r.capture("q", 2, captured{op: "t", partition: 1})
	r.carryOut(p, Superseded)
}

func TestATruncationThatRetentionMayHaveDeletedLeavesALetterUndecided(t *testing.T) {
	r := startRig(t, kafkatest.Topic("bounded", 2, "retention.bytes=1000000"), kafkatest.Topic("weekly", 2))
	for topic, want := range map[string]State{"bounded": Undecided, "weekly": Ready} {
		r.capture(topic, 1, captured{op: "t", partition: 1})
		_, err := r.clients.Admin.DeleteRecords(t.Context(), map[client.TopicPartition]int64{{Topic: topic, Partition: 1}: 1})
		r.check(err)
		r.expect(r.plan(Options{}, r.fail(r.capture(topic, 2, captured{key: "1", op: "c"}))), want)
	}
}

func TestDeletedRecordsThatAreOlderThanALetterDoNotMatter(t *testing.T) {
	r := startRig(t, kafkatest.Topic("bounded", 2, "retention.bytes=1000000"))
	for range 2 {
		_, err := r.producer.SendSync(t.Context(), client.ProducerRecord{Topic: "bounded", Partition: new(int32(1)), Value: []byte("v"), Timestamp: time.Now().Add(-time.Hour)})
		r.check(err)
	}
	_, err := r.clients.Admin.DeleteRecords(t.Context(), map[client.TopicPartition]int64{{Topic: "bounded", Partition: 1}: 1})
	r.check(err)
	r.expect(r.plan(Options{}, r.fail(r.capture("bounded", 1, captured{key: "1", op: "c"}))), Ready)
}

func TestClocksThatDisagreeOrAreMissingDoNotOrderEvents(t *testing.T) {
	letter := clocks{captured: 5, changed: 5}
	for other, want := range map[clocks]order{
		{captured: 6, changed: 5}: later, {captured: 4, changed: 5}: notLater, {captured: 5, changed: 6}: maybeLater,
		{captured: 6, changed: 4}: maybeLater, {captured: 4, changed: 6}: maybeLater, {changed: 4}: maybeLater,
	} {
		if got := other.since(letter); got != want {
			t.Errorf("%+v: %d, want %d", other, got, want)
		}
	}
	if got := letter.since(clocks{}); got != maybeLater {
		t.Errorf("after a letter without clocks: %d", got)
	}
}

func TestAShortKeyWithAnUnknownSchemaIsNotTakenForAnotherRow(t *testing.T) {
	r := startRig(t)
	const value = "\x00\x00\x00\x00\x03\x14some words"
	letter := r.fail(r.put("plain", "\x00\x00\x00\x00\x01\x80\x80\x02", value))
	r.put("plain", "\x00\x00\x00\x00\x02\x80\x80\x02", value)
	r.expect(r.plan(Options{}, letter), Undecided)
}

func TestAKeyIsShownWithoutItsSchema(t *testing.T) {
	r := startRig(t)
	key := keyOf("q", `"type":"int32"`, "1")
	for _, s := range r.plan(Options{}, r.fail(r.put("plain", key, "v")), Letter{Record: r.put("dead", key, "v")}).Steps {
		if got := string(s.Key()); got != `{"id":1}` {
			t.Errorf("the %s letter has the key %s", s.State, got)
		}
	}
}

func FuzzReadKeyAndChange(f *testing.F) {
	f.Add([]byte(keyOf("q", `"type":"int32"`, "1")), []byte(`{"after":{"id":1},"source":{"table":{"string":"q"}},"op":"c","ts_ms":1}`))
	decoder, err := recordtext.NewDecoder(recordline.NewFinder(nil), recordtext.Part{}, recordtext.Part{})
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		r := &client.Record{Topic: "q", Key: key, Value: value}
		if got := readKey(t.Context(), decoder, r); (got.shape == "") != (key == nil) {
			t.Errorf("the key %q has the shape %q", key, got.shape)
		}
		if got := readChange(t.Context(), decoder, r); got.meaning == event && got.table != "" {
			t.Errorf("an event has the table %s", got.table)
		}
	})
}
