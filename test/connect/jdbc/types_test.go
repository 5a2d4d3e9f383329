package jdbc

import (
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/connectortest"
)

// A columnCase has a column's type, its Connect type, and literals that are separated by " ; ".
type columnCase struct{ sql, connect, values string }

var postgresCases = []columnCase{
	{"boolean", "BOOLEAN", "true ; false"},
	{"bit(1)", "BOOLEAN", "B'1' ; B'0'"},
	{"smallint", "INT16", "-32768 ; 32767"},
	{"int", "INT32", "-2147483648 ; 2147483647"},
	{"bigint", "INT64", "-9223372036854775808 ; 9223372036854775807"},
	{"real", "FLOAT32", "1.2345678 ; 'NaN' ; '-Infinity'"},
	{"double precision", "FLOAT64", "0.1 ; 1.7976931348623157e308 ; 'Infinity'"},
	{"numeric(38,10)", "Decimal 10", "-0.0000000001 ; 1234567890123456789012345678.0123456789 ; 0"},
	{"numeric(5,-2)", "Decimal -2", "1200 ; -100 ; 0"},
	{"numeric", "Decimal 127", "1.5 ; -100 ; 0"},
	{"char(3)", "STRING", "'a'"},
	{"varchar(20)", "STRING", `'' ; 'it''s \ "é" 😀'`},
	{"text", "STRING", "repeat('long ', 30000)"},
	{"bytea", "BYTES", `'' ; '\x00ff5c'`},
	{"date", "Date", "'2024-02-29' ; '0001-01-01' ; '0044-03-15 BC'"},
	{"time(3)", "Time", "'00:00:00' ; '23:59:59.999' ; '24:00:00'"},
	{"timetz", "Time", "'10:00:00+00'"},
	{"timestamp(3)", "Timestamp", "'1969-12-31 23:59:59.999' ; '9999-12-31 23:59:59' ; '0001-01-01 00:00:00'"},
	{"timestamptz(3)", "Timestamp", "'2024-03-31 02:30:00.5+05:30'"},
	{"uuid", "STRING", "'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'"},
	{"json", "STRING", `'{"a":  1}'`},
	{"jsonb", "STRING", `'[1, "x"]' ; 'null'`},
	{"xml", "STRING", "'<a/>'"},
	{"mood", "STRING", "'good'"},
	{"positive", "INT32", "1"},
	{"int[]", "STRING", "'{1,NULL}'"},
	{"interval", "STRING", "'1 year -2 days 03:00'"},
	{"inet", "STRING", "'10.0.0.1/8'"},
	{"varbit", "STRING", "B'0101'"},
}

var mysqlCases = []columnCase{
	{"boolean", "INT8", "true ; false"},
	{"bit(8)", "INT8", "255 ; 1"},
	{"bit(20)", "BYTES", "70000"},
	{"tinyint", "INT8", "-128 ; 127"},
	{"tinyint unsigned", "INT16", "255"},
	{"smallint", "INT16", "-32768"},
	{"smallint unsigned", "INT32", "65535"},
	{"mediumint", "INT32", "-8388608"},
	{"int", "INT32", "-2147483648"},
	{"int unsigned", "INT64", "4294967295"},
	{"bigint", "INT64", "-9223372036854775808 ; 9223372036854775807"},
	{"bigint unsigned", "INT64", "9223372036854775807"},
	{"float", "FLOAT32", "1.2345678 ; -3e38"},
	{"double", "FLOAT64", "0.1 ; 1.7976931348623157e308"},
	{"decimal(65,30)", "Decimal 30", "-0.000000000000000000000000000001 ; 12345678901234567890123456789012345.123456789012345678901234567891"},
	{"decimal(5)", "Decimal 0", "-99999"},
	{"char(3)", "STRING", "'a'"},
	{"varchar(20)", "STRING", `'' ; 'it''s \ "é" 😀'`},
	{"varchar(5) character set latin1", "STRING", "'é'"},
	{"varchar(5) collate utf8mb4_bin", "STRING", "'B'"},
	{"longtext", "STRING", "repeat('long ', 30000)"},
	{"binary(3)", "BYTES", "'a'"},
	{"blob", "BYTES", "'' ; X'01ff5c'"},
	{"enum('a','b')", "STRING", "'b'"},
	{"set('a','b')", "STRING", "'a,b' ; ''"},
	{"json", "STRING", `'{"a": "é"}' ; 'null'`},
	{"year", "Date", "2024"},
	{"date", "Date", "'2024-02-29' ; '1000-01-01'"},
	{"time(3)", "Time", "'00:00:00' ; '23:59:59.999'"},
	{"datetime(3)", "Timestamp", "'1969-12-31 23:59:59.999' ; '9999-12-31 23:59:59' ; '2000-01-01'"},
	{"timestamp(3) null", "Timestamp", "'2024-03-31 02:30:00.5'"},
	{"point", "BYTES", "point(1, 2)"},
}

func describe(s *connect.Schema) string {
	switch s.Logical() {
	case connect.NoLogical:
		return s.Type().String()
	case connect.Decimal:
		return fmt.Sprint("Decimal ", s.Scale())
	}
	return s.Name()[strings.LastIndex(s.Name(), ".")+1:]
}

// createTable makes a table with a row for each value. The last row is all nulls.
func (d db) createTable(name string, cases []columnCase) (rows int) {
	definitions := []string{"id int primary key"}
	tuples := make([]string, 4)
	for i, c := range cases {
		definitions = append(definitions, fmt.Sprintf("c%d %s", i, c.sql))
		values := append(strings.Split(c.values, " ; "), "NULL", "NULL", "NULL")
		for row := range tuples {
			tuples[row] += ", " + values[row]
		}
	}
	statements := fmt.Sprintf("CREATE TABLE %s (%s);", name, strings.Join(definitions, ", "))
	for row, tuple := range tuples {
		statements += fmt.Sprintf("INSERT INTO %s VALUES (%d%s);", name, row, tuple)
	}
	d.sql(statements)
	return len(tuples)
}

func TestEveryTypeSurvivesSourceAndSink(t *testing.T) {
	onEach(t, func(d db) {
		cases := mysqlCases
		if d.postgres() {
			cases = postgresCases
			d.sql("CREATE TYPE mood AS ENUM ('good'); CREATE DOMAIN positive AS int CHECK (VALUE > 0)")
		}
		records := d.read(d.createTable("a", cases))
		schema := records[0].Value.Schema()
		if schema.Name() != "a" || records[0].Topic != "a" || schema.Fields()[0].Schema.Optional() || !records[0].Key.IsNull() {
			d.Errorf("schema %q in topic %q, with an optional id or a key", schema.Name(), records[0].Topic)
		}
		for i, c := range cases {
			if f := schema.Fields()[i+1].Schema; describe(f) != c.connect || !f.Optional() {
				d.Errorf("%s is %s, want an optional %s", c.sql, describe(f), c.connect)
			}
		}
		d.sql(d.either("CREATE TABLE copy (LIKE a INCLUDING ALL)", "CREATE TABLE copy LIKE a"))
		for _, mode := range []string{"insert", "upsert", "update"} {
			d.openSink("table.name.format=copy", "pk.mode=record_value", "pk.fields=id", "insert.mode="+mode).put(records...)
			if got, want := d.sql("SELECT * FROM copy ORDER BY id"), d.sql("SELECT * FROM a ORDER BY id"); got != want {
				shorten := strings.NewReplacer("long ", "")
				d.Fatalf("%s:\n got %q\nwant %q", mode, shorten.Replace(got), shorten.Replace(want))
			}
		}
		// A table that the sink creates gives the same numbers, texts and times back.
		d.openSink("table.name.format=made", "auto.create=true").put(records...)
		for row, again := range d.read(len(records), "table.whitelist=made") {
			for i, got := range again.Value.Elements() {
				if want := records[row].Value.Elements()[i]; show(got) != show(want) {
					d.Errorf("%s became %.50s, want %.50s", cases[i-1].sql, show(got), show(want))
				}
			}
		}
	}, "postgresql", "mariadb", "mysql")
}

func show(v connect.Value) string {
	switch t := v.Type(); {
	case v.IsNull():
		return "null"
	case v.Logical() == connect.Decimal:
		n, scale := v.Decimal()
		digits := strings.TrimRight(n.String(), "0")
		if digits == "" {
			return "0"
		}
		return fmt.Sprint(digits, "e", len(n.String())-len(digits)-scale)
	case t <= connect.Int64:
		return fmt.Sprint(v.Int())
	case t <= connect.Float64:
		return fmt.Sprint(v.Float())
	case t == connect.Boolean:
		return fmt.Sprint(v.Bool())
	case t == connect.Bytes:
		return hex.EncodeToString(v.Bytes())
	}
	return v.Text()
}

func showFields(v connect.Value) string {
	var all []string
	for _, f := range v.Elements() {
		all = append(all, describe(f.Schema())+" "+show(f))
	}
	return strings.Join(all, ", ")
}

func TestNumericMapping(t *testing.T) {
	onEach(t, func(d db) {
		d.sql("CREATE TABLE a (a numeric(2), b numeric(9), c numeric(18,2), d numeric(20,2), e numeric); INSERT INTO a VALUES (1, 2, 3.5, 4.5, 5.5)")
		for mapping, want := range map[string]string{
			"none":                  "Decimal 0 1e0, Decimal 0 2e0, Decimal 2 35e-1, Decimal 2 45e-1, Decimal 127 55e-1",
			"precision_only":        "INT8 1, INT32 2, Decimal 2 35e-1, Decimal 2 45e-1, Decimal 127 55e-1",
			"best_fit":              "INT8 1, INT32 2, FLOAT64 3.5, Decimal 2 45e-1, Decimal 127 55e-1",
			"best_fit_eager_double": "INT8 1, INT32 2, FLOAT64 3.5, FLOAT64 4.5, FLOAT64 5.5",
		} {
			if got := showFields(d.read(1, "numeric.mapping="+mapping)[0].Value); got != want {
				d.Errorf("%s: got %s", mapping, got)
			}
		}
	}, "postgresql")
}

func TestTimeZoneAndGranularity(t *testing.T) {
	onEach(t, func(d db) {
		d.sql("CREATE TABLE t (at datetime(6)); INSERT INTO t VALUES ('1970-01-01 09:00:01.000002')")
		for granularity, want := range map[string]string{
			"connect_logical": "Timestamp 1000", "micros_long": "INT64 1000002", "nanos_long": "INT64 1000002000", "nanos_string": "STRING 1000002000",
			"micros_iso_datetime_string": "STRING 1970-01-01T09:00:01.000002", "nanos_iso_datetime_string": "STRING 1970-01-01T09:00:01.000002000",
		} {
			if got := showFields(d.read(1, "db.timezone=Asia/Tokyo", "timestamp.granularity="+granularity)[0].Value); got != want {
				d.Errorf("%s: got %s", granularity, got)
			}
		}
		records := d.read(1, "db.timezone=Asia/Tokyo", "timestamp.granularity=micros_long")
		d.openSink("db.timezone=GMT+1", "timestamp.fields.list=at").put(records...)
		d.expect("SELECT min(at) FROM t", "1970-01-01 01:00:01.000002")
	})
}

func TestRowThatConnectCannotHoldIsRejected(t *testing.T) {
	onEach(t, func(d db) {
		d.sql(d.either("CREATE TABLE a (id int NOT NULL, n numeric(5), day date); INSERT INTO a VALUES (1, 'NaN', NULL), (2, 1, 'infinity'), (3, 1, NULL)",
			"CREATE TABLE a (id int NOT NULL, n bigint unsigned, day date); INSERT INTO a VALUES (1, 18446744073709551615, NULL), (2, 1, '0000-00-00'), (3, 1, NULL)"))
		settings := []string{"mode=incrementing", "incrementing.column.name=id"}
		worker := new(connectortest.Source)
		err := worker.PollUntil(d.Context(), d.openSource(worker, settings...), func() bool { return len(worker.Marks) > 0 })
		d.expectError(err, true, "column n", "incrementing value 1")
		worker.Tolerate = true
		d.pollFor(worker, d.openSource(worker, settings...), 3)
		if ids(worker.Records) != "3" {
			d.Errorf("got %s", ids(worker.Records))
		}
		if !d.postgres() {
			worker = &connectortest.Source{Tolerate: true}
			d.pollFor(worker, d.openSource(worker, append(settings, "connection.zeroDateTimeBehavior=CONVERT_TO_NULL")...), 3)
			if ids(worker.Records) != "2 3" {
				d.Errorf("got %s", ids(worker.Records))
			}
		}
	})
}

func named(t connect.Type, name string, fields ...connect.Field) *connect.Schema {
	return connect.MustSchema(connect.SchemaSpec{Type: t, Name: "io.debezium." + name, Optional: true, Fields: fields})
}

func arrayOf(element *connect.Schema, elements ...connect.Value) connect.Value {
	return connect.ArrayValue(connect.MustSchema(connect.SchemaSpec{Type: connect.Array, Values: element, Optional: true}), elements)
}

func TestDebeziumTypesCreateAndFillColumns(t *testing.T) {
	long := connect.Int64Value
	text := connect.StringValue
	bits := connect.MustSchema(connect.SchemaSpec{Type: connect.Bytes, Name: "io.debezium.data.Bits", Parameters: []connect.Parameter{{Key: "length", Value: "10"}}})
	decimal := shape{named(connect.Struct, "data.VariableScaleDecimal", field("scale", connect.Int32, false), field("value", connect.Bytes, false))}
	point := shape{named(connect.Struct, "data.geometry.Point", field("x", connect.Float64, false), field("y", connect.Float64, false))}
	cases := []struct {
		value                       connect.Value
		postgres, mysql, expression string // the expression is for MySQL
	}{
		{connect.Int32Value(-1).As(named(connect.Int32, "time.Date")), "1969-12-31", "1969-12-31", ""},
		{connect.Int32Value(1001).As(named(connect.Int32, "time.Time")), "00:00:01.001", "00:00:01.001", ""},
		{long(1000001).As(named(connect.Int64, "time.MicroTime")), "00:00:01.000001", "00:00:01.000001", ""},
		{long(-90000e6).As(named(connect.Int64, "time.MicroDuration")), "-25:00:00", "-25:00:00.000000", ""},
		{long(-1).As(named(connect.Int64, "time.Timestamp")), "1969-12-31 23:59:59.999", "1969-12-31 23:59:59.999", ""},
		{long(1).As(named(connect.Int64, "time.MicroTimestamp")), "1970-01-01 00:00:00.000001", "1970-01-01 00:00:00.000001", ""},
		{long(1000).As(named(connect.Int64, "time.NanoTimestamp")), "1970-01-01 00:00:00.000001", "1970-01-01 00:00:00.000001", ""},
		{long(9223372036825200000).As(named(connect.Int64, "time.MicroTimestamp")), "infinity", "", ""},
		{text("2024-01-01T00:00:00.5Z").As(named(connect.String, "time.ZonedTimestamp")), "2024-01-01 00:00:00.5+00", "2024-01-01 09:00:00.500000", ""},
		{text("2024-01-01T00:00:00Z").As(named(connect.String, "time.IsoTimestamp")), "2024-01-01 00:00:00", "2024-01-01 00:00:00.000000", ""},
		{text("10:00:00Z").As(named(connect.String, "time.ZonedTime")), "10:00:00+00", "", ""},
		{text("P1Y2M3DT4H5M6.5S").As(named(connect.String, "time.Interval")), "1 year 2 mons 3 days 04:05:06.5", "", ""},
		{text(`{"a": 1}`).As(named(connect.String, "data.Json")), `{"a": 1}`, `{"a": 1}`, ""},
		{connect.BytesValue([]byte{2, 1}).As(bits), "0100000010", "258", "%s + 0"},
		{decimal.of(3, connect.BytesValue([]byte{0xff})), "-0.001", "-0.001000000000000000000000000000", ""},
		{point.of(connect.Float64Value(1.5), connect.Float64Value(2)), "(1.5,2)", "POINT(1.5 2)", "ST_AsText(%s)"},
		{arrayOf(connect.Primitive(connect.String, true), text(`a"\,`), connect.Value{}, text("NULL")), `{"a\"\\,",NULL,"NULL"}`, "", ""},
		{arrayOf(named(connect.Int32, "time.Date"), connect.Int32Value(1)), "{1970-01-02}", "", ""},
		{arrayOf(connect.Primitive(connect.Bytes, true), connect.BytesValue([]byte{1})), `{"\\x01"}`, "", ""},
	}
	onEach(t, func(d db) {
		var fields []connect.Field
		var values []connect.Value
		var columns, want []string
		for i, c := range cases {
			if name := fmt.Sprint("c", i); d.either(c.postgres, c.mysql) != "" {
				fields = append(fields, connect.Field{Name: name, Schema: c.value.Schema()})
				values = append(values, c.value)
				if !d.postgres() && c.expression != "" {
					name = fmt.Sprintf(c.expression, name)
				}
				columns = append(columns, name)
				want = append(want, d.either(c.postgres, c.mysql))
			}
		}
		d.openSink("auto.create=true", "db.timezone=Asia/Tokyo").put(connect.Record{Value: connect.StructValue(newShape(fields...).Schema, values)})
		d.expect("SELECT "+strings.Join(columns, ", ")+" FROM t", strings.Join(want, "|"))
	})
}

// The Java driver reports money as a DOUBLE, which Confluent's source reads as a float64. It fails from $1,000.00 on.
func TestMoneyCanBePolledAsADouble(t *testing.T) {
	onEach(t, func(d db) {
		d.sql("CREATE TABLE t (id serial PRIMARY KEY, price money NOT NULL); INSERT INTO t (price) VALUES (12.25), (-0.05), (1234567.5), (92233720368547758.07)")
		for _, settings := range [][]string{{"mode=bulk"}, {"mode=bulk", "query=SELECT * FROM t"}, {"mode=incrementing", "incrementing.column.name=id"}} {
			worker := new(connectortest.Source)
			d.pollFor(worker, d.openSource(worker, append(settings, "topic.prefix=p", "poll.interval.ms=3600000", "money.mapping=double")...), 4)
			var got []string
			for _, r := range worker.Records {
				price, _ := r.Value.Get("price")
				got = append(got, show(price))
			}
			schema := worker.Records[0].Value.Schema().Fields()[1].Schema
			hasQuery := strings.HasPrefix(settings[len(settings)-1], "query=")
			if schema.Type() != connect.Float64 || schema.Optional() != hasQuery {
				d.Errorf("%q: the type is %v, optional: %v", settings, schema.Type(), schema.Optional())
			}
			if strings.Join(got, " ") != "12.25 -0.05 1.2345675e+06 9.223372036854776e+16" || len(worker.Altered) != 1 {
				d.Errorf("%q: got %q, altered %q", settings, got, worker.Altered)
			}
		}
	}, "postgresql")
}

// A double cannot hold every amount exactly.
func TestMoneyIsPolledAsOptionalTextByDefault(t *testing.T) {
	onEach(t, func(d db) {
		d.sql("CREATE TABLE t (price money NOT NULL); INSERT INTO t VALUES (12.25)")
		worker := new(connectortest.Source)
		d.pollFor(worker, d.openSource(worker, "mode=bulk", "topic.prefix=p", "poll.interval.ms=3600000"), 1)
		price, _ := worker.Records[0].Value.Get("price")
		schema := worker.Records[0].Value.Schema().Fields()[0].Schema
		if schema.Type() != connect.String || !schema.Optional() || price.Text() != "$12.25" {
			d.Errorf("got %s of the type %v, optional: %v", show(price), schema.Type(), schema.Optional())
		}
	}, "postgresql")
}
