package postgres

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"barnabas/connect"
)

const partitionedTable = `create table p (id int primary key) partition by list (id); create table p1 partition of p for values in (1, 3);
	create table p2 partition of p for values in (2, 4); insert into p values (1), (2);`

func (k *task) expectPublished(want string) {
	k.t.Helper()
	if got := k.sql("select coalesce(string_agg(tablename, ' ' order by tablename), '') from pg_publication_tables"); got != want {
		k.t.Fatalf("the publication has %q, want %q", got, want)
	}
}

// restartWith commits all records, and starts the task with other settings.
func (k *task) restartWith(settings ...string) {
	k.t.Helper()
	k.Commit()
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		k.config[key] = value
	}
	k.start()
}

// expectSnapshots polls until so many snapshots of added tables have ended.
func (k *task) expectSnapshots(n int) {
	k.t.Helper()
	k.until(func() bool { return strings.Count(k.log.String(), "the blocking snapshot is complete") >= n })
}

func TestCaptureEqualsItsList(t *testing.T) {
	t.Parallel()
	db := server(t)
	const two = "create table a (id int primary key); create table b (id int primary key); insert into a values (1); insert into b values (1);"
	t.Run("tables without a key accept updates", func(t *testing.T) {
		k := run(t, db, "create table listed (v int); create table unrelated (v int); insert into listed values (1)", "table.include.list=public.listed")
		k.untilStreaming()
		k.expectPublished("listed")
		k.sql("update unrelated set v = 1; update listed set v = 2")
		k.expect("listed r 1; listed u 2")
	})
	t.Run("new partition without a key accepts updates", func(t *testing.T) {
		k := run(t, db, "create table p (v int) partition by list (v)", checkOften)
		k.untilStreaming()
		k.sql("%s", onTrigger("alter event trigger %I disable")) // the task does it without the trigger
		k.sql("create table p1 partition of p default; insert into p values (1)")
		k.untilLog("table=p1")
		k.sql("update p set v = 2")
		k.expect("p c 1; p u 2")
	})
	for list, want := range map[string]string{
		"public.p":                     "p r 1; p r 2; p c 3",
		"public.p.*":                   "p r 1; p r 2; p c 3",
		"public.p,public.p1":           "p r 1; p r 2; p c 3",
		`public.p\d`:                   "p1 r 1; p2 r 2; p1 c 3",
		"public.p,public.p1,public.p2": "p1 r 1; p2 r 2; p1 c 3",
	} {
		for _, mode := range []string{"listed", "all_tables"} {
			t.Run("partitions of "+list+" with "+mode, func(t *testing.T) {
				k := run(t, db, partitionedTable, "table.include.list="+list, "publication.autocreate.mode="+mode)
				k.untilStreaming()
				k.sql("insert into p values (3)")
				k.expect(want)
				k.stop()
				k.sql("select pg_drop_replication_slot(current_database())")
			})
		}
	}
	t.Run("changed list", func(t *testing.T) {
		k := run(t, db, two, "table.include.list=public.a")
		k.untilStreaming()
		k.restartWith("table.include.list=public.b")
		k.expectSnapshots(1)
		k.expectPublished("a b")
		k.restartWith()
		k.sql("insert into a values (2); insert into b values (2)")
		k.expect("a r 1; b r 1; b c 2")
		k.restartWith("table.include.list=public.a,public.b")
		k.expect("a r 1; b r 1; b c 2; a r 1; a r 2")
	})
	t.Run("no data", func(t *testing.T) {
		k := run(t, db, two, "table.include.list=public.a", "snapshot.mode=no_data")
		k.untilStreaming()
		k.restartWith("table.include.list=public.b")
		k.sql("insert into b values (2)")
		k.expect("b c 2")
	})
	t.Run("table is created and replaced while the task runs", func(t *testing.T) {
		k := run(t, db, "select 1", "table.include.list=public.t", checkOften)
		k.untilStreaming()
		k.sql("create table t (id int primary key); insert into t values (1)")
		k.untilChecked()
		k.sql("insert into t values (2)")
		k.expect("t c 1; t c 2")
		k.sql("begin; drop table t; create table t (id int primary key); insert into t values (3); commit")
		k.untilChecked()
		k.expect("t c 1; t c 2; t t; t c 3")
		if len(k.Dropped) != 1 {
			t.Errorf("the gap is counted as %v", k.Dropped)
		}
	})
	t.Run("open transaction", func(t *testing.T) {
		k := run(t, db, two, "table.include.list=public.a", checkOften)
		k.untilStreaming()
		writer, err := pgconn.Connect(t.Context(), fmt.Sprintf("host=%s port=%d user=%s password=%s dbname=%s", db.Host, db.Port, db.User, db.Password, k.config["database.dbname"]))
		check(t, err)
		defer func() { check(t, writer.Close(t.Context())) }()
		check(t, writer.Exec(t.Context(), "begin; insert into b values (2)").Close())
		k.restartWith("table.include.list=public.a,public.b")
		k.sql("insert into a values (2)")
		k.expect("a r 1; a c 2")
		check(t, writer.Exec(t.Context(), "commit").Close())
		k.expect("a r 1; a c 2; b r 1; b r 2")
	})
	t.Run("all tables", func(t *testing.T) {
		k := run(t, db, two, "table.include.list=public.t.", "publication.autocreate.mode=all_tables", checkOften)
		k.untilStreaming()
		k.sql("create table t1 (id int primary key); insert into t1 values (1)")
		k.expect("t1 c 1")
		k.sql("begin; create table loaded as select 2 as id; alter table loaded rename to t2; commit")
		k.expect("t1 c 1; t2 r 2")
	})
	t.Run("offset that names no tables", func(t *testing.T) {
		k := run(t, db, two+partitionedTable+"create publication dbz_publication for table a, b", "table.include.list=public.a")
		k.untilStreaming()
		k.Commit()
		offset := k.offset()
		delete(offset, "captured_tables")
		k.SetOffset(connect.Position{"server": "pg"}, offset)
		k.config["table.include.list"] = "public.a,public.b,public.p"
		k.start()
		k.expectSnapshots(1)
		k.sql("insert into p values (3)")
		k.expect("a r 1; p r 1; p r 2; p c 3")
	})
	t.Run("user's publication without a list", func(t *testing.T) {
		run(t, db, two+"create publication dbz_publication for table a").expectPublished("a")
	})
	t.Run("listed table that cannot be published", func(t *testing.T) {
		k := run(t, db, two+"create publication dbz_publication for table a", "table.include.list=public.a", "publication.autocreate.mode=disabled")
		k.untilStreaming()
		k.restartWith("table.include.list=public.a,public.b")
		k.expectFatal("changes of public.b")
		k.sql("alter publication dbz_publication add table b")
		k.restartWith()
		k.expect("a r 1; b r 1")
	})
	t.Run("snapshot that fails is not given up", func(t *testing.T) {
		k := run(t, db, two, "table.include.list=public.a")
		k.untilStreaming()
		k.restartWith("table.include.list=public.a,public.b", "column.exclude.list=public.b.id")
		k.expectFatal("record key would show")
		k.restartWith("column.exclude.list=")
		k.expect("a r 1; b r 1")
	})
	t.Run("root of another connector's partitions", func(t *testing.T) {
		first := run(t, db, partitionedTable, `table.include.list=public.p\d`)
		second := newTask(t, db, first.config)
		second.config["slot.name"] = "second"
		second.config["table.include.list"] = "public.p"
		if err := second.open(); !connect.IsFatal(err) {
			t.Errorf("the second connector starts with %v", err)
		}
		first.expectPublished("p1 p2")
	})
}

func TestMaskAppliesToRootAndPartitionsAlike(t *testing.T) {
	t.Parallel()
	db := server(t)
	const tables = "create table p (id int primary key, ssn text) partition by list (id); create table p1 partition of p default; insert into p values (1, 'secret')"
	run(t, db, tables, "table.include.list=public.p", "column.mask.with.1.chars=public.p1.ssn").expect("p r 1 *")
	run(t, db, tables, "table.include.list=public.p1", "column.mask.with.1.chars=public.p.ssn").expect("p1 r 1 *")
}
