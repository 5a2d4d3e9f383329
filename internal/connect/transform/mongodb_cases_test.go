package transform

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"barnabas/connect"
)

const (
	mongoPackage     = "io.debezium.connector.mongodb.transforms."
	documentClass    = mongoPackage + "ExtractNewDocumentState"
	mongoOutboxClass = mongoPackage + "outbox.MongoEventRouter"
	// firstDocumentClass is not in Debezium 3.6.
	firstDocumentClass = mongoPackage + "UnwrapFromMongoDbEnvelope"
)

// mongoEvents makes records with the schemas of Debezium's MongoDB connector.
type mongoEvents struct{ key, envelope, source, update *connect.Schema }

func newMongoEvents() mongoEvents {
	text := connect.Primitive(connect.String, false)
	long := connect.Primitive(connect.Int64, true)
	document := connect.MustSchema(connect.SchemaSpec{Type: connect.String, Optional: true, Name: "io.debezium.data.Json", Version: 1})
	snapshot := connect.MustSchema(connect.SchemaSpec{Type: connect.String, Optional: true, Name: "io.debezium.data.Enum", Default: connect.StringValue("false")})
	var e mongoEvents
	e.key = structOf("db.my-shop.2orders.Key", "id", text)
	e.source = structOf("", "collection", text, "ts_ms", long, "snapshot", snapshot)
	e.update = structOf("io.debezium.connector.mongodb.changestream.updatedescription",
		"removedFields", connect.MustSchema(connect.SchemaSpec{Type: connect.Array, Optional: true, Values: text}), "updatedFields", document)
	e.envelope = structOf("db.my-shop.2orders.Envelope", "before", document, "after", document, "updateDescription", e.update,
		"source", e.source, "op", connect.Primitive(connect.String, true), "ts_ms", long, "transaction", structOf("event.block", "id", text))
	return e
}

// mongoChange describes an event. An empty text is null.
type mongoChange struct{ op, id, before, after, updated, removed string }

func textOrNull(text string) connect.Value {
	if text == "" {
		return connect.Value{}
	}
	return connect.StringValue(text)
}

// record returns a tombstone if the change has no operation.
func (e mongoEvents) record(c mongoChange) connect.Record {
	r := connect.Record{Topic: "db.my-shop.2orders", Partition: new(int32(1)), Key: connect.StructValue(e.key, []connect.Value{connect.StringValue(c.id)})}
	if c.op == "" {
		return r
	}
	var update, removed connect.Value
	if c.removed != "" {
		removed = connect.ArrayValue(e.update.Fields()[0].Schema, []connect.Value{connect.StringValue(c.removed)})
	}
	if c.updated != "" || c.removed != "" {
		update = connect.StructValue(e.update, []connect.Value{removed, textOrNull(c.updated)})
	}
	source := connect.StructValue(e.source, []connect.Value{connect.StringValue("2orders"), connect.Int64Value(1709200000000), {}})
	r.Value = connect.StructValue(e.envelope, []connect.Value{textOrNull(c.before), textOrNull(c.after), update, source, connect.StringValue(c.op), connect.Int64Value(1709200000123), {}})
	return r
}

func (e mongoEvents) inserts(documents ...string) (all []connect.Record) {
	for _, doc := range documents {
		all = append(all, e.record(mongoChange{op: "c", id: "1", after: doc}))
	}
	return all
}

// operations returns each kind of record that the connector writes.
func (e mongoEvents) operations() (all []connect.Record) {
	const id = `{"$oid": "65e0a1b2c3d4e5f601234567"}`
	const old = `{"_id": ` + id + `,"n": 1,"gone": true}`
	const doc = `{"_id": ` + id + `,"n": 2,"to": {"city": "Köln","zip code": 5}}`
	for _, c := range []mongoChange{
		{op: "r", after: doc},
		{op: "c", after: `{"__deleted": "mine","a": 1}`},
		{op: "c", after: `{}`},
		{op: "u", after: doc, updated: `{"n": 2}`, removed: "gone"},
		{op: "u", before: old, after: doc},
		{op: "u", updated: `{"n": 2,"to.city": "Bonn","tags.0": {"a": 1}}`},
		{op: "u", before: old, updated: `{"n": 2}`, removed: "gone"},
		{op: "u", removed: "gone"},
		{op: "d"},
		{op: "d", before: old},
		{},
		{op: "c", after: `{"a": `},
	} {
		c.id = id
		all = append(all, e.record(c))
	}
	beat := structOf("io.debezium.connector.common.Heartbeat", "ts_ms", connect.Primitive(connect.Int64, false))
	server := structOf("io.debezium.connector.common.ServerNameKey", "serverName", connect.Primitive(connect.String, false))
	return append(all, connect.Record{Topic: "heartbeat",
		Key:   connect.StructValue(server, []connect.Value{connect.StringValue("db")}),
		Value: connect.StructValue(beat, []connect.Value{connect.Int64Value(1)})})
}

// scalarFamilies returns values in Strict JSON. Those of one family have the same schema.
func scalarFamilies() [][]string {
	return [][]string{
		{`"é\n\ud83d\ude00"`, `""`, `{"$oid": "65e0a1b2c3d4e5f601234567"}`, `{"$code": "f()"}`, `{"$numberDecimal": "-1.50E+10"}`, `{"$numberDecimal": "NaN"}`, `null`},
		{`0`, `-2147483648`, `2147483647`},
		{`{"$numberLong": "1"}`, `{"$numberLong": "-9223372036854775808"}`},
		{`1.0`, `-0.0`, `4.9E-324`, `NaN`, `-Infinity`},
		{`true`, `false`},
		{`{"$date": -62135596800001}`, `{"$date": 1709200000123}`, `{"$timestamp": {"t": 1709200000,"i": 7}}`},
		{`{"$binary": "","$type": "00"}`, `{"$binary": "AQID","$type": "02"}`, `{"$binary": "AAECAwQFBgcICQoLDA0ODw==","$type": "04"}`},
	}
}

func typedDocuments() (all []string) {
	for _, family := range scalarFamilies() {
		for _, value := range family {
			all = append(all, `{"v": `+value+`}`)
		}
		list := strings.Join(family, ",")
		all = append(all, `{"v": [`+list+`],"in": {"v": [[`+list+`]]}}`)
	}
	return append(all,
		`{"v": {"$regex": "^a","$options": "mi"},"u": {"$undefined": true},"p": {"$ref": "c","$id": {"$oid": "65e0a1b2c3d4e5f601234567"}}}`,
		`{"empty": {},"none": [],"in": {"empty": {},"none": []}}`,
		`{"v": [{"a": 1},{"b": "x","a": 2},{"c": {"d": [1]}}]}`,
		`{"v": [{"c": {"x": 1}},{"c": {"y": 2,"x": 3}}]}`,
		`{"v": [{"w": [{"a": 1}]},{"w": [{"b": 1},{"a": 2}],"e": {},"n": []}]}`,
		`{"a-b": 1,"1st": {"é.x": [{"$y": 1}]},"_u": 2}`)
}

// document returns a random document. The elements of its arrays are mostly of one type.
func (g generator) document(depth int) string {
	var fields []string
	for _, name := range []string{"a", "b", "c d", "e"} {
		if !g.oneIn(3) {
			fields = append(fields, strconv.Quote(name)+": "+g.bsonValues(depth+1)())
		}
	}
	g.Shuffle(len(fields), func(i, j int) { fields[i], fields[j] = fields[j], fields[i] })
	return "{" + strings.Join(fields, ",") + "}"
}

// bsonValues returns a source of values of one random type.
func (g generator) bsonValues(depth int) func() string {
	switch n := g.IntN(10); {
	case n == 0 && depth < 4:
		return func() string { return g.document(depth) }
	case n == 1 && depth < 4:
		first := g.bsonValues(depth + 1)
		second := g.bsonValues(depth + 1)
		return func() string {
			return pick(g, `{"x": `+first()+`}`, `{"y": `+second()+`,"x": `+first()+`}`)
		}
	case n < 5 && depth < 4:
		element := g.bsonValues(depth + 1)
		return func() string {
			elements := make([]string, 1+g.IntN(3))
			for i := range elements {
				elements[i] = element()
			}
			return "[" + strings.Join(elements, ",") + "]"
		}
	}
	family := pick(g, scalarFamilies()...)
	return func() string { return pick(g, family...) }
}

func unwrapScenarios(e mongoEvents) (all []scenario) {
	add := func(records []connect.Record, config ...string) {
		all = append(all, scenario{chain: []step{newStep(documentClass, config...)}, records: records})
	}
	for _, mode := range []string{"-", "drop", "tombstone", "rewrite", "rewrite-with-tombstone", "delete-to-tombstone", "other"} {
		const key = "delete.tombstone.handling.mode"
		add(e.operations(), key, mode)
		add(e.operations(), key, mode, key+".rewrite-with-id", "true", "flatten.struct", "true", "add.headers", "op,source.ts_ms:at,collection")
		add(e.operations(), key, mode, "add.fields", "op,ts_ms,source.ts_ms,snapshot,collection:from,id,updateDescription.updatedFields", "field.name.adjustment.mode", "avro")
	}
	add(e.operations(), "flatten.struct", "true", "flatten.struct.delimiter", "::", "add.fields", "op", "add.fields.prefix", "", "add.headers", "op", "add.headers.prefix", "h.")
	add(e.operations(), "route.by.field", "n", "replace.null.with.default", "false", "add.fields", "snapshot")
	add(e.operations(), "delete.tombstone.handling.mode", "rewrite", "field.name.adjustment.mode", "avro_unicode", "add.fields", "op")
	add(e.operations(), "add.fields", "updateDescription.removedFields")
	add(nil, "array.encoding", "other")
	var keys []connect.Record
	for _, id := range append(slices.Concat(scalarFamilies()...), `{"a": 1,"b": {"c": "x"}}`, `{"$date": "2024-02-29T00:00:00Z"}`, `3000000000`, `{"a"`) {
		keys = append(keys, e.record(mongoChange{op: "u", id: id, updated: `{"a": 1}`}))
	}
	add(keys)
	for _, arrays := range []string{"array", "document"} {
		add(e.inserts(typedDocuments()...), "array.encoding", arrays)
		add(e.inserts(typedDocuments()...), "array.encoding", arrays, "flatten.struct", "true")
		add(e.inserts(typedDocuments()...), "array.encoding", arrays, "field.name.adjustment.mode", "avro")
	}
	add(e.inserts(`{"v": [[{"a": {"b": 1}}],[{"a": {"b": 2}}]]}`, `{"v": [1,"a"]}`, `{"v": [{"a": 1},{"a": "x"}]}`, `{"v": [[1],2]}`))
	add(e.inserts(`{"v": [1,"a",null,2.5]}`, `{"v": [{"a": 1},{"a": "x"}]}`, `{"v": [[1],["a",2]]}`), "array.encoding", "document")
	return all
}

func outboxScenarios(e mongoEvents) (all []scenario) {
	var documents []string
	for _, payload := range append(typedDocuments(), `"{\"a\": 1}"`, `" "`, `null`, `{}`, `[1,2]`, `7`, `{"$binary": "AQID","$type": "00"}`) {
		documents = append(documents, fmt.Sprintf(`{"_id": {"$oid": "65e0a1b2c3d4e5f601234567"},"aggregatetype": "Order","aggregateid": %d,"type": "Paid",`+
			`"at": {"$numberLong": "1700000000001"},"n": 3,"meta": {"by": "x"},"payload": %s}`, len(documents), payload))
	}
	every := append(e.inserts(documents...), e.operations()...)
	few := e.inserts(documents[0], documents[len(documents)-5], `{"_id": 1,"aggregatetype": "Order","payload": "no key"}`)
	add := func(records []connect.Record, config ...string) {
		all = append(all, scenario{chain: []step{newStep(mongoOutboxClass, config...)}, records: records})
	}
	add(every)
	add(every, "collection.expand.json.payload", "true", "route.tombstone.on.empty.payload", "true")
	add(e.operations(), "table.op.invalid.behavior", "fatal")
	for _, expand := range []string{"true", "false"} {
		for _, placement := range []string{"type:header:eventType,meta:header,at:header,n:partition", "type:envelope,at:envelope:time,meta:envelope", "absent:header", "type"} {
			config := []string{"collection.expand.json.payload", expand, "collection.fields.additional.placement", placement}
			// Debezium caches the schema of the envelope by route, so each payload gets its own instance.
			for i := range few {
				add(few[i:i+1], config...)
				add(few[i:i+1], append(config, "collection.field.event.timestamp", "at", "collection.field.event.schema.version", "n", "collection.field.additional.missing", "ignore")...)
			}
		}
	}
	add(few, "collection.field.event.id", "n", "collection.field.event.key", "_id", "collection.field.event.payload", "meta",
		"route.by.field", "type", "route.topic.regex", "P(.*)", "route.topic.replacement", "events.$1", "table.expand.json.payload", "true")
	add(few, "collection.field.event.timestamp", "n")
	add(few, "collection.field.event.timestamp", "absent")
	return all
}

// randomScenarios have documents on some of which Debezium fails.
func randomScenarios(e mongoEvents) (all []scenario) {
	g := seeded()
	for _, config := range [][]string{{}, {"array.encoding", "document"}, {"flatten.struct", "true", "field.name.adjustment.mode", "avro"}} {
		s := scenario{chain: []step{newStep(documentClass, config...)}}
		for range 200 {
			s.records = append(s.records, e.inserts(g.document(0))...)
		}
		all = append(all, s)
	}
	return all
}
