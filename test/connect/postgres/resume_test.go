package postgres

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"barnabas/connect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/connect/drivers/dbconn"
	"barnabas/test/connect/debezium"
)

// from starts a second task for the same slot at one of the marks of k.
func (k *task) from(mark int) *task {
	k.t.Helper()
	next := newTask(k.t, k.db, k.config)
	next.SetOffset(k.Marks[mark].Partition, k.Marks[mark].Offset)
	next.start()
	return next
}

// crash drops the records after the last mark, as exactly-once does, and starts the task again.
func (k *task) crash() {
	k.t.Helper()
	k.stop()
	k.Crash(len(k.Marks))
	k.start()
}

func TestResumesAtEveryMark(t *testing.T) {
	t.Parallel()
	db := server(t)
	for _, metadata := range []bool{false, true} {
		k := run(t, db, `create table a (id int primary key, v text); create table b (id int); create table ignored (id int); create table empty (id int);
			insert into a values (1, 'one'), (2, 'two'); insert into b values (7), (8)`, fmt.Sprint("provide.transaction.metadata=", metadata),
			"max.batch.size=1", "lsn.flush.mode=manual", "skipped.operations=none", "table.exclude.list=public.ignored")
		k.untilStreaming()
		snapshotMarks := len(k.Marks)
		k.stop()
		// The tables have not changed, so each mark of the snapshot must give the same rest.
		for mark := range snapshotMarks {
			next := k.from(mark)
			next.untilStreaming()
			next.stop()
			if got, want := summaries(next.Records), summaries(k.Records[k.Marks[mark].Records:]); got != want {
				t.Fatalf("from %v:\ngot  %s\nwant %s", k.Marks[mark].Offset, got, want)
			}
		}
		k.Commit()
		k.sql(`insert into a values (3, 'three');
			begin; copy b from program 'seq 1 4'; insert into ignored values (1); select pg_logical_emit_message(true, 'p', 'in'); update a set id = 4 where id = 1;
			savepoint s; insert into b values (99); rollback to s; delete from a where id = 2; commit;
			select pg_logical_emit_message(false, 'p', 'out'); truncate a, b; insert into b values (100)`)
		k.start()
		k.untilLast("b c 100")
		k.stop()
		if first := field(k.Records[slices.IndexFunc(k.Records, func(r connect.Record) bool { return summary(r) == "b c 1" })+1].Value, "source", "lsn"); !slices.ContainsFunc(k.Marks,
			func(m connectortest.Mark) bool {
				return m.Offset["lsn"] == first.Int() && m.Offset["lsn_events_processed"] == int64(3)
			}) {
			t.Fatal("no mark lies between changes of the same LSN")
		}
		for mark := snapshotMarks; k.Marks[mark].Records < len(k.Records); mark++ {
			next := k.from(mark)
			next.untilLast("b c 100")
			next.stop()
			if got, want := positions(withoutTombstones(debezium.Events(t, next.Records))), positions(withoutTombstones(debezium.Events(t, k.Records[k.Marks[mark].Records:]))); got != want {
				t.Fatalf("from %v:\ngot\n%s\nwant\n%s", k.Marks[mark].Offset, got, want)
			}
		}
	}
}

func withoutTombstones(list []debezium.Event) []debezium.Event {
	for _, e := range list {
		// A message outside a transaction has the time at which it was read.
		if strings.HasSuffix(e.Topic, ".message") {
			mask(e.Value.Payload.(map[string]any)["source"], "ts_ns")
		}
	}
	return slices.DeleteFunc(list, func(e debezium.Event) bool { return e.Value == nil })
}

const counters = `create table t (id int primary key, version int not null, big text) with (fillfactor = 70); alter table t alter big set storage external;
	insert into t select i, 0, case when i % 5 = 0 then repeat(i::text, 2100) end from generate_series(1, 600) i;
	create table signals (id text primary key, type text not null, data text); create table zz_end (id int);`

// write updates, deletes and inserts rows of t until the result is called. An update raises a
// row's version by one, and ids are not reused.
func (k *task) write() (stop func()) {
	config := dbconn.Config{Dialect: dbconn.Postgres, Addrs: []string{k.db.Addr()}, Database: k.config["database.dbname"], User: k.db.User, Password: k.db.Password}
	done := make(chan struct{})
	var writers sync.WaitGroup
	for w := range 2 {
		conn, err := config.ConnectPostgres(context.Background())
		if err != nil {
			k.t.Fatal(err)
		}
		writers.Go(func() {
			defer func() { _ = conn.Close(context.Background()) }()
			random := rand.New(rand.NewPCG(1, uint64(w)))
			for i := 0; ; i++ {
				statement := fmt.Sprintf("update t set version = version + 1 where id = %d", random.IntN(600))
				switch i % 100 {
				case 50:
					statement = fmt.Sprintf("delete from t where id = %d", random.IntN(600))
				case 99:
					statement = fmt.Sprintf("insert into t values (%d, 0)", 1000+2*i+w)
				}
				if _, err := conn.Exec(context.Background(), statement+"; select pg_sleep(0.001)").ReadAll(); err != nil {
					k.t.Error(err)
					return
				}
				select {
				case <-done:
					return
				default:
				}
			}
		})
	}
	stop = sync.OnceFunc(func() { close(done); writers.Wait() })
	k.t.Cleanup(stop)
	return stop
}

// replica applies the events of t, as a sink that knows the placeholder does, and compares the
// result with the table. It calls check with the version that each event follows, or -1.
func (k *task) replica(check func(op string, previous, version int64) bool) {
	k.t.Helper()
	k.sql("insert into zz_end values (1)")
	k.untilLast("zz_end c 1")
	type row struct{ version, size int64 }
	rows := map[int64]row{}
	changes := map[[2]int64]bool{}
	for _, r := range k.Records {
		if r.Topic != "pg.public.t" || r.Value.IsNull() {
			continue
		}
		id := field(r.Key, "id").Int()
		op := field(r.Value, "op").Text()
		after := field(r.Value, "after")
		old, found := rows[id]
		if !found {
			old.version = -1
		}
		now := row{version: field(after, "version").Int(), size: int64(len(field(after, "big").Text()))}
		if field(after, "big").Text() == "__debezium_unavailable_value" {
			now.size = old.size
		}
		rows[id] = now
		if op == "d" {
			delete(rows, id)
			now.version = -2
		} else if !check(op, old.version, now.version) {
			k.t.Fatalf("row %d: %s of version %d follows version %d", id, op, now.version, old.version)
		}
		if change := [2]int64{id, now.version}; op != "r" {
			if changes[change] {
				k.t.Fatalf("the change %v is there twice", change)
			}
			changes[change] = true
		}
	}
	var lines []string
	for _, id := range slices.Sorted(maps.Keys(rows)) {
		lines = append(lines, fmt.Sprint(id, "\t", rows[id].version, "\t", rows[id].size))
	}
	compare(k.t, strings.Join(lines, "\n"), k.sql("select id, version, coalesce(length(big), 0) from t order by id"))
	if len(changes) == 0 {
		k.t.Fatal("nothing was written meanwhile")
	}
}

func TestSnapshotUnderWrites(t *testing.T) {
	t.Parallel()
	db := server(t)
	successive := func(op string, previous, version int64) bool {
		return (op == "u" && previous >= 0 && version == previous+1) || (op != "u" && previous == -1)
	}
	for _, slot := range []string{"new", "existing"} {
		t.Run(slot+" slot", func(t *testing.T) {
			k := newTask(t, db, newDatabase(t, db, counters, "max.batch.size=50"))
			k.Transactional = true
			stop := k.write()
			if slot == "existing" {
				k.start()
				k.sql("update t set version = version + 1 where id = 1")
			}
			k.start()
			k.untilRecords(800)
			stop()
			k.replica(successive)
		})
	}
	t.Run("interrupted", func(t *testing.T) {
		k := run(t, db, counters, "max.batch.size=100")
		stop := k.write()
		for i := 1; i <= 4; i++ {
			k.untilRecords(100 * i)
			// Rows that have been read are deleted, and the last rows move to the room that this frees.
			k.sql("delete from t where id between %d and %d; vacuum t; update t set version = version + 1 where id > 450", 30*i, 30*i+29)
			k.crash()
		}
		k.untilStreaming()
		stop()
		reads := 0
		k.replica(func(op string, previous, version int64) bool {
			if op == "r" && version == 0 && previous == 0 {
				reads++
			}
			return true
		})
		if reads > 10 { // only rows that were inserted meanwhile
			t.Errorf("%d unchanged rows were read again", reads)
		}
	})
}

func TestSnapshotFollowsRewrittenTables(t *testing.T) {
	t.Parallel()
	k := run(t, server(t), "create table a (id int primary key); create table b (id int); insert into a values (1), (2), (3), (4); insert into b values (5)", "max.batch.size=1")
	k.untilRecords(2)
	k.stop()
	k.sql("delete from a where id = 1; vacuum full a") // gives the remaining rows earlier places
	k.crash()
	k.untilRecords(3)
	k.sql("alter table b alter id type bigint") // would make b look empty
	if err := k.failure(); connect.IsFatal(err) || !strings.Contains(err.Error(), "public.b was altered") {
		t.Fatal(err)
	}
	k.crash()
	k.expect("a r 1; a r 2; a r 2; a r 3; a r 4; b r 5; a d 1; a tombstone")
}

func TestSlowSnapshotQueryDoesNotBlockPoll(t *testing.T) {
	t.Parallel()
	// A sequence changes outside of transactions, so the snapshot sees the gate open.
	k := run(t, server(t), `create table a (id int); insert into a values (1); create sequence gate;
		create function wait() returns bool language plpgsql as 'begin while not (select is_called from gate) loop perform pg_sleep(0.01); end loop; return true; end'`,
		"snapshot.select.statement.overrides=public.a", "snapshot.select.statement.overrides.public.a=select * from a where wait()")
	k.until(func() bool { return len(k.Marks) >= 3 })
	k.sql("select nextval('gate')")
	k.expect("a r 1")
}

func (k *task) signal(kind, data string) {
	k.t.Helper()
	k.sql("insert into signals values (md5(random()::text), '%s', '%s')", kind, strings.ReplaceAll(data, "'", "''"))
}

func (k *task) count(op string) (n int) {
	for _, r := range k.Records {
		if field(r.Value, "op").Text() == op {
			n++
		}
	}
	return n
}

func (k *task) untilLogged(text string) {
	k.t.Helper()
	k.until(func() bool { return strings.Contains(k.log.String(), text) })
}

func TestIncrementalSnapshotResumesUnderWrites(t *testing.T) {
	t.Parallel()
	// With whole old rows there are no placeholders, which would hide values that were never emitted.
	k := run(t, server(t), counters+"alter table t replica identity full", "snapshot.mode=no_data", "signal.data.collection=public.signals",
		"incremental.snapshot.chunk.size=40", "max.batch.size=20")
	k.untilStreaming()
	stop := k.write()
	k.signal("execute-snapshot", `{"data-collections": ["public.t"]}`)
	for i := 1; i <= 3; i++ {
		k.until(func() bool { return k.count("r") >= 60*i })
		k.crash()
	}
	k.untilLogged("snapshot of a table is complete")
	stop()
	read := map[int64]bool{}
	for _, r := range k.Records {
		if id := field(r.Key, "id"); field(r.Value, "op").Text() == "r" {
			if read[id.Int()] || field(r.Value, "source", "snapshot").Text() != "incremental" {
				t.Fatalf("row %d is read twice or is not marked", id.Int())
			}
			read[id.Int()] = true
		}
	}
	k.replica(func(op string, previous, version int64) bool {
		return previous == -1 || (op == "r" && version == previous) || (op == "u" && version == previous+1)
	})
}

func TestSignals(t *testing.T) {
	t.Parallel()
	k := run(t, server(t), `create table signals (id text primary key, type text not null, data text);
		create table pairs (a text, b int, primary key (b, a)); insert into pairs values ('y', 1), ('x', 2), ('x', 1), ('it''s', 3), ('z', 9);
		create table keyless (n int not null); insert into keyless values (3), (1), (2); create sequence numbers`,
		"snapshot.mode=no_data", "signal.data.collection=public.signals", "table.include.list=public.pairs,public.keyless", "incremental.snapshot.chunk.size=2")
	step := func(logged, want string, signals ...string) {
		t.Helper()
		k.log = testwait.Log{}
		k.Records = nil
		statements := "begin;"
		for ; len(signals) > 0; signals = signals[2:] {
			statements += fmt.Sprintf("insert into signals values (md5(random()::text), '%s', $$%s$$);", signals[0], signals[1])
		}
		k.sql("%s commit", statements)
		k.untilLogged(logged)
		if got := summaries(slices.DeleteFunc(k.Records, func(r connect.Record) bool { return r.Topic == "pg.public.signals" })); got != want {
			t.Fatalf("got %s, want %s\n%s", got, want, &k.log)
		}
	}
	const execute, pairs = "execute-snapshot", `{"data-collections": ["public.pairs"]}`
	filtered := func(filter string) string {
		return `{"data-collections": ["public.p.*"], "additional-conditions": [{"data-collection": "public.pairs", "filter": "` + filter + `"}]}`
	}
	step("is complete", "pairs r x 1; pairs r y 1; pairs r x 2; pairs r it's 3", execute, filtered("b < 9"))
	step("has no primary key", "", execute, `{"data-collections": ["public.keyless"]}`)
	step("is complete", "keyless r 1; keyless r 2; keyless r 3", execute, `{"data-collections": ["\"public\".\"keyless\""], "surrogate-key": "n"}`)
	step("does not exist", "", execute, filtered("missing = 1"))
	step("read-only transaction", "", execute, filtered("nextval('numbers') > 0"))
	step("multiple commands", "", execute, filtered("true); commit; drop table pairs; select (1"))
	step("not valid", "", execute, `{`)
	step("matches no captured table", "", execute, `{"data-collections": ["pairs"]}`)
	step("not supported", "", execute, `{"data-collections": ["public.pairs"], "type": "initial"}`)
	step("message=stopped", "", execute, pairs, "stop-snapshot", pairs, "log", `{"message": "stopped"}`)
	step("message=paused", "", execute, pairs, "pause-snapshot", "", "log", `{"message": "paused"}`)
	k.Commit()
	k.start()
	step("message=still", "", "log", `{"message": "still"}`)
	step("is complete", "pairs r x 1; pairs r y 1; pairs r x 2; pairs r it's 3; pairs r z 9", "resume-snapshot", "")
}
