package postgres

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/test/kit"
)

// client runs one of PostgreSQL's programs as the superuser, and returns its output.
func (k *task) client(program string, args ...string) string {
	k.t.Helper()
	cmd := exec.CommandContext(k.t.Context(), "/usr/lib/postgresql/15/bin/"+program, "-h", k.db.Host, "-p", fmt.Sprint(k.db.Port), "-U", k.db.User)
	cmd.Args = append(cmd.Args, args...)
	cmd.Env = []string{"PGPASSWORD=" + k.db.Password, "PGDATABASE=" + k.config["database.dbname"]}
	out, err := kit.Run(cmd)
	if err != nil || out.Exit != 0 {
		k.t.Fatalf("%s: %v %s", program, err, out.Stderr)
	}
	return out.Stdout
}

func TestDumpsDoNotHaveTheTrigger(t *testing.T) {
	t.Parallel()
	k := run(t, server(t), twoRows+"create role app", onlyT)
	k.untilStreaming()
	k.expectTriggers("1")
	file := filepath.Join(t.TempDir(), "dump")
	k.client("pg_dump", "-Fc", "-f", file)
	k.sql("create database restored owner app")
	k.client("pg_restore", "-1", "--no-owner", "--role=app", "-d", "restored", file)
	k.stop()
	k.client("pg_restore", "-1", "--clean", "-d", k.config["database.dbname"], file)

	other := run(t, k.db, "alter default privileges revoke execute on functions from public; alter default privileges grant execute on functions to app", onlyT)
	other.expectTriggers("1")
	for _, option := range []string{"--clean", "--binary-upgrade"} {
		for line := range strings.Lines(other.client("pg_dump", option)) {
			if strings.Contains(line, "barnabas_") && !strings.HasPrefix(line, "--") {
				t.Errorf("%s: %s", option, line)
			}
		}
	}
}

func TestTriggerIsRemovedWithoutTheUsersFunctions(t *testing.T) {
	t.Parallel()
	db := server(t)
	if _, err := db.SQL(db.Name, "create user capture superuser password 'capture-password'"); err != nil {
		t.Fatal(err)
	}
	for name, removal := range map[string]string{
		"publication": "drop publication dbz_publication",
		"user":        "drop owned by capture",
		"function":    onTrigger("alter extension plpgsql drop function %I()") + onTrigger("drop function %I() cascade"),
	} {
		t.Run(name, func(t *testing.T) {
			k := run(t, db, "create function own() returns void language plpgsql as 'begin end'", "database.user=capture", "database.password=capture-password")
			k.stop()
			k.sql("create publication unrelated; drop publication unrelated")
			k.expectTriggers("1")
			k.sql("%s", removal)
			k.expectTriggers("0")
			if got := k.sql("select string_agg(proname, ' ') from pg_proc where proname ~ '^(own$|barnabas)'"); got != "own" {
				t.Errorf("the functions are %s", got)
			}
		})
	}
}

func TestOverlappingMigrationSucceedsAndItsGapIsNotSilent(t *testing.T) {
	t.Parallel()
	db := server(t)
	const both, other = "table.include.list=public.t,public.other", "begin; create table other (id int primary key)"
	t.Run("statement timeout", func(t *testing.T) {
		k := run(t, db, twoRows, both)
		k.untilStreaming()
		k.Commit()
		k.stop()
		first := k.session(other)
		k.sql("set statement_timeout = 1500;" + swapT + "delete from t where id = 1")
		check(t, first.Exec(t.Context(), "commit").Close())
		k.sql("create role later; alter table t owner to later")
		k.await("pg_stat_get_tuples_deleted('t'::regclass) > 0")
		k.start()
		k.expectFatal("event.processing.failure.handling.mode=warn")
	})
	t.Run("deadlock", func(t *testing.T) {
		k := run(t, db, "create table shared (id int)", both)
		k.untilStreaming()
		k.Commit()
		k.stop()
		second := k.session("begin; lock table shared")
		first := k.session(other).Exec(t.Context(), "lock table shared; commit")
		check(t, second.Exec(t.Context(), twoRows+"commit").Close())
		check(t, first.Close())
		k.start()
		k.expect("t r 1; t r 2")
		if len(k.Dropped) != 1 {
			t.Errorf("counted %v", k.Dropped)
		}
	})
}

func TestReaderOfATableWithoutAKeyIsNamed(t *testing.T) {
	t.Parallel()
	db := server(t)
	k := newTask(t, db, newDatabase(t, db, "create table t (id int); insert into t values (1)"))
	reader := k.session("begin; table t")
	err := k.open()
	if err == nil || connect.IsFatal(err) || !strings.Contains(err.Error(), fmt.Sprintf("(pid %d)", reader.PID())) || !strings.Contains(err.Error(), "table.exclude.list") {
		t.Fatalf("the task opens with %v", err)
	}
	check(t, reader.Exec(t.Context(), "commit").Close())
	k.start()
	k.expect("t r 1")
}

func TestTableThatTheTriggerHasPublishedCanBeAdded(t *testing.T) {
	t.Parallel()
	db := server(t)
	t.Run("restore of a schema", func(t *testing.T) {
		k := run(t, db, twoRows, onlyT)
		k.untilStreaming()
		file := filepath.Join(t.TempDir(), "dump")
		k.client("pg_dump", "-Fc", "-f", file)
		k.client("pg_restore", "-1", "--clean", "-n", "public", "-d", k.config["database.dbname"], file)
		k.sql("insert into t values (3)")
		k.expect("t r 1; t r 2; t t; t c 1; t c 2; t c 3")
	})
	t.Run("migration", func(t *testing.T) {
		k := run(t, db, "create publication other", onlyT)
		k.untilStreaming()
		k.sql(twoRows)
		k.untilChecked()
		k.sql("alter publication other add table public.t; alter publication dbz_publication add table public.t")
		k.whileStopped("insert into t values (3)")
		k.expect("t c 1; t c 2; t c 3")
		k.expectNoSnapshot()
	})
	t.Run("statement that is refused", func(t *testing.T) {
		k := run(t, db, twoRows+"create role stranger", onlyT)
		if _, err := db.SQL(k.config["database.dbname"], "set role stranger; alter publication dbz_publication add table public.t"); err == nil {
			t.Error("the statement has succeeded")
		}
		k.expectPublished("t")
	})
}
