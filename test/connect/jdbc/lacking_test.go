package jdbc

import (
	"strings"
	"testing"

	"barnabas/connect"
)

func TestRecordWithoutARequiredColumnUpdatesItsRow(t *testing.T) {
	row := newShape(field("id", connect.Int32, false), field("n", connect.Int32, false))
	record := func(id, n int) connect.Record { return connect.Record{Key: keyShape.of(id), Value: row.of(id, n)} }
	onEach(t, func(d db) {
		d.sql("CREATE TABLE t (id int PRIMARY KEY, n int, large numeric NOT NULL); INSERT INTO t VALUES (1, 0, 7), (2, 0, 8)")
		s := d.openSink(mirror()...)
		s.put(record(1, 1), record(2, 1), record(1, 1), connect.Record{Key: keyShape.of(2)})
		d.expect("SELECT * FROM t", "1|1|7")
		if err := s.try(record(3, 1)); err == nil || !strings.Contains(err.Error(), "large") || !strings.Contains(err.Error(), "let the column be null") {
			t.Errorf("a new row: %v", err)
		}
	})
}

func TestTableThatRefusesEveryRecordMakesNoneBad(t *testing.T) {
	onEach(t, func(d db) {
		tables := map[string]string{"tenant int NOT NULL)": "ALTER TABLE t ALTER COLUMN tenant SET DEFAULT 1"}
		if d.either("sequences", "") != "" {
			tables["n smallserial); SELECT setval('t_n_seq', 32767)"] = "ALTER SEQUENCE t_n_seq RESTART"
		}
		for lastColumn, remedy := range tables {
			for _, mode := range []string{"insert", "upsert"} {
				d.sql("DROP TABLE IF EXISTS t; CREATE TABLE t (id int PRIMARY KEY, name text, " + lastColumn)
				s, wait := d.openWithRetries("insert.mode="+mode, "pk.mode=record_key")
				s.put(item(1, "a"), item(2, "b"))
				for range 15 { // longer than the retries
					wait()
				}
				d.sql(remedy)
				wait()
				wait()
				if len(s.worker.Rejected) > 0 {
					d.Fatalf("%s, %s: %v", lastColumn, mode, causes(s))
				}
				d.expect("SELECT id FROM t ORDER BY id", "1;2")
			}
		}
	})
}
