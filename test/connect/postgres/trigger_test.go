package postgres

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"barnabas/connect"
)

const (
	onlyT        = "table.include.list=public.t"
	noTombstones = "tombstones.on.delete=false"
	twoRows      = "create table t (id int primary key); insert into t values (1), (2);"
	swapT        = `create table shadow (like t including all); insert into shadow table t;
		begin; alter table t rename to retired; alter table shadow rename to t; commit; drop table retired;`
)

// onTrigger returns a statement that runs another with the trigger's name for %I.
func onTrigger(statement string) string {
	return "do $$ begin execute format('" + statement + "', (select evtname from pg_event_trigger where evtevent = 'ddl_command_end')); end $$;"
}

// session opens a connection that stays open until the test ends.
func (k *task) session(statements string) *pgconn.PgConn {
	k.t.Helper()
	conn, err := pgconn.Connect(k.t.Context(), fmt.Sprintf("host=%s port=%d user=%s password=%s dbname=%s", k.db.Host, k.db.Port, k.db.User, k.db.Password, k.config["database.dbname"]))
	check(k.t, err)
	k.t.Cleanup(func() { check(k.t, conn.Close(context.Background())) })
	check(k.t, conn.Exec(k.t.Context(), statements).Close())
	return conn
}

// untilChecked polls until the offset names other tables than now.
func (k *task) untilChecked() {
	k.t.Helper()
	before := k.offset()["captured_tables"]
	k.until(func() bool { return k.offset()["captured_tables"] != before })
}

// whileStopped runs statements between two tasks.
func (k *task) whileStopped(statements string) {
	k.t.Helper()
	k.Commit()
	k.stop()
	k.sql("%s", statements)
	k.start()
}

// expectNoSnapshot fails if a snapshot of added tables has been requested, or if a gap has been counted.
func (k *task) expectNoSnapshot() {
	k.t.Helper()
	if strings.Contains(k.log.String(), "is new to the connector") || len(k.Dropped) > 0 {
		k.t.Errorf("counted %v, and logged:\n%s", k.Dropped, &k.log)
	}
}

func (k *task) expectTriggers(want string) {
	k.t.Helper()
	if got := k.sql("select count(distinct evtfoid) from pg_event_trigger"); got != want {
		k.t.Fatalf("there are %s event triggers, want %s\n%s", got, want, &k.log)
	}
}

func TestNewTableMissesNoChange(t *testing.T) {
	t.Parallel()
	db := server(t)
	if _, err := db.SQL(db.Name, "create role app"); err != nil {
		t.Fatal(err)
	}
	const outbox = "create table t (id int); insert into t values (1); update t set id = 2; delete from t;"
	const outboxEvents = "t c 1; t u 2; t d 2"
	for _, c := range []struct{ name, before, change, want, setting string }{
		{name: "outbox", change: "begin;" + outbox + "commit", want: outboxEvents},
		{name: "outbox without snapshots", change: outbox, want: outboxEvents, setting: "snapshot.mode=no_data"},
		{name: "other role", before: "grant create on schema public to app", change: "set role app;" + outbox, want: outboxEvents},
		{name: "other settings", change: `create function public.format(text, name, regclass) returns text language sql as 'select 1 / 0 || $1';
			set session_replication_role = replica; set standard_conforming_strings = off;` + outbox, want: outboxEvents, setting: `table.include.list=PUBLIC\.\w`},
		{name: "new schema", change: "create schema s create table t (id int primary key); insert into s.t values (1)", want: "t c 1", setting: "table.include.list=s.t"},
		{name: "partitions", change: `create table t (id int) partition by list (id); create table part partition of t default;
			insert into t values (1); update t set id = 2; delete from t`, want: outboxEvents},
		{name: "swap", before: twoRows, change: swapT + "delete from t where id = 1; truncate t", want: "t r 1; t r 2; t d 1; t t"},
		{name: "swap of schemas", before: twoRows + "create schema next; create table next.t as table t; alter table next.t add primary key (id)", want: "t r 1; t r 2; t d 1",
			change: "alter schema public rename to former; alter schema next rename to public; delete from public.t where id = 1"},
		{name: "swap for partitions", before: twoRows, want: "t r 1; t r 2; t d 1", change: `create table p (id int primary key) partition by list (id); create table part partition of p default;
			insert into p table t; drop table t; alter table p rename to t; delete from t where id = 1`},
	} {
		t.Run(c.name, func(t *testing.T) {
			k := run(t, db, c.before+";", onlyT, noTombstones, cmp.Or(c.setting, onlyT))
			k.untilStreaming()
			k.whileStopped(c.change)
			k.expect(c.want)
			k.expectNoSnapshot()
		})
	}
	t.Run("swap back", func(t *testing.T) {
		k := run(t, db, twoRows, onlyT, noTombstones)
		k.untilStreaming()
		k.whileStopped("create table shadow as table t; alter table t rename to retired; alter table shadow rename to t")
		k.untilStreaming()
		k.whileStopped("drop table t; alter table retired rename to t; delete from t where id = 1")
		k.expect("t r 1; t r 2; t d 1")
		k.expectNoSnapshot()
	})
	for name, change := range map[string]string{
		"filled":   "create table t as select 1 as id; alter table t add primary key (id)",
		"renamed":  "create table loaded (id int); insert into loaded values (1); alter table loaded rename to t",
		"attached": "create table loaded as select 1 as id; commit; create table t (id int) partition by list (id); alter table t attach partition loaded default",
	} {
		t.Run("snapshot of a table that is "+name, func(t *testing.T) {
			k := run(t, db, "select", onlyT)
			k.untilStreaming()
			k.whileStopped(change)
			k.expect("t r 1")
		})
	}
	t.Run("two publications", func(t *testing.T) {
		first := run(t, db, "select", onlyT, noTombstones)
		second := newTask(t, db, first.config)
		second.config["slot.name"] = strings.Repeat("s", 63)
		second.config["publication.name"] = `it's "second"`
		second.start()
		first.untilStreaming()
		second.untilStreaming()
		first.whileStopped(outbox)
		second.whileStopped("select")
		for _, k := range []*task{first, second} {
			k.expect(outboxEvents)
			k.expectNoSnapshot()
		}
	})
	t.Run("overlapping migrations", func(t *testing.T) {
		k := run(t, db, "select", "table.include.list=public.t,public.other", noTombstones)
		k.untilStreaming()
		k.stop()
		first := k.session("begin; create table other (id int primary key)")
		// The first migration holds the publication's lock until the second has run for half a second, or has gone on.
		commit := first.Exec(t.Context(), `do $$ begin while not exists (select from pg_class where relname = 't') and not exists (select from pg_stat_activity
			where datname = current_database() and query like 'create table t%' and query_start < clock_timestamp() - interval '0.5 s')
			loop perform pg_sleep(0.05), pg_stat_clear_snapshot(); end loop; end $$; commit`)
		k.sql("set lock_timeout = 10;" + outbox)
		check(t, commit.Close())
		k.start()
		k.sql("insert into t values (3)")
		k.untilLast("t c 3")
		k.expect(outboxEvents + "; t c 3")
	})
	t.Run("transaction that is older than the trigger", func(t *testing.T) {
		k := newTask(t, db, newDatabase(t, db, "select", onlyT))
		writer, err := pgconn.Connect(t.Context(), fmt.Sprintf("host=%s port=%d user=%s password=%s dbname=%s", db.Host, db.Port, db.User, db.Password, k.config["database.dbname"]))
		check(t, err)
		defer func() { check(t, writer.Close(t.Context())) }()
		check(t, writer.Exec(t.Context(), "begin;"+twoRows).Close())
		commit := writer.Exec(t.Context(), `do $$ begin while not exists (select from pg_replication_slots where database = current_database())
			loop perform pg_sleep(0.01); end loop; end $$; commit`)
		if err := k.open(); err == nil || connect.IsFatal(err) {
			t.Fatalf("the task opens with %v", err)
		}
		check(t, commit.Close())
		k.start()
		k.sql("delete from t where id = 1")
		k.expect("t r 1; t r 2; t d 1; t tombstone")
	})
}

func TestTriggerTouchesOnlyCapturedTablesAndFailsNoStatement(t *testing.T) {
	t.Parallel()
	db := server(t)
	const create = "create table t (id int); create table u (id int); create schema s; create table s.t (id int); create unlogged table v (id int); create temp table w (id int)"
	for settings, want := range map[string]string{
		onlyT:                                  "t",
		`table.exclude.list=.*\.t`:             "u",
		`table.include.list=(?i)public.(?!t).`: "u",
		"schema.include.list=s":                "t",
		"schema.exclude.list=s":                "t u",
		"table.include.list=none signal.data.collection=public.u": "u",
		`table.include.list=public.\Qt\E`:                         "",
		"table.include.list=public.t++":                           "",
	} {
		t.Run(settings, func(t *testing.T) {
			k := run(t, db, "select", strings.Fields(settings)...)
			k.sql(create)
			k.expectPublished(want)
			if got := k.sql("select coalesce(string_agg(relname, ' ' order by relname), '') from pg_class where relreplident = 'f'"); got != want {
				t.Errorf("%q have a full identity", got)
			}
			if warned := strings.Contains(k.log.String(), "no event trigger"); warned != (want == "") {
				t.Error(&k.log)
			}
		})
	}
	for name, change := range map[string]string{
		"without the slot":        "select pg_drop_replication_slot(current_database())",
		"without the publication": "drop publication dbz_publication",
		"another publication":     "drop publication dbz_publication; create publication dbz_publication",
		"failure": `create function refuse() returns event_trigger language plpgsql as 'begin raise ''refused''; end';
			create event trigger refuse on ddl_command_start when tag in ('ALTER TABLE') execute function refuse()`,
		"disabled": onTrigger("alter event trigger %I disable"),
	} {
		t.Run(name, func(t *testing.T) {
			k := run(t, db, "select", onlyT)
			k.stop()
			k.sql("%s", change)
			k.sql("create table t (id int); update t set id = 1")
			k.expectPublished("")
		})
	}
	t.Run("changed configuration", func(t *testing.T) {
		k := run(t, db, "select", onlyT)
		k.restartWith("table.include.list=public.u")
		k.sql(create)
		k.expectPublished("u")
		k.expectTriggers("1")
		k.restartWith(filteredMode)
		k.expectTriggers("0")
	})
	t.Run("user's publication", func(t *testing.T) {
		k := run(t, db, "create publication dbz_publication", onlyT)
		k.sql("create table t (id int primary key); alter publication dbz_publication add table t")
		k.expectTriggers("0")
	})
}

func TestGapWithoutATriggerIsNotSilent(t *testing.T) {
	t.Parallel()
	db := server(t)
	if _, err := db.SQL(db.Name, "create user owner replication password 'owner-password'"); err != nil {
		t.Fatal(err)
	}
	start := func(t *testing.T, tables, change string) *task {
		k := run(t, db, `do $$ begin execute format('alter database %I owner to owner', current_database()); end $$; set role owner;`+tables,
			onlyT, "database.user=owner", "database.password=owner-password")
		k.untilStreaming()
		k.expectLog("no event trigger")
		k.Commit()
		k.stop()
		k.sql("set role owner; %s", change)
		return k
	}
	t.Run("deletes after a swap", func(t *testing.T) {
		k := start(t, twoRows, swapT+"delete from t where id = 1")
		k.await("pg_stat_get_tuples_deleted('t'::regclass) > 0")
		for range 2 {
			k.restartWith()
			k.expectFatal("event.processing.failure.handling.mode=warn")
		}
		k.restartWith("event.processing.failure.handling.mode=warn")
		k.expect("t r 1; t r 2; t r 2")
	})
	for _, c := range []struct {
		name, tables, change, want string
	}{
		{"swap without deletes", twoRows, swapT, "t r 1; t r 2; t r 1; t r 2"},
		{"outbox", "", twoRows + "delete from t where id = 1", "t r 2"},
	} {
		t.Run(c.name, func(t *testing.T) {
			k := start(t, c.tables, c.change)
			k.start()
			k.expect(c.want)
			if len(k.Dropped) != 1 {
				t.Errorf("counted %v", k.Dropped)
			}
		})
	}
	t.Run("empty table", func(t *testing.T) {
		k := start(t, "", "create table t (id int)")
		k.start()
		k.expectPublished("t")
		if len(k.Dropped) > 0 {
			t.Errorf("counted %v", k.Dropped)
		}
	})
}
