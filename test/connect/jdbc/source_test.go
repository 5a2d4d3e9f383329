package jdbc

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/connectortest"
)

// events has rows 1 to 9, with timestamps in groups of four, four and one.
const events = `CREATE TABLE a (id int NOT NULL, at datetime(6) NOT NULL); INSERT INTO a VALUES
	(9, '2020-01-02'), (4, '2020-01-01 00:00:00.000001'), (3, '2020-01-01 00:00:00.000001'), (2, '2020-01-01 00:00:00.000001'),
	(1, '2020-01-01 00:00:00.000001'), (5, '2020-01-01 00:00:00.000002'), (6, '2020-01-01 00:00:00.000002'),
	(7, '2020-01-01 00:00:00.000002'), (8, '2020-01-01 00:00:00.000002');`

func sortedIDs(records []connect.Record) string {
	return strings.Join(slices.Sorted(strings.FieldsSeq(ids(records))), " ")
}

func (d db) schema() string { return d.either("public", d.name) }

func TestEachModeResumesAtEveryMarkWithEachRowOnce(t *testing.T) {
	const millis = int64(1577923200000)
	onEach(t, func(d db) {
		d.sql(events)
		for mode, offset := range map[string]connect.Position{
			"incrementing":           {"incrementing": int64(9)},
			"timestamp":              {"timestamp": millis, "timestamp_nanos": int64(0)},
			"timestamp+incrementing": {"timestamp": millis, "timestamp_nanos": int64(0), "incrementing": int64(9)},
		} {
			for from, partition := range map[string]connect.Position{
				"table.whitelist=a": {"protocol": "1", "table": d.schema() + ".a"},
				"query=SELECT e.* FROM a e WHERE e.id > 0 -- comment": {"query": "query"},
			} {
				worker := new(connectortest.Source)
				for marks := 1; len(worker.Records) < 9; marks++ {
					source := d.openSource(worker, "mode="+mode, from, "topic.prefix=p", "batch.max.rows=3", "incrementing.column.name=e.id", "timestamp.column.name=at")
					d.pollFor(worker, source, 9)
					d.must(source.Close())
					worker.Crash(marks)
				}
				offset := maps.Clone(offset)
				if mode == "incrementing" { // history_test.go covers these keys
					for key, value := range worker.Committed(partition) {
						if key == "server" || key == "database" || key == "timeline" || key == "lsn" {
							offset[key] = value
						}
					}
				}
				if got := sortedIDs(worker.Records); got != "1 2 3 4 5 6 7 8 9" || len(worker.Marks) != 3 || !maps.Equal(worker.Committed(partition), offset) {
					d.Errorf("%s, %s: got %s with the marks %v", mode, from, got, worker.Marks)
				}
			}
		}
	})
}

func TestNewRowsChangedRowsAndNewColumnsAreRead(t *testing.T) {
	onEach(t, func(d db) {
		d.sql("CREATE TABLE a (id serial, made datetime NOT NULL, changed datetime NULL); INSERT INTO a (made) VALUES ('2020-01-01'), ('2020-01-01')")
		worker := new(connectortest.Source)
		source := d.openSource(worker, "mode=timestamp+incrementing", `timestamp.columns.mapping=.*\.a:[changed|made]`, "transaction.isolation.mode=READ_COMMITTED")
		d.pollFor(worker, source, 2)
		d.sql("ALTER TABLE a ADD note text; INSERT INTO a (made) VALUES ('2020-01-01'); UPDATE a SET changed = '2020-01-02', note = 'x' WHERE id = 1")
		d.pollFor(worker, source, 4)
		if note, _ := worker.Records[3].Value.Get("note"); ids(worker.Records) != "1 2 3 1" || note.Text() != "x" {
			d.Errorf("got %s and the note %q", ids(worker.Records), note.Text())
		}
	})
}

func TestRowsOfTheCurrentSecondAreNotSkipped(t *testing.T) {
	onEach(t, func(d db) {
		d.sql("CREATE TABLE a (id int, at datetime(0) NOT NULL)")
		worker := new(connectortest.Source)
		source := d.openSource(worker, "mode=timestamp", "timestamp.column.name=at", "poll.interval.ms=0")
		for id := range 5 { // no query runs during an insert
			d.sql(fmt.Sprintf("INSERT INTO a VALUES (%d, %s)", id, d.either("date_trunc('second', now())", "now()")))
			d.must(worker.Poll(d.Context(), source))
		}
		d.sql("INSERT INTO a SELECT 5, max(at) + INTERVAL '1' SECOND FROM a")
		d.must(worker.PollUntil(d.Context(), source, func() bool { return strings.HasSuffix(ids(worker.Records), "5") }))
		if got := sortedIDs(worker.Records); got != "0 1 2 3 4 5" {
			d.Errorf("got %s", got)
		}
	})
}

func TestDelayInitialTimeAndConfluentsOffsetsBoundTheRows(t *testing.T) {
	onEach(t, func(d db) {
		d.sql(events + "INSERT INTO a VALUES (10, now() - INTERVAL '10' MINUTE)")
		read := func(worker *connectortest.Source, want string, settings ...string) {
			d.Helper()
			source := d.openSource(worker, append(settings, "mode=timestamp+incrementing", "timestamp.column.name=at", "incrementing.column.name=id")...)
			d.must(worker.PollUntil(d.Context(), source, func() bool { return len(worker.Marks) > 0 }))
			if got := ids(worker.Records); got != want {
				d.Errorf("%v: got %q, want %q", settings, got, want)
			}
		}
		read(new(connectortest.Source), "9", "timestamp.initial=1577840000000", "timestamp.delay.interval.ms=3600000")
		read(new(connectortest.Source), "", "timestamp.initial=-1")
		read(new(connectortest.Source), "1 2", "query.suffix=LIMIT 2")
		for _, partition := range []connect.Position{{"table": "a"}, {"protocol": "1", "table": d.schema() + ".a"}} {
			worker := new(connectortest.Source)
			worker.SetOffset(partition, connect.Position{"timestamp": 1577836800000, "timestamp_nanos": 2000, "incrementing": 6})
			read(worker, "7 8 9 10")
		}
	})
}

func TestBulkRepeatsAndOutlivesADroppedTable(t *testing.T) {
	onEach(t, func(d db) {
		d.sql("CREATE TABLE a (id int); CREATE TABLE b (id int); INSERT INTO b VALUES (1)")
		worker := new(connectortest.Source)
		source := d.openSource(worker, "mode=bulk", "topic.prefix=p-")
		d.sql("DROP TABLE a")
		d.pollFor(worker, source, 3)
		if ids(worker.Records) != "1 1 1" || worker.Records[0].Topic != "p-b" || len(worker.Marks) > 0 {
			d.Errorf("got %s in %s, and the marks %v", ids(worker.Records), worker.Records[0].Topic, worker.Marks)
		}
	})
}

func TestPlanFindsAndDividesTables(t *testing.T) {
	onEach(t, func(d db) {
		_, err := d.plan(2, "mode=bulk")
		d.expectError(err, false, "no table matches")
		other := d.name + "x"
		d.sql("CREATE TABLE a (id int); CREATE TABLE b (id int); CREATE TABLE c (id int); CREATE VIEW v AS SELECT 1 AS id")
		check := func(want string, settings ...string) {
			d.Helper()
			plan, err := d.plan(2, append(settings, "mode=bulk")...)
			d.must(err)
			got := strings.NewReplacer(`map[assigned.tables:`, "", `{"Schema":"`+d.schema()+`","Name":"`, "", `"}`, "", "]]", "]").Replace(fmt.Sprint(plan.Tasks))
			if !strings.HasPrefix(got, "["+want) || plan.Refresh != time.Minute {
				d.Errorf("%v: got %s, want %s", settings, got, want)
			}
		}
		check("[a,c] [b]")
		check("[a] [c]", "table.blacklist=b")
		check("[b] [c]", `table.whitelist=b,"`+d.schema()+`"."c",gone`)
		check("[b]]", "table.include.list="+d.schema()+`\.[ab]`, `table.exclude.list=.*\.a`)
		check("[v]]", "table.types=VIEW")
		d.sql("CREATE SCHEMA " + other + "; CREATE TABLE " + other + ".a (id int)")
		check("[a,c] [b]", "schema.pattern="+d.schema())
		_, err = d.plan(2, "mode=bulk", "table.whitelist=a,"+other+".a")
		d.expectError(err, true, "would share a topic")
	})
}

func TestUnsuitableColumnsFailTheTask(t *testing.T) {
	onEach(t, func(d db) {
		d.sql("CREATE TABLE a (id int, name varchar(9) NOT NULL)")
		for settings, want := range map[string]string{
			"mode=incrementing":                                 "no auto-increment column",
			"mode=incrementing incrementing.column.name=id":     "validate.non.null",
			"mode=incrementing incrementing.column.name=name":   "must be an integer",
			"mode=timestamp timestamp.column.name=name":         "must be a timestamp",
			"mode=timestamp timestamp.column.name=gone":         "no column gone",
			"mode=incrementing incrementing.column.mapping=b:c": "matches 0 entries",
			"mode=bulk topic.prefix=p query=SELEKT":             "syntax",
		} {
			worker := new(connectortest.Source)
			d.expectError(worker.PollUntil(d.Context(), d.openSource(worker, strings.Fields(settings)...), func() bool { return false }), true, want)
		}
	})
}

func TestLargeResultIsStreamed(t *testing.T) {
	onEach(t, func(d db) {
		d.sql(events + "CREATE VIEW big AS SELECT a.id, repeat('x', 1000) AS filler, a.at, 1.5 AS n FROM a, a b, a c, a d, a e, a f") // 500 MB
		worker := new(connectortest.Source)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		source := d.openSource(worker, "mode=bulk", "table.types=VIEW")
		d.pollFor(worker, source, 2000)
		d.must(source.Close())
		runtime.ReadMemStats(&after)
		if after.TotalAlloc-before.TotalAlloc > 20<<20 || len(worker.Records) != 2000 {
			d.Errorf("%d records took %d bytes", len(worker.Records), after.TotalAlloc-before.TotalAlloc)
		}
	})
}

func TestSlowQueryBlocksNeitherPollNorClose(t *testing.T) {
	onEach(t, func(d db) {
		worker := new(connectortest.Source)
		source := d.openSource(worker, "mode=bulk", "topic.prefix=p", "query=SELECT "+d.either("pg_sleep(3600)", "sleep(3600)"))
		d.must(worker.Poll(d.Context(), source))
		if len(worker.Records) > 0 {
			d.Error("the query has ended")
		}
		d.must(source.Close())
	})
}
