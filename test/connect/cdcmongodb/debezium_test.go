package cdcmongodb

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"barnabas/connect"
	"barnabas/test/connect/debezium"
	"barnabas/test/connect/pipeline"
)

var rewrite = flag.Bool("rewrite", false, "write Debezium's events into the connector's testdata")

const recordingFile = "../../../internal/connect/connectors/cdc/mongodb/testdata/debezium.json"

// everyType has the fields of a document with each type of BSON.
const everyType = `"double": [1.0, -0.0, 1.5e300, 1e-7, 12345678.9, {"$numberDouble": "NaN"}, {"$numberDouble": "-Infinity"}], "text": "ü\n\"\\/😀\u0001\u2028",
	"nested": {"empty": {}, "list": [[], [1, {"a": null}]]}, "binary": [{"$binary": {"base64": "AP8=", "subType": "00"}}, {"$binary": {"base64": "AP8=", "subType": "02"}},
	{"$binary": {"base64": "AP8=", "subType": "80"}}, {"$uuid": "00112233-4455-6677-8899-aabbccddeeff"}], "undefined": {"$undefined": true},
	"oid": {"$oid": "0123456789abcdef01234567"}, "bool": true, "date": [{"$date": {"$numberLong": "-1"}}, {"$date": {"$numberLong": "1700000000120"}},
	{"$date": {"$numberLong": "253402300800000"}}], "null": null, "regex": {"$regularExpression": {"pattern": "^a/\"", "options": "im"}},
	"pointer": {"$dbPointer": {"$ref": "a.b", "$id": {"$oid": "0123456789abcdef01234567"}}}, "code": {"$code": "f()"}, "symbol": {"$symbol": "s"},
	"scope": {"$code": "g()", "$scope": {"x": 1}}, "int": -2147483648, "timestamp": {"$timestamp": {"t": 4000000000, "i": 2}},
	"long": {"$numberLong": "9223372036854775807"}, "decimal": [{"$numberDecimal": "1.50"}, {"$numberDecimal": "-1E+400"}, {"$numberDecimal": "NaN"}],
	"min": {"$minKey": 1}, "max": {"$maxKey": 1}, "ref": {"$ref": "c", "$id": 1}`

// everyID has values of _id in the server's order.
var everyID = []string{`{"$minKey": 1}`, `null`, `{"$numberDouble": "NaN"}`, `-1`, `1.5`, `{"$numberLong": "2"}`, `{"$numberDecimal": "2.50"}`, `""`, `"$a"`, `"ü\""`,
	`{"a": 1, "b": [{"$numberLong": "1"}, 2]}`, `{"$binary": {"base64": "AP8=", "subType": "00"}}`, `{"$uuid": "00112233-4455-6677-8899-aabbccddeeff"}`,
	`{"$oid": "0123456789abcdef01234567"}`, `false`, `{"$date": {"$numberLong": "1700000000120"}}`, `{"$timestamp": {"t": 1, "i": 2}}`, `{"$maxKey": 1}`}

func withEveryID() (documents []string) {
	for _, id := range everyID {
		documents = append(documents, `{"_id": `+id+`}`)
	}
	return documents
}

// variant is a configuration, and for the recording, what the server and Debezium have sent under it.
type variant struct {
	Settings []string
	Changes  []bson.Raw
	Events   []debezium.Event

	// stream is nil if the variant depends on the server's filtering, and is not recorded.
	stream *options.ChangeStreamOptionsBuilder
	java   *debezium.Task
	ours   *task
	watch  *mongo.ChangeStream
}

func variants() []*variant {
	images := options.ChangeStream().SetFullDocument(options.WhenAvailable).SetFullDocumentBeforeChange(options.WhenAvailable)
	return []*variant{
		{stream: options.ChangeStream().SetFullDocument(options.UpdateLookup), Settings: []string{"provide.transaction.metadata=true"}},
		{stream: images, Settings: []string{"capture.mode=change_streams_update_full_with_pre_image", "capture.mode.full.update.type=post_image",
			"collection.include.list=shop[.]orders,shop.zz", "field.exclude.list=*.ord*.secret,shop.orders.items.cost",
			"field.renames=shop.orders.address.zip:code,shop.orders.note:memo,shop.orders.memo:remark", "tombstones.on.delete=false", "topic.delimiter=-", "schema.name.adjustment.mode=avro"}},
		{Settings: []string{"capture.mode=change_streams", "capture.scope=database", "capture.target=shop", "collection.exclude.list=shop.ids", "extended.headers.enabled=false"}},
		{Settings: []string{"capture.mode=change_streams_with_pre_image", "filters.match.mode=literal", "collection.include.list=shop.orders, shop.zz", "skipped.operations=d",
			"snapshot.collection.filter.overrides=shop.orders", "snapshot.collection.filter.overrides.shop.orders={_id: {$gt: NumberInt(3)}}"}},
		{Settings: []string{"database.include.list=shop", "snapshot.include.collection.list=shop.zz", "cursor.pipeline.order=user_first", "cursor.oversize.handling.mode=skip",
			"cursor.oversize.skip.threshold=500", `cursor.pipeline=[{$match: {operationType: {$ne: 'replace'}}}, {$unset: "fullDocument.address"}]`}},
	}
}

func TestEventsEqualThoseOfDebezium(t *testing.T) {
	d := start(t, 1)
	d.run("shop", `{"create": "orders", "changeStreamPreAndPostImages": {"enabled": true}}`)
	const order = `{"_id": %d, "secret": "s", "note": "n", "address": {"zip": 1, "city": "c"}, "items": [{"cost": 1, "n": 2}, {"cost": 3}, 4], "tags": ["%s", 2, 3]}`
	for id := range 6 {
		d.insert("shop.orders", fmt.Sprintf(order, id, strings.Repeat("x", 100)))
	}
	d.insert("shop.ids", withEveryID()...)
	d.insert("other.a b", `{"_id": 1, `+everyType+`}`)
	d.insert("shop.zz", `{"_id": "last"}`)
	recording := struct {
		Documents map[string][]bson.Raw
		Variants  []*variant
	}{Documents: d.dump("shop.orders", "shop.ids", "other.a b", "shop.zz")}
	machine := debezium.Start(t, "mongodb")
	all := variants()
	for i, v := range all {
		v.Settings = append(v.Settings, fmt.Sprint("topic.prefix=p", i))
		v.begin(d, machine)
	}
	d.makeChanges()
	for _, v := range all {
		v.finish(t)
		if v.stream != nil {
			recording.Variants = append(recording.Variants, v)
		}
	}
	if *rewrite {
		text, err := json.Marshal(recording)
		must(t, err)
		must(t, os.WriteFile(recordingFile, []byte(strings.ReplaceAll(string(text), `{"Topic"`, "\n"+`{"Topic"`)+"\n"), 0o644))
	}
}

func (d deployment) dump(names ...string) map[string][]bson.Raw {
	all := map[string][]bson.Raw{}
	for _, name := range names {
		cursor, err := d.collection(name).Find(d.t.Context(), bson.M{})
		must(d.t, err)
		var documents []bson.Raw
		must(d.t, cursor.All(d.t.Context(), &documents))
		all[name] = documents
	}
	return all
}

// makeChanges changes each document once, so that a lookup has the same result at any time.
func (d deployment) makeChanges() {
	t := d.t
	d.insert("shop.types", `{"_id": 1, `+everyType+`}`, `{"_id": 2}`)
	d.update("shop.types", 2, `{"$set": {"all": {`+everyType+`}}}`)
	d.update("shop.orders", 0, `{"$set": {"secret": "t", "note": "m", "address.zip": 2, "items.0.cost": 9, "items.0.n": 9}}`)
	d.update("shop.orders", 1, `{"$unset": {"secret": 1, "address.zip": 1, "tags": 1}}`)
	d.update("shop.orders", 2, bson.A{d.parse(`{"$set": {"tags": {"$slice": ["$tags", 1]}}}`)})
	d.update("shop.orders", 3, `{"$set": {"address": {"zip": 5, "x": 1}, "items": [{"cost": 5}]}}`)
	_, err := d.collection("shop.orders").ReplaceOne(t.Context(), bson.M{"_id": 4}, d.parse(`{"note": 1, "secret": 2}`))
	must(t, err)
	d.delete("shop.orders", 5)
	session, err := d.Client.StartSession()
	must(t, err)
	defer session.EndSession(t.Context())
	for i := range 2 {
		_, err = session.WithTransaction(t.Context(), func(ctx context.Context) (any, error) {
			if _, err := d.collection("shop.orders").InsertMany(ctx, []bson.M{{"_id": 10 + i}, {"_id": 20 + i}}); err != nil {
				return nil, err
			}
			return d.collection("shop.ids").DeleteOne(ctx, d.parse(withEveryID()[10+2*i]))
		})
		must(t, err)
	}
	d.insert("other.a b", `{"_id": 2}`)
	d.insert("shop.zz", `{"_id": "end"}`)
}

func (v *variant) begin(d deployment, machine *debezium.Machine) {
	t := d.t
	var err error
	v.java, err = machine.StartTask(d.config(v.Settings...))
	must(t, err)
	must(t, v.java.PollUntil(debezium.Event.EndsSnapshot))
	v.ours = startTask(t, d.config(v.Settings...))
	v.ours.await(`r"last"`)
	if v.stream != nil {
		v.watch, err = d.Client.Watch(t.Context(), bson.A{}, v.stream)
		must(t, err)
	}
}

func hasKey(id string) func(debezium.Event) bool {
	return func(e debezium.Event) bool { return e.Key != nil && e.Key.Payload.(map[string]any)["id"] == id }
}

func (v *variant) finish(t *testing.T) {
	must(t, v.java.PollUntil(hasKey(`"end"`)))
	must(t, v.java.Stop())
	v.ours.await(`c"end"`)
	v.Events = normalize(v.java.Events)
	got := normalize(debezium.Events(t, v.ours.Records))
	if len(got) != len(v.Events) {
		t.Errorf("%v: %d events, Debezium has %d", v.Settings, len(got), len(v.Events))
	}
	failures := 0
	for i := 0; i < min(len(got), len(v.Events)) && failures < 3; i++ {
		ours, err := json.Marshal(got[i])
		must(t, err)
		theirs, err := json.Marshal(v.Events[i])
		must(t, err)
		if string(ours) != string(theirs) {
			failures++
			t.Errorf("%v: event %d:\n%s\nDebezium:\n%s", v.Settings, i, ours, theirs)
		}
	}
	for ended := v.watch == nil; !ended; {
		if !v.watch.Next(t.Context()) {
			t.Fatal(v.watch.Err())
		}
		v.Changes = append(v.Changes, slices.Clone(v.watch.Current))
		ended = v.watch.Current.Lookup("ns", "coll").StringValue() == "zz"
	}
}

// normalize removes what depends on the time or the run, and each schema that equals the previous one of its topic.
func normalize(events []debezium.Event) []debezium.Event {
	schemas := map[string]string{}
	for i := range events {
		e := &events[i]
		e.Offset = nil
		e.Headers = slices.DeleteFunc(e.Headers, func(h debezium.Header) bool { return strings.HasSuffix(h.Name, ".runId") })
		if len(e.Headers) == 0 {
			e.Headers = nil
		}
		if e.Value == nil {
			continue
		}
		if text := fmt.Sprint(e.Key.Schema, e.Value.Schema); schemas[e.Topic] == text {
			e.Key.Schema = nil
			e.Value.Schema = nil
		} else {
			schemas[e.Topic] = text
		}
		payload := e.Value.Payload.(map[string]any)
		if list, ends := payload["data_collections"].([]any); ends {
			slices.SortFunc(list, func(a, b any) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
		}
		if payload["op"] != nil {
			delete(payload, "ts_ms")
		}
		if source, _ := payload["source"].(map[string]any); payload["op"] == "r" {
			delete(source, "ts_ms")
			delete(source, "ts_us")
			delete(source, "ts_ns")
		}
	}
	return events
}

// takeOver returns a task that has the offset of one of Debezium's events.
func takeOver(t *testing.T, config map[string]string, from debezium.Event) *task {
	k := newTask(t, config)
	k.SetOffset(connect.Position{"server_id": "p"}, from.Offset)
	must(t, k.open())
	return k
}

func TestTakeoverFromDebezium(t *testing.T) {
	d := start(t, 1)
	d.insert("shop.orders", numbered(4)...)
	config := d.config("collection.include.list=shop.orders", "signal.data.collection=ops.signals", "incremental.snapshot.chunk.size=2", "provide.transaction.metadata=true")
	java, err := debezium.Start(t, "mongodb").StartTask(pipeline.With(config, "heartbeat.interval.ms=100"))
	must(t, err)
	next := func(matches func(debezium.Event) bool) (found debezium.Event) {
		t.Helper()
		must(t, java.PollUntil(func(e debezium.Event) bool {
			found = e
			return matches(e)
		}))
		return found
	}
	inSnapshot := next(hasKey("1"))
	afterSnapshot := next(debezium.Event.EndsSnapshot)
	d.delete("shop.orders", 0)
	inStream := next(hasKey("0"))
	idle := next(func(e debezium.Event) bool { return fmt.Sprint(e.Offset["sec"]) == "-1" })
	must(t, d.Client.UseSession(t.Context(), func(ctx context.Context) error {
		_, err := mongo.SessionFromContext(ctx).WithTransaction(ctx, func(ctx context.Context) (any, error) {
			return d.collection("shop.orders").InsertMany(ctx, []bson.M{{"_id": 4}, {"_id": 5}})
		})
		return err
	}))
	inTransaction := next(hasKey("4"))

	const deleted = "d0 -0 "
	for want, from := range map[string]debezium.Event{"r1 r2 r3 r4 r5 " + deleted: inSnapshot, deleted: afterSnapshot, "": inStream, " ": idle} {
		k := takeOver(t, config, from)
		k.await("c5")
		k.Records = slices.DeleteFunc(k.Records, func(r connect.Record) bool { return r.Topic == "p.transaction" })
		k.expect(strings.TrimLeft(want+"c4 c5", " "))
	}
	k := takeOver(t, config, inTransaction)
	k.await("c5")
	block, _ := k.Records[0].Value.Get("transaction")
	if order, _ := block.Get("total_order"); order.Int() != 2 {
		t.Errorf("the first event after the takeover is number %d of its transaction, want 2: %s", order.Int(), k.summary())
	}

	d.insert("ops.signals", `{"type": "execute-snapshot", "data": {"data-collections": ["shop.orders"], "additional-conditions": [{"data-collection": "shop.orders", "filter": "{_id: {$ne: 3}}"}]}}`)
	k = takeOver(t, config, next(hasKey("2")))
	k.await("r5")
	// Debezium's watermarks are changes of the signal collection, and may arrive between two chunks.
	k.Records = slices.DeleteFunc(k.Records, func(r connect.Record) bool { return r.Topic == "p.ops.signals" })
	k.expect("r1 r2 r4 r5")
}
