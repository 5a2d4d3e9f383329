package mysql

import (
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/test/kit"
)

func TestSnapshotsReadKeysThatUTF8CannotTellApart(t *testing.T) {
	onServers(t, func(t *testing.T, db *kit.Database) {
		const want = "1 2 3 4 5"
		read := func(records []connect.Record) string {
			var list []string
			for _, r := range records {
				if field(r.Value, "op").Text() == "r" {
					list = append(list, show(field(r.Value, "after", "n")))
				}
			}
			return strings.Join(list, " ")
		}
		k := run(t, db, `CREATE TABLE signals (id VARCHAR(9) PRIMARY KEY, type VARCHAR(32), data TEXT); CREATE TABLE t (s VARCHAR(5) CHARSET cp932 PRIMARY KEY, n INT);
			INSERT INTO t VALUES (x'889F', 1), (x'ED40', 2), (x'ED41', 3), (x'EEE0', 4), (x'FC4B', 5)`,
			"max.batch.size=1", "incremental.snapshot.chunk.size=2", "signal.data.collection=$db.signals")
		for _, mark := range k.Marks {
			if mark.Records > 0 && mark.Offset["snapshot"] != nil {
				other := k.resumeAt(mark.Offset)
				other.untilSnapshotEnds()
				other.stop()
				if got := read(k.Records[:mark.Records]) + " " + read(other.Records); got != want {
					t.Errorf("resumed after %d rows: %s", mark.Records, got)
				}
			}
		}
		k.sql(`INSERT INTO signals VALUES ('1', 'execute-snapshot', '{"data-collections":["` + k.database + `.t"]}')`)
		k.until(func() bool { return strings.HasSuffix(read(k.Records[5:]), "5") })
		if got := read(k.Records[5:]); got != want {
			t.Errorf("in chunks: %s", got)
		}
	}, "mysql", "mariadb")
}
