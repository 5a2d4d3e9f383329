package jdbc

import (
	"testing"

	"barnabas/connect"
)

func TestSinkIsStrictOnAServerThatIsNot(t *testing.T) {
	row := newShape(field("s", connect.String, true), field("n", connect.Int32, true), field("d", connect.Float64, true))
	record := func(s string, n int, d float64) connect.Record {
		return connect.Record{Value: row.of(s, n, connect.Float64Value(d))}
	}
	onEach(t, func(d db) {
		mode := d.sql("SELECT @@global.sql_mode")
		d.Cleanup(func() { d.sql("SET GLOBAL sql_mode = '" + mode + "'") })
		d.sql("CREATE TABLE t (s varchar(5), n tinyint, d decimal(5,2)); CREATE TABLE m (s varchar(5), n tinyint, d decimal(5,2)) ENGINE=MyISAM")
		for _, lax := range []string{"NO_ENGINE_SUBSTITUTION", map[string]string{"mariadb": "EMPTY_STRING_IS_NULL"}[d.server.Kind]} {
			d.sql("DELETE FROM t; DELETE FROM m; SET GLOBAL sql_mode = '" + lax + "'")
			for _, table := range []string{"t", "m"} {
				s := d.openSink("table.name.format=" + table)
				s.worker.Tolerate = true
				s.put(record("", 1, 1.5), record("abcdefghij", 1, 1), record("a", 300, 1), record("a", 1, 123456.78))
				d.expect("SELECT DISTINCT * FROM "+table, "|1|1.50")
				if len(s.worker.Rejected) != 3 {
					d.Errorf("rejected %v", s.worker.Rejected)
				}
			}
		}
	}, "mariadb", "mysql")
}
