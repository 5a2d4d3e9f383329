package sinktest

import (
	"slices"
	"strconv"
	"strings"
)

const (
	id        = "document.id.strategy=~processor.id.strategy."
	model     = "writemodel.strategy=~writemodel.strategy."
	chain     = "post.processor.chain=~processor."
	handler   = "change.data.capture.handler=~cdc."
	overwrite = "document.id.strategy.overwrite.existing=true"
	deletes   = "delete.on.null.values=true"

	nested = `{"_id":1,"name":"n","nameless":true,"secret":"s","address":{"city":"c","zip":1,"geo":{"x":1,"y":null}},` +
		`"items":[{"sku":"a","price":2,"note":null},3,[{"sku":"deep"}]],"other":{"city":"o","k":2},"none":null}`

	everyBSONType = `{"_id":{"$oid":"5f0000000000000000000001"},"double":-0.0,"nan":{"$numberDouble":"NaN"},"text":"ü\u0000😀","doc":{"a.b":{"$x":1}},` +
		`"array":[1,[2],{}],"binary":{"$binary":{"base64":"AP8=","subType":"80"}},"uuid":{"$binary":{"base64":"AAECAwQFBgcICQoLDA0ODw==","subType":"04"}},` +
		`"undefined":{"$undefined":true},"bool":false,"date":{"$date":{"$numberLong":"-1"}},"null":null,"regex":{"$regularExpression":{"pattern":"a+","options":"im"}},` +
		`"pointer":{"$dbPointer":{"$ref":"c","$id":{"$oid":"5f0000000000000000000002"}}},"code":{"$code":"f()"},"symbol":{"$symbol":"s"},` +
		`"scope":{"$code":"g()","$scope":{"x":1}},"int":2147483647,"timestamp":{"$timestamp":{"t":5,"i":6}},"long":2147483648,` +
		`"decimal":{"$numberDecimal":"-1.50E+7"},"min":{"$minKey":1},"max":{"$maxKey":1},"ref":{"$ref":"c","$id":1}}`
)

// Cases returns the inputs for which the sink and the Java connector write the same.
func Cases() []Case {
	return slices.Concat(conversions(), ids(), models(), processors(), routing(), changeEvents(), series())
}

// everyConnectType returns a struct with each type at its limits, and one with nulls and defaults.
func everyConnectType() []string {
	const logical = `"version":1,"name":"org.apache.kafka.connect.data.`
	decimal := func(scale string) string {
		return `"bytes","parameters":{"scale":"` + scale + `"},` + logical + `Decimal"`
	}
	var fields, values []string
	for _, f := range [][3]string{
		{"i8", `"int8"`, "-128"}, {"i16", `"int16"`, "32767"}, {"i32", `"int32","default":7`, "-2147483648"}, {"i64", `"int64"`, "9223372036854775807"},
		{"f32", `"float"`, "0.1"}, {"f64", `"double"`, "-1.0E300"}, {"flag", `"boolean"`, "true"}, {"text", `"string"`, `"ü\n\"😀"`}, {"raw", `"bytes"`, `"AP8="`},
		{"price", decimal("2"), `"z8c="`}, {"zero", decimal("3"), `"AA=="`}, {"round", decimal("-3"), `"BQ=="`}, {"least", decimal("0"), `"gAAAAAAAAAA="`},
		{"wide", decimal("10"), `"/wAAAAAAAAAAAAAAAQ=="`}, {"zeros", decimal("40"), `"HWMp8cNcpL+rufVhAAAAAAA="`},
		{"day", `"int32",` + logical + `Date"`, "-1"}, {"time", `"int32",` + logical + `Time"`, "86399999"}, {"at", `"int64",` + logical + `Timestamp"`, "1700000000123"},
		{"micros", `"int64","name":"io.debezium.time.MicroTimestamp"`, "5"},
		{"list", `"array","items":{"type":"string","optional":true}`, `["a",null]`},
		{"days", `"array","items":{"type":"array","items":{"type":"int32",` + logical + `Date"}}`, `[[1],[]]`},
		{"names", `"map","keys":{"type":"string"},"values":{"type":"int32","optional":true}`, `{"zebra":1,"apple":null,"mango":3}`},
		{"inner", `"struct","name":"Inner","fields":[{"field":"n","type":"int64"}]`, `{"n":5}`},
		{"rows", `"array","items":{"type":"struct","optional":true,"fields":[{"field":"n","type":"int16"}]}`, `[{"n":5},null]`},
	} {
		fields = append(fields, `{"field":"`+f[0]+`","optional":true,"type":`+f[1]+`}`)
		values = append(values, `"`+f[0]+`":`+f[2])
	}
	schema := `{"schema":{"type":"struct","fields":[` + strings.Join(fields, ",") + `]},"payload":{`
	return []string{schema + strings.Join(values, ",") + "}}", schema + "}}", schema + `"wide":"f////////////////////w=="}}`,
		`{"schema":{"type":"map","keys":{"type":"string"},"values":{"type":"int8"}},"payload":{"b":1,"a":2}}`,
		`{"schema":{"type":"map","keys":{"type":"int32"},"values":{"type":"int8"}},"payload":[[1,2]]}`,
		`{"schema":{"type":"int32"},"payload":1}`}
}

func conversions() []Case {
	var wide []string
	for i := range 30 {
		wide = append(wide, `"field`+strconv.Itoa(i*7)+`":`+strconv.Itoa(i))
	}
	return []Case{
		{Name: "schemas", Values: Schema, Records: everyConnectType()},
		{Name: "maps", Values: JSON, Records: []string{nested, `{"n":1,"f":1.5,"text":"x","list":[],"map":{},"$oid":{"$date":1}}`, `{"é":{"$date":1}}`,
			"{" + strings.Join(wide, ",") + "}", `[1]`, `"{\"quoted\":1}"`, `{"a\u0000b":1}`}},
		{Name: "text", Records: []string{everyBSONType, `not JSON | {_id: 2, at: ISODate("2024-02-29T12:00:00Z"), n: NumberLong(1), r: /a/i, 'q': 1, q: 2}`,
			`{"_id":null}`, `{}`, `plain`, `{"_id":[1]}`, `key | `, ``}},
		{Name: "bytes", Values: BSON, Records: []string{everyBSONType, `{"a":1}`}},
	}
}

func ids() []Case {
	keyed := []string{`{"_id":7,"region":"eu","n":{"a":1,"b":2}} | {"v":1}`, `{"region":"us","_id":{"x":1}} | {"_id":9,"v":2}`, `{"_id":null,"region":"x"} | {"v":3}`,
		`{"_id":7,"region":"eu","n":{"a":1,"b":2}} | {"v":4}`, `{"_id":8,"region":"gone"} | {"v":5}`, `{"_id":8,"region":"gone"} | `}
	uuids := []string{`{"_id":"00010203-0405-0607-0809-0A0B0C0D0E0F"} | {"_id":"f00102030405060708090a0b0c0d0e0f"}`, `{"_id":"short"} | {"_id":5}`,
		`{"_id":UUID("10010203-0405-0607-0809-0a0b0c0d0e0f")} | {"_id":UUID("20010203-0405-0607-0809-0a0b0c0d0e0f")}`}
	return []Case{
		{Name: "coordinates", Settings: []string{id + "KafkaMetaDataStrategy"}, Records: keyed},
		{Name: "full_key", Settings: []string{id + "FullKeyStrategy", deletes}, Keys: JSON, Values: JSON, Records: keyed},
		{Name: "id_in_key", Settings: []string{id + "ProvidedInKeyStrategy", deletes, overwrite}, Records: keyed},
		{Name: "id_in_value", Settings: []string{id + "ProvidedInValueStrategy"}, Records: keyed},
		{Name: "partial_key", Records: keyed,
			Settings: []string{id + "PartialKeyStrategy", deletes, overwrite, "key.projection.type=whitelist", "key.projection.list=region, n.b"}},
		{Name: "partial_value", Records: []string{nested}, Settings: []string{id + "PartialValueStrategy", overwrite,
			"document.id.strategy.partial.value.projection.type=BlockList", "document.id.strategy.partial.value.projection.list=items,_id,address.geo"}},
		{Name: "uuid_in_key", Settings: []string{id + "UuidProvidedInKeyStrategy", overwrite}, Records: uuids},
		{Name: "uuid_in_value", Settings: []string{id + "UuidProvidedInValueStrategy", overwrite}, Records: uuids},
	}
}

func models() []Case {
	plain := []string{`{"_id":1,"a":1,"b":{"c":1}}`, `{"_id":1,"b":{"d":2}}`, `{"_id":2}`, `{"x":1}`}
	business := []string{`{"k":{"a":1,"b":2}} | {"k":{"a":1,"b":2},"v":1}`, `{"k":{"a":1,"b":2}} | {"k":{"b":2,"a":1},"w":2}`,
		`{"k":{"a":2,"b":2}} | {"k":{"a":2,"b":2},"v":3}`, `{"k":{"a":3}} | {"_id":5,"k":{"a":3}}`, `{"k":{"a":2,"b":2}} | `}
	byValue := []string{id + "PartialValueStrategy", "value.projection.type=AllowList", "value.projection.list=k.*"}
	byKey := []string{id + "PartialKeyStrategy", "key.projection.type=AllowList", "key.projection.list=k.**", deletes}
	return []Case{
		{Name: "insert", Settings: []string{model + "InsertOneDefaultStrategy"}, Records: plain},
		{Name: "replace", Settings: []string{model + "ReplaceOneDefaultStrategy", "bulk.write.ordered=false"}, Records: plain},
		{Name: "update", Settings: []string{model + "UpdateOneDefaultStrategy"}, Records: plain},
		{Name: "timestamps", Settings: []string{model + "UpdateOneTimestampsStrategy"}, Records: plain},
		{Name: "replace_by_key", Settings: append([]string{model + "ReplaceOneBusinessKeyStrategy"}, byValue...), Records: business},
		{Name: "replace_by_full_key", Settings: []string{model + "ReplaceOneBusinessKeyStrategy", id + "FullKeyStrategy"}, Records: business},
		{Name: "timestamps_by_key", Settings: append([]string{model + "UpdateOneBusinessKeyTimestampStrategy"}, byValue...), Records: business},
		{Name: "delete_by_key", Settings: append([]string{model + "DeleteOneBusinessKeyStrategy"}, byValue...), Records: business},
		{Name: "tombstone_by_key", Records: business,
			Settings: append([]string{model + "ReplaceOneBusinessKeyStrategy", "delete." + model + "DeleteOneTombstoneBusinessKeyStrategy"}, byKey...)},
		{Name: "delete_each", Settings: []string{model + "DeleteOneDefaultStrategy"}, Records: []string{`{"_id":1,"a":2} | {}`, `{"a":2} | {}`, `{}`}},
	}
}

func processors() (cases []Case) {
	for i, list := range []string{"name,address", "address.geo.x,items.sku", "*", "**", "*.city", "address.*,other.**", "name*", "address.*.x,items.*", "address.ci*"} {
		n := strconv.Itoa(i)
		cases = append(cases,
			Case{Name: "allow_" + n, Records: []string{nested}, Settings: []string{chain + "AllowListValueProjector", "value.projection.list=_id," + list}},
			Case{Name: "block_" + n, Records: []string{nested},
				Settings: []string{chain + "BlacklistValueProjector,~processor.DocumentIdAdder", "value.projection.list=" + list}})
	}
	keyed := []string{`{"_id":{"a":1,"b":2},"c":3} | {"v":1}`, `{"_id":{"a":2,"b":2},"c":3} | {"v":1}`, `{"_id":{"a":2,"b":5},"c":3} | `}
	return append(cases,
		Case{Name: "allow_without_id", Records: []string{nested}, Settings: []string{chain + "WhitelistValueProjector", "value.projection.list=name"}},
		Case{Name: "nulls", Records: []string{nested}, Settings: []string{chain + "NullFieldValueRemover,~processor.KafkaMetaAdder"}},
		Case{Name: "full_key_projected", Records: keyed, Settings: []string{id + "FullKeyStrategy", deletes, chain + "BlockListKeyProjector", "key.projection.list=_id.b"}},
		Case{Name: "id_in_key_projected", Records: keyed,
			Settings: []string{id + "ProvidedInKeyStrategy", deletes, chain + "AllowListKeyProjector", "key.projection.list=_id.a"}},
		Case{Name: "mapping", Records: []string{`{"k":1} | ` + nested}, Settings: []string{id + "ProvidedInKeyStrategy", overwrite,
			chain + "field.renaming.RenameByMapping,~processor.DocumentIdAdder", `field.renamer.mapping=[{"oldName":"key.k","newName":"_id"},` +
				`{"oldName":"value.address","newName":"home"},{"oldName":"value.home.city","newName":"town"},{"oldName":"value.items.sku","newName":"no"}]`}},
		Case{Name: "regexp", Records: []string{`{"my.key":1} | {"a.b":{"c.d":1,"e":2},"f":3}`}, Settings: []string{id + "FullKeyStrategy", chain + "field.renaming.RenameByRegExp",
			`field.renamer.regexp=[{"regexp":"^key\..*my.*$","pattern":"my(.)","replace":"our$1"},{"regexp":"^value\..*$","pattern":"\.","replace":"_"}]`}},
	)
}

func routing() []Case {
	mapper := "namespace.mapper=~namespace.mapping.FieldPathNamespaceMapper"
	routed := []string{`{"to":{"c":"one"}} | {"_id":1}`, `{"to.c":"two"} | {"_id":2}`, `{"to":{"c":5}} | {"_id":3}`, `{"_id":4}`, `{"to":{"c":""}} | {"_id":5}`}
	return []Case{
		{Name: "mapper", Settings: []string{mapper, "namespace.mapper.key.collection.field=to.c"}, Records: routed},
		{Name: "strict_mapper", Settings: []string{mapper, "namespace.mapper.key.collection.field=to.c", "namespace.mapper.error.if.invalid=true"}, Records: routed},
		{Name: "mapper_before_projection", Records: []string{`{"_id":1,"c":"one"}`},
			Settings: []string{mapper, "namespace.mapper.value.collection.field=c", chain + "BlockListValueProjector", "value.projection.list=c"}},
		{Name: "overrides", Records: []string{`{"a":1}`},
			Settings: []string{"collection=all", "topic.override.events.collection=own", "topic.override.events." + id + "KafkaMetaDataStrategy", "topic.override.x.collection=x"}},
	}
}

func changeEvents() []Case {
	rows := []string{`{"id":1} | {"op":"c","after":{"id":1,"v":"a"}}`, `{"id":2,"part":"x"} | {"op":"r","before":null,"after":{"id":2,"part":"x","v":"b"}}`,
		`{"id":1} | {"op":"u","before":{"id":1},"after":{"id":1,"v":"c"}}`, `{"id":3} | {"op":"u","after":{"id":3,"v":null}}`, `{"id":3} | {"op":"d","after":null}`, `{"id":3} | `,
		`{"op":"c","after":{"a":1,"b":2}}`, `{"op":"u","before":{"a":1,"b":2},"after":{"a":1,"b":3}}`, `{"op":"c","after":{"a":2}}`, `{"op":"d","before":{"a":2}}`,
		`{"op":"d","before":null}`, `{"op":"d","before":{}}`, `{"id":4} | {"op":"c","after":{}}`, `{"op":"t"}`, `{"databaseName":"d"} | {"ddl":"DROP TABLE t"}`, `{"ts_ms":1}`}
	event := func(id, op, field, text string) string {
		return `{"id":` + strconv.Quote(id) + `} | {"op":"` + op + `","` + field + `":` + strconv.Quote(text) + `}`
	}
	documents := []string{event(`{"$oid":"5f0000000000000000000001"}`, "r", "after", everyBSONType), event(`"a"`, "c", "after", `{"_id":"a","v":1,"w":2}`),
		event(`{"x":1}`, "c", "after", `{"_id":{"x":1}}`), event(`{"x":1}`, "d", "before", ""), `{"id":"{\"x\":1}"} | `, `{"other":1} | {"op":"d"}`, event("1", "c", "after", "{")}
	stream := func(op, rest string) string {
		return `{"operationType":"` + op + `","documentKey":{"_id":1,"shard":"s"}` + rest + `}`
	}
	qlik := func(op, rest string) string { return `{"message":{"headers":{"operation":"` + op + `"},` + rest + `}}` }
	return []Case{
		{Name: "rows", Settings: []string{handler + "debezium.rdbms.RdbmsHandler"}, Records: rows},
		{Name: "postgres", Settings: []string{handler + "debezium.rdbms.postgres.PostgresHandler"}, Keys: JSON, Values: JSON, Records: rows[:6]},
		{Name: "mysql", Settings: []string{handler + "debezium.rdbms.mysql.MysqlHandler", id + "UuidStrategy"}, Records: rows[:2]},
		{Name: "debezium_stream", Settings: []string{handler + "debezium.mongodb.ChangeStreamHandler"},
			Records: append(slices.Clone(documents), event(`"a"`, "u", "after", `{"_id":"a","v":2}`), event(`"b"`, "u", "after", `{"_id":"b"}`), `{"id":"1"} | {"op":"u"}`)},
		{Name: "debezium_oplog", Settings: []string{handler + "debezium.mongodb.MongoDbHandler"},
			Records: append(slices.Clone(documents), event(`"a"`, "u", "patch", `{"$v":1,"$set":{"v":5},"$unset":{"w":true}}`), event(`"b"`, "u", "patch", `{"_id":"b"}`))},
		{Name: "stream", Settings: []string{handler + "mongodb.ChangeStreamHandler"}, Records: []string{
			stream("update", `,"fullDocument":{"_id":1,"shard":"s"}`), stream("insert", `,"fullDocument":{"_id":1,"shard":"s"}`), stream("delete", ""),
			stream("REPLACE", `,"fullDocument":{"_id":1,"shard":"s","a":{"b":1},"c":2,"list":[1]}`),
			stream("update", `,"updateDescription":{"updatedFields":{"a.b":2,"list.1":5},"removedFields":["c"],"truncatedArrays":[],"disambiguatedPaths":{}}`),
			stream("update", `,"updateDescription":{"updatedFields":{},"removedFields":[],"new":1}`), stream("insert", ""), `{"operationType":"delete"}`,
			`{"operationType":"drop"}`, `{"a":1}`, `{"_id":1} | `}},
		{Name: "qlik", Settings: []string{handler + "qlik.rdbms.RdbmsHandler"}, Records: []string{
			`{"id":1} | ` + qlik("INSERT", `"data":{"id":1,"v":1,"w":1},"beforeData":null`), `{"id":2} | {"headers_operation":"REFRESH","id":2}`,
			`{"id":1} | ` + qlik("UPDATE", `"data":{"id":1,"v":2,"w":1},"beforeData":{"id":1,"v":1,"w":1}`), `{"id":1} | ` + qlik("UPDATE", `"data":{"v":2},"beforeData":{"v":2}`),
			qlik("READ", `"data":{"a":1}`), qlik("UPDATE", `"data":{"a":2},"beforeData":{"a":1}`), qlik("INSERT", `"data":{"a":3}`),
			qlik("DELETE", `"data":{"a":3},"beforeData":null`), qlik("DELETE", `"data":null,"beforeData":{"a":9}`), `{"id":2} | ` + qlik("DELETE", `"data":{}`),
			`{"id":2} | `, qlik("OTHER", `"data":{}`)}},
	}
}

func series() []Case {
	times := func(values ...string) (records []string) {
		for i, v := range values {
			records = append(records, `{"_id":`+strconv.Itoa(i)+`,"at":`+v+`,"sensor":"s"}`)
		}
		return records
	}
	converted := []string{"timeseries.timefield=at", "timeseries.timefield.auto.convert=true"}
	format := "timeseries.timefield.auto.convert.date.format="
	return []Case{
		{Name: "series", Records: times(`{"$date":1700000000000}`, "5"),
			Settings: []string{"timeseries.timefield=at", "timeseries.metafield=sensor", "timeseries.granularity=Minutes", "timeseries.expire.after.seconds=1000000000"}},
		{Name: "series_converted", Settings: converted, Records: times("5", "1700000000123", "7.9", `{"$numberDecimal":"12.5"}`, `"2024-02-29"`, `"2024-02-29T12:34:56"`,
			`"2024-02-29 12:34:56.789"`, `"2024-02-29T12:34:56.789123Z"`, `"2024-02-29T12:34:56+0130"`, `"2024-02-29T12:34:56 -05"`,
			`"2024-02-29T12:34:56+01:00[Europe/Paris]"`, `"2024-13-01"`, `"yesterday"`, "true")},
		{Name: "series_with_names", Settings: append([]string{format + "EEE, d MMMM yy h:mm:ss a VV", "timeseries.timefield.auto.convert.locale.language.tag=en-US"}, converted...),
			Records: times(`"Thu, 29 February 24 1:02:03 PM America/New_York"`, `"Mon, 1 July 24 12:02:03 AM UTC"`)},
		{Name: "series_adjacent", Settings: append([]string{format + "yyyyMMdd'o''c'HHmm[XXX]"}, converted...), Records: times(`"20240229o'c1234"`, `"20240229o'c1234-01:30"`)},
	}
}
