package jdbc

import (
	"testing"

	"barnabas/connect"
)

func TestPlaceholderOfAnyTypeLeavesTheColumn(t *testing.T) {
	const placeholder = "__debezium_unavailable_value"
	var codes []connect.Value
	for _, b := range []byte(placeholder) {
		codes = append(codes, connect.Int64Value(int64(b)))
	}
	times := arrayOf(named(connect.String, "time.ZonedTimestamp"), connect.StringValue(placeholder))
	documents := arrayOf(named(connect.String, "data.Json"), connect.StringValue(placeholder))
	numbers := arrayOf(connect.Primitive(connect.Int64, true), codes...)
	row := newShape(field("id", connect.Int32, false), field("n", connect.Int32, false), connect.Field{Name: "a", Schema: times.Schema()},
		connect.Field{Name: "b", Schema: documents.Schema()}, connect.Field{Name: "c", Schema: numbers.Schema()}, field("h", connect.String, true))
	record := func(id int) connect.Record {
		return connect.Record{Key: keyShape.of(id), Value: row.of(id, 1, times, documents, numbers, `{"`+placeholder+`":"`+placeholder+`"}`)}
	}
	onEach(t, func(d db) {
		d.sql("CREATE TABLE t (id int PRIMARY KEY, n int, a timestamptz[] NOT NULL, b jsonb[] NOT NULL, c float8[], h jsonb);" +
			"INSERT INTO t VALUES (1, 0, '{infinity}', '{1}', '{0.5}', '{}')")
		d.openSink(mirror()...).put(record(1), record(2))
		d.expect("SELECT * FROM t ORDER BY id", "1|1|{infinity}|{1}|{0.5}|{};2|1|{}|{}|NULL|NULL")
	}, "postgresql")
}
