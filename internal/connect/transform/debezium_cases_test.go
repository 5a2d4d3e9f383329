package transform

import (
	"slices"

	"barnabas/connect"
)

const (
	unwrapClass = "io.debezium.transforms.ExtractNewRecordState"
	outboxClass = "io.debezium.transforms.outbox.EventRouter"
	// firstUnwrapClass is not in Debezium 3.7.
	firstUnwrapClass = "io.debezium.transforms.UnwrapFromEnvelope"
)

// structOf takes names and schemas in turn. A struct with a name is optional.
func structOf(name string, fields ...any) *connect.Schema {
	spec := connect.SchemaSpec{Type: connect.Struct, Name: name, Optional: name != ""}
	for ; len(fields) > 0; fields = fields[2:] {
		spec.Fields = append(spec.Fields, connect.Field{Name: fields[0].(string), Schema: fields[1].(*connect.Schema)})
	}
	return connect.MustSchema(spec)
}

// changeEvents returns an event of each operation for a row, a tombstone and a heartbeat.
func changeEvents(g generator, row connect.Value) (all []connect.Record) {
	text := connect.Primitive(connect.String, false)
	long := connect.Primitive(connect.Int64, true)
	snapshot := connect.MustSchema(connect.SchemaSpec{Type: connect.String, Optional: true, Name: "io.debezium.data.Enum", Default: connect.StringValue("false")})
	source := structOf("", "connector", text, "ts_ms", long, "table", text, "snapshot", snapshot)
	transaction := structOf("event.block", "id", text, "total_order", long)
	key := structOf("db.shop_1.items.Key", "a", long, "id", text)
	envelope := structOf("db.shop_1.items.Envelope", "before", row.Schema(), "after", row.Schema(), "source", source, "transaction", transaction, "op", text, "ts_ms", long)
	dropped := connect.ArrayValue(connect.MustSchema(connect.SchemaSpec{Type: connect.Array, Values: text}), []connect.Value{connect.StringValue("a"), connect.StringValue("b"), connect.StringValue("__op")})
	for _, op := range []string{"c", "u", "d", "t", "tombstone", "heartbeat"} {
		r := connect.Record{Topic: "db.shop_1.items", Partition: new(int32(1)), Key: g.value(key), Headers: []connect.Header{{Key: "unchanged", Value: dropped}}}
		fields := []connect.Value{{}, {}, g.present(source), g.value(transaction), connect.StringValue(op), connect.Int64Value(1709200000123)}
		if op == "u" || op == "d" {
			fields[0] = row
		}
		if op == "c" || op == "u" {
			fields[1] = row
		}
		r.Value = connect.StructValue(envelope, fields)
		switch op {
		case "tombstone":
			r.Value = connect.Value{}
		case "heartbeat":
			r.Value = g.present(structOf("io.debezium.connector.common.Heartbeat", "ts_ms", long))
		}
		all = append(all, r)
	}
	return all
}

func outboxRow(g generator, payload connect.Value) connect.Value {
	text := connect.Primitive(connect.String, true)
	number := connect.Primitive(connect.Int32, true)
	at := connect.MustSchema(connect.SchemaSpec{Type: connect.Int64, Optional: true, Name: "io.debezium.time." + pick(g, "Timestamp", "MicroTimestamp", "NanoTimestamp", "Other")})
	s := structOf("db.shop.outbox.Value", "id", text, "aggregatetype", text, "aggregateid", text, "type", text, "payload", text, "at", at, "n", number)
	return connect.StructValue(s, []connect.Value{g.present(text), connect.StringValue(pick(g, "Order", "Customer")), g.value(text), g.value(text), payload,
		pick(g, connect.Value{}, connect.Int64Value(1709200000123456)), pick(g, connect.Value{}, connect.Int32Value(2))})
}

func debeziumScenarios(g generator) (all []scenario) {
	for i := range 100 {
		spec := g.structSpec(1)
		spec.Name = "db.shop_1.items.Value"
		spec.Optional = true
		spec.Fields = append(spec.Fields, connect.Field{Name: "to", Schema: connect.Primitive(connect.String, true)})
		references := func() string {
			return pick(g, "-", "op", "op,table,source.ts_ms,ts_ms", "snapshot:snap, transaction.id,total_order", "lsn,source.op:o")
		}
		mode := pick(g, "-", "drop", "tombstone", "rewrite", "rewrite-with-tombstone", "delete-to-tombstone")
		s := newStep(unwrapClass, "delete.tombstone.handling.mode", mode, "route.by.field", pick(g, "-", "-", "-", "to", "to", "none"),
			"add.fields", references(), "add.headers", references(), "add.fields.prefix", pick(g, "-", "", "f_"), "add.headers.prefix", pick(g, "-", "h_"), "replace.null.with.default", pick(g, "-", "false"))
		if g.oneIn(3) && mode != "delete-to-tombstone" {
			s.Config["drop.fields.header.name"] = "unchanged"
			s.Config["drop.fields.from.key"] = pick(g, "true", "false")
			s.Config["drop.fields.keep.schema.compatible"] = pick(g, "true", "false")
		}
		router := newStep(pick(g, "io.debezium.transforms.ByLogicalTableRouter", "io.debezium.transforms.ToLogicalTopicRouter"), "topic.regex", pick(g, `(.*)_\d\.(.*)`, `(db).shop_1.(.*)`, "(o)(ther)"),
			"topic.replacement", pick(g, "$1.$2", "1-$1_all.$2"), "key.enforce.uniqueness", pick(g, "-", "false"), "key.field.name", pick(g, "-", "shard"),
			"key.field.regex", pick(g, "-", `.*_(\d).*`, "(x)"), "key.field.replacement", "s$1", "schema.name.adjustment.mode", pick(g, "-", "avro", "avro_unicode"))
		chain := [][]step{{s}, {s}, {s}, {router}, {router, s}}[i%5]
		all = append(all, scenario{chain: chain, records: changeEvents(g, g.present(connect.MustSchema(spec)))})
	}
	for range 80 {
		s := newStep(outboxClass, "table.field.event.key", pick(g, "-", "-", "n", "type"), "table.field.event.timestamp", pick(g, "-", "at"), "table.op.invalid.behavior", pick(g, "-", "error", "fatal"),
			"table.fields.additional.placement", pick(g, "-", "type:header:eventType", "type:envelope,at:envelope:when", "n:partition,type:envelope:t", "none:header", "none:envelope,type:header"),
			"table.field.additional.missing", pick(g, "-", "ignore"), "table.field.event.schema.version", pick(g, "-", "n"), "route.tombstone.on.empty.payload", pick(g, "-", "true"),
			"route.topic.regex", pick(g, "-", "(?<routedByValue>Ord).*"), "route.topic.replacement", pick(g, "-", "${routedByValue}.events"), "table.expand.json.payload", pick(g, "-", "true"))
		payload := pick(g, connect.Value{}, connect.StringValue(" "), connect.StringValue("text"), connect.StringValue(`{"id":1}`), connect.StringValue(`{"id":1}`))
		all = append(all, scenario{chain: []step{s}, records: changeEvents(g, outboxRow(g, payload))})
	}
	var documents []connect.Record
	for _, text := range []string{
		`{}`, `{"z":1,"y":3000000000,"x":1.5,"w":"é","v":true}`, `{"z":2,"y":2,"x":2.0,"w":"","v":false}`, `{"a":null,"b":[],"c":{"d":{"e":null}}}`, `{"a":[1,null,2],"b":["x"],"c":[[1],[2,3]]}`,
		`{"items":[{"sku":"a","n":1},{"sku":"b","n":2},null]}`, `{"a":[1,"x"]}`, `{"a":[null]}`, `{"a":1,"a":"x"}`, `{"a":`, ` {"a":1}`, `5`,
	} {
		documents = append(documents, changeEvents(g, outboxRow(g, connect.StringValue(text)))[0])
	}
	for _, behavior := range [][2]string{{"-", "-"}, {"optional_bytes", "optional_string"}} {
		all = append(all, scenario{chain: []step{newStep(outboxClass, "table.expand.json.payload", "true", "table.json.payload.null.behavior", behavior[0], "table.json.payload.empty.array.behavior", behavior[1])}, records: slices.Clone(documents)})
	}
	for _, s := range []step{newStep(unwrapClass, "delete.tombstone.handling.mode", "none"), newStep(unwrapClass, "add.fields", "a:b:c"), newStep(outboxClass, "table.fields.additional.placement", "type"), newStep(outboxClass, "route.topic.regex", "(")} {
		all = append(all, scenario{chain: []step{s}})
	}
	return all
}
