package postgres

import (
	"cmp"
	"strings"
	"testing"

	"barnabas/connect"
)

// expectWaitForKey polls until the task asks for a restart, and fails if it emits a row of t before.
func (k *task) expectWaitForKey() {
	k.t.Helper()
	seen := len(k.Records)
	err := k.PollUntil(k.t.Context(), k.source, func() bool { return strings.Contains(summaries(k.Records[seen:]), "t ") })
	if err == nil || connect.IsFatal(err) || !strings.Contains(err.Error(), "message.key.columns") {
		k.t.Fatalf("got %s and %v", summaries(k.Records), err)
	}
	k.stop()
}

func TestRestoredTableReplacesItsCopy(t *testing.T) {
	t.Parallel()
	k := run(t, server(t), "create table t (id int primary key, code int constraint a_code unique); insert into t values (1, 10); create table u (id int); create role app; alter table t owner to app")
	k.untilStreaming()
	dump := k.client("pg_dump", "--clean", "-t", "t")
	k.sql("insert into t values (2, 20)")
	k.expect("t r 1 10; t c 2 20")
	// The task sees the database between the steps of the restore.
	var steps []string
	for step := range strings.SplitSeq(dump, "-- Name: ") {
		steps = append(steps, strings.NewReplacer(`\restrict`, "--", `\unrestrict`, "--").Replace("-- "+step))
	}
	k.sql("%s", steps[0])
	k.untilChecked()
	k.sql("insert into u values (1); %s", steps[1])
	for _, step := range steps[2:] {
		k.expectWaitForKey()
		k.sql("%s", step)
		k.start()
	}
	k.expect("t r 1 10; t c 2 20; u c 1; t t; t c 1 10")
	if id := show(field(k.Records[4].Key, "id")); id != "1" {
		t.Errorf("the key is %s", id)
	}
	k.whileStopped("insert into t values (3, 30)")
	k.expect("t r 1 10; t c 2 20; u c 1; t t; t c 1 10; t c 3 30")
}

func TestSuccessorIsTruncatedOnlyIfItBeganEmptyUnderItsName(t *testing.T) {
	t.Parallel()
	db := server(t)
	const again, read, row = "drop table t; create table t (id int primary key);", "t r 1; t r 2; ", "insert into t values (3)"
	for _, c := range []struct{ name, before, change, want, setting string }{
		{name: "created again", change: again + row, want: read + "t t; t c 3"},
		{name: "empty predecessor", before: "create table t (id int primary key)", change: again + row, want: "t c 3"},
		{name: "skipped truncations", change: again + row, want: read + "t c 3", setting: "skipped.operations=t"},
		{name: "captured shadow", change: swapT + row, want: read + "shadow c 1; shadow c 2; t c 3"},
		{name: "filled under another name", change: again + "alter table t rename to x; insert into x values (1); alter table x rename to t;" + row,
			want: read + "x c 1; t c 3"},
		{name: "attached", change: "alter table t rename to part; create table t (id int primary key) partition by list (id); alter table t attach partition part default;" + row,
			want: read + "t c 3"},
		{name: "named key", change: "drop table t; create table t (id int);" + row, want: read + "t t; t c 3", setting: "message.key.columns=public.t:id"},
		{name: "no key by decision", change: "drop table t; create table t (id int);" + row, want: read + "t t; t c 3", setting: "event.processing.failure.handling.mode=warn"},
		{name: "gone before it is read", change: "drop table t; create table t (id int);" + row + "; alter table t rename to x", want: read + "t c 3"},
	} {
		t.Run(c.name, func(t *testing.T) {
			k := run(t, db, cmp.Or(c.before, twoRows), cmp.Or(c.setting, noTombstones))
			k.untilStreaming()
			k.whileStopped(c.change)
			k.untilLast("t c 3")
			if got := summaries(k.Records); !strings.HasPrefix(got, c.want) {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
	t.Run("first rows were read by a snapshot", func(t *testing.T) {
		k := run(t, db, twoRows, onlyT)
		k.untilStreaming()
		k.whileStopped(again + "insert into t values (4)")
		k.restartWith("snapshot.mode=always")
		k.expect(read + "t r 4; t c 4")
	})
	t.Run("snapshot waits for the key", func(t *testing.T) {
		k := run(t, db, twoRows, onlyT)
		k.untilStreaming()
		k.whileStopped("drop table t; create table t as select 3 as id")
		k.expectWaitForKey()
		k.sql("alter table t add primary key (id)")
		k.start()
		k.expect(read + "t r 3")
	})
}
