package jdbc

import (
	"fmt"
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/connect/connectors/jdbc"
)

// roundedKey has two keys that a column changes to the same value, and one that it stores as the next value.
type roundedKey struct {
	column             string
	first, same, other connect.Value
}

func (d db) roundedKeys() []roundedKey {
	keysOf := func(column string, schema *connect.Schema, first, same, other connect.Value) roundedKey {
		return roundedKey{column: column, first: first.As(schema), same: same.As(schema), other: other.As(schema)}
	}
	texts := func(column, prefix, first, same, other string) roundedKey {
		return keysOf(column, connect.Primitive(connect.String, false), connect.StringValue(prefix+first), connect.StringValue(prefix+same), connect.StringValue(prefix+other))
	}
	doubles := func(column string, first, same, other float64) roundedKey {
		return keysOf(column, connect.Primitive(connect.Float64, false), connect.Float64Value(first), connect.Float64Value(same), connect.Float64Value(other))
	}
	micros := func(column, name string, first, same, other int64) roundedKey {
		return keysOf(column, named(connect.Int64, name), connect.Int64Value(first), connect.Int64Value(same), connect.Int64Value(other))
	}
	const second = 1709210096_000000
	keys := []roundedKey{
		micros("datetime(3)", "time.MicroTimestamp", second+123556, second+123999, second+125000),
		micros(d.either("timestamptz(0)", "timestamp(0)"), "time.MicroTimestamp", second+600000, second+700000, second+2000000),
		micros("date", "time.MicroTimestamp", second, second+1, second+86400_000000),
		micros("time(0)", "time.MicroTime", 1_600000, 1_700000, 3_000000),
		texts("datetime(3)", "2024-02-29T23:59:59.", "999600", "9997", "998"),
		texts("datetime(0)", "20240229", d.either(" ", "")+"123456.6", d.either(" ", "")+"123456.7", d.either(" ", "")+"123458"),
		texts("datetime(6)", "2024-02-29 12:34:56.", "1234566", "1234567", "123458"),
		texts("decimal(30,2)", "123456789012345678901234.", "561", "5600001", "57"),
		{column: "decimal(5,2)", first: decimalValue(3, 0x03, 0xe3), same: decimalValue(3, 0x03, 0xe9), other: decimalValue(3, 0x03, 0xf2)},
		doubles("decimal(5,2)", 0.30000000000000004, 0.299, 0.31),
		texts("varchar(2)", "U", "S ", "S  ", "K"),
		micros("time(0)", "time.MicroTimestamp", second+600000, second+86400_700000, second+2000000),
		doubles("int", 1.9, 2.1, 3),
		doubles("float4", 48.858370123, 48.858370124, 48.75),
	}
	if d.postgres() {
		d.sql("CREATE DOMAIN stamp AS timestamp(0)")
		return append(keys, texts("stamp", "1999-01-01 00:00:0", "0.5", "0.4", "1"), texts("timetz(0)", "10:00:0", "0.6+02", "0.7+02", "2+02"),
			texts("interval(0)", "00:00:0", "0.6", "0.7", "2"), texts("interval hour", "", "61 minutes", "62 minutes", "2 hours"),
			texts("decimal(5,2)[]", "{1.", "231}", "232}", "24}"), doubles("money", 1.006, 1.007, 1.02))
	}
	return append(keys, doubles("float(7,2)", 1.141, 1.142, 1.25), doubles("double(7,2)", 1.141, 1.142, 1.25), texts("binary(3)", "", "a", "a\x00", "abc"))
}

func TestRoundedKeyFindsItsRowInBothSinks(t *testing.T) {
	onEach(t, func(d db) {
		keys := d.roundedKeys()
		var create string
		var selects []string
		for i, c := range keys {
			create += fmt.Sprintf("CREATE TABLE t%d (sensor int, c %s, name text, PRIMARY KEY (sensor, c));", i, c.column)
			selects = append(selects, fmt.Sprintf("SELECT %d AS n, name FROM t%[1]d", i))
		}
		d.sql(create)
		expect := func(names ...string) {
			d.Helper()
			var want []string
			for i := range keys {
				for _, name := range names {
					want = append(want, fmt.Sprint(i, "|", name))
				}
			}
			d.expect(strings.Join(selects, " UNION ALL ")+" ORDER BY n, name", strings.Join(want, ";"))
		}
		for _, class := range []string{"JdbcSinkConnector", debeziumSink} {
			// write makes one batch for each table, and returns the worker that has counted them.
			write := func(mode string, batch func(c roundedKey, record recordMaker) []connect.Record) *connectortest.Sink {
				d.Helper()
				settings := []string{"insert.mode=" + mode, "delete.enabled=true", "pk.mode=record_key"}
				if class == debeziumSink {
					settings[2] = "primary.key.mode=record_key"
				}
				s := &sink{db: d, worker: new(connectortest.Sink)}
				var err error
				s.task, err = s.worker.Open(d.Context(), connectortest.New[connect.SinkConnector](d, jdbc.Plugins(), class, d.properties(settings)))
				d.must(err)
				for i, c := range keys {
					s.put(batch(c, c.recordsFor(fmt.Sprint("t", i)))...)
				}
				d.must(s.task.Close())
				return s.worker
			}
			worker := write("upsert", func(c roundedKey, record recordMaker) []connect.Record {
				return []connect.Record{record(c.first, "first"), record(c.same, "later"), record(c.other, "other")}
			})
			expect("later", "other")
			if len(worker.Altered) < 2*len(keys) {
				d.Errorf("%s: altered %q", class, worker.Altered)
			}
			write("update", func(c roundedKey, record recordMaker) []connect.Record {
				return []connect.Record{record(c.first, "updated")}
			})
			expect("other", "updated")
			write("upsert", func(c roundedKey, record recordMaker) []connect.Record { return []connect.Record{record(c.same, "")} })
			expect("other")
		}
	}, "postgresql", "mariadb", "mysql")
}

// MySQL reads a parameter such as 12:10:05 as a date if the statement casts it to a time.
func TestTimeKeyThatLooksLikeADateFindsItsRow(t *testing.T) {
	onEach(t, func(d db) {
		d.sql("CREATE TABLE t (sensor int, c time, name text, PRIMARY KEY (sensor, c));" +
			"INSERT INTO t VALUES (1, '00:00:00', 'midnight'), (1, '00:00:01', 'deleted'), (1, '00:02:01', 'deleted'), (1, '12:10:05', 'old')")
		at := func(seconds int64) connect.Value {
			return connect.Int64Value(seconds * 1_000000).As(named(connect.Int64, "time.MicroTime"))
		}
		record := roundedKey{first: at(0)}.recordsFor("t")
		settings := []string{"insert.mode=update", "delete.enabled=true", "pk.mode=record_key"}
		s := &sink{db: d, worker: new(connectortest.Sink)}
		var err error
		s.task, err = s.worker.Open(d.Context(), connectortest.New[connect.SinkConnector](d, jdbc.Plugins(), "JdbcSinkConnector", d.properties(settings)))
		d.must(err)
		s.put(record(at(1), ""), record(at(121), ""), record(at(43805), "updated"))
		d.must(s.task.Close())
		d.expect("SELECT name FROM t ORDER BY c", "midnight;updated")
	}, "postgresql", "mariadb", "mysql")
}

// recordMaker returns a record with a key. Without a name it is a tombstone.
type recordMaker func(key connect.Value, name string) connect.Record

func (c roundedKey) recordsFor(topic string) recordMaker {
	sensor := field("sensor", connect.Int32, false)
	column := connect.Field{Name: "c", Schema: c.first.Schema()}
	keys := newShape(sensor, column)
	rows := newShape(sensor, column, field("name", connect.String, false))
	return func(key connect.Value, name string) connect.Record {
		r := connect.Record{Topic: topic, Key: keys.of(1, key)}
		if name != "" {
			r.Value = rows.of(1, key, name)
		}
		return r
	}
}
