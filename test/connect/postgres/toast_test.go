package postgres

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc/postgres"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/connect/transform"
)

// largeValues has a row whose values are all stored out of line, and a child table with the same key.
const largeValues = `create table t (id int primary key, n int, e float8[], z timestamptz[] not null, d numeric, s text, cut text);
	alter table t alter e set storage external, alter z set storage external, alter d set storage external, alter s set storage external, alter cut set storage external;
	create table child () inherits (t);
	insert into child values (1, 0, '{1}', '{}', 1, 'child', 'child');
	insert into t select 1, 0, array_agg(random()), array_agg(now()), repeat('7', 9000)::numeric, repeat('s', 3000), repeat('c', 3000) from generate_series(1, 1536);`

// compareLarge describes the large values of an event as "same", "absent", "placeholder", "null" or "other".
func compareLarge(r, original connect.Record) string {
	var words []string
	for _, name := range []string{"e", "z", "d", "s", "cut"} {
		v, found := field(r.Value, "after").Get(name)
		switch {
		case !found:
			words = append(words, "absent")
		case v.IsNull():
			words = append(words, "null")
		case v.Equal(field(original.Value, "after", name)):
			words = append(words, "same")
		case show(v) == "__debezium_unavailable_value":
			words = append(words, "placeholder")
		default:
			words = append(words, "other")
		}
	}
	return strings.Join(words, " ")
}

func TestUnchangedLargeValueIsNeverNull(t *testing.T) {
	t.Parallel()
	k := run(t, server(t), largeValues, "table.include.list=public.t", "column.truncate.to.5.chars=public.t.cut", "tombstones.on.delete=false",
		"unavailable.value.placeholder=__debezium_unavailable_value")
	k.untilStreaming()
	for _, c := range []struct {
		statements string
		events     int
		// want describes the first event that has a new row.
		want string
	}{
		{"update only t set n = 1", 1, "same same same placeholder same"},
		{"update only t set id = 2", 2, "same same same same same"},
		{"update only t set n = 2; update only t set id = 1", 3, "absent absent absent placeholder absent"},
		{"update only t set n = 3; alter table t rename to u; create table t as select id, '{1}'::float8[] e, z, d, s, cut from only u", 1, "absent absent absent placeholder absent"},
		{"drop table t; alter table u rename to t; update only t set n = 4; alter table t drop d", 1, "same same absent placeholder same"},
		{"update only t set n = 5; alter table t rename e to f", 1, "absent same absent placeholder same"},
	} {
		seen := len(k.Records)
		k.sql("%s", c.statements)
		k.untilRecords(seen + c.events)
		r := k.Records[seen]
		if field(r.Value, "op").Text() == "d" {
			r = k.Records[seen+1]
		}
		if got := compareLarge(r, k.Records[0]); got != c.want {
			t.Errorf("%s:\ngot  %s\nwant %s", c.statements, got, c.want)
		}
	}
}

func TestLargeValueIsReadOnlyWhenItsTransactionIsVisible(t *testing.T) {
	t.Parallel()
	db := server(t, "synchronous_standby_names=absent", "synchronous_commit=local")
	k := run(t, db, largeValues, "table.include.list=public.t")
	k.untilStreaming()
	ended := make(chan error, 2)
	go func() {
		_, err := db.SQL(k.config["database.dbname"], "set synchronous_commit = on; begin; update only t set e = array_fill(2, array[1000]); update only t set n = 1; commit")
		ended <- err
	}()
	k.await("count(*) = 1 from pg_stat_activity where wait_event = 'SyncRep'")
	go func() {
		// The commit goes on once the task has looked for it, or has read the table.
		const asked = "select from pg_stat_activity where pid <> pg_backend_pid() and query ~ 'FROM pg_locks|pg_typeof'"
		_, err := db.SQL(db.Name, fmt.Sprintf(`do $$ begin while not exists (%s) loop perform pg_sleep(0.01), pg_stat_clear_snapshot(); end loop; end $$;
			select pg_cancel_backend(pid) from pg_stat_activity where wait_event = 'SyncRep'`, asked))
		ended <- err
	}()
	k.untilRecords(3)
	if n := field(k.Records[2].Value, "after", "e").Len(); n != 1000 {
		t.Fatalf("the array has %d elements", n)
	}
	check(t, <-ended)
	check(t, <-ended)
}

// The first insert of the key 10 is read when another row has that key. Only the full identity has its value.
func TestLargeValuesFollowKeysThatAreReused(t *testing.T) {
	t.Parallel()
	db := server(t)
	for identity, want := range map[string]string{"full": "10A 11A 10B", "default": "11A 10B"} {
		k := run(t, db, `create table t (id int primary key, s text); alter table t alter s set storage external, replica identity `+identity+`;
			insert into t values (1, repeat('A', 4000)), (2, repeat('B', 4000))`, "snapshot.mode=no_data", "skipped.operations=d")
		k.untilStreaming()
		k.sql("begin; update t set id = 10 where id = 1; update t set id = 11 where id = 10; update t set id = 10 where id = 2; commit")
		k.untilRecords(3)
		var rows []string
		for _, r := range k.Records {
			rows = append(rows, show(field(r.Key, "id"))+show(field(r.Value, "after", "s"))[:1])
		}
		if got := strings.Join(rows, " "); !strings.HasSuffix(got, want) {
			t.Errorf("identity %s: got %s, want it to end with %s", identity, got, want)
		}
	}
}

const (
	largeText   = "create table t (id int primary key, n int, s text); alter table t alter s set storage external; insert into t values (1, 0, repeat('s', 3000));"
	smallUpdate = "update t set n = 1;"
)

func TestNoEventHasAPlaceholderByDefault(t *testing.T) {
	t.Parallel()
	db := server(t)
	const update = smallUpdate
	for _, c := range []struct{ name, before, change, want, setting string }{
		{name: "row is there", change: update, want: "u sss"},
		{name: "delete", change: update + "delete from t", want: "u NULL without s; d NULL"},
		{name: "required text", before: "alter table t alter s set not null", change: update + "delete from t", want: "u  without s; d NULL"},
		{name: "required JSON", before: "alter table t alter s type json using to_json(repeat('s', 999999)), alter s set not null", change: update + "delete from t",
			want: "u {} without s; d NULL"},
		{name: "new key", change: update + "update t set id = 2", want: "u NULL without s; d NULL; c sss"},
		{name: "new key and delete", change: "update t set id = 2; delete from t", want: "d NULL; c NULL without s; d NULL"},
		{name: "null", change: update + "update t set s = null", want: "u NULL without s; u NULL"},
		{name: "new type", change: update + "alter table t alter s type varchar", want: "u sss"},
		{name: "renamed column", change: update + "alter table t rename s to z", want: "u sss"},
		{name: "renamed key", change: update + "alter table t rename id to k", want: "u sss"},
		{name: "renamed table", change: update + "alter table t rename to u; create table t (like u)", want: "u sss"},
		{name: "dropped column", change: update + "alter table t drop s", want: "u NULL without s"},
		{name: "dropped table", change: update + "drop table t", want: "u NULL without s"},
		{name: "swap", change: update + swapT, want: "u sss"},
		{name: "new key and swap", change: "update t set id = 2;" + swapT, want: "d NULL; c sss"},
		{name: "full root", before: `alter table t rename to part; create table t (like part including all) partition by list (id);
			alter table t attach partition part default; alter table t replica identity full`, change: update, want: "u sss"},
		{name: "skipped update", change: "update t set id = 2; update t set s = null", want: "d NULL; c NULL without s", setting: "skipped.operations=u"},
		{name: "chosen placeholder", change: "update t set id = 2; delete from t", want: "d NULL; c own; d NULL", setting: "unavailable.value.placeholder=own"},
	} {
		t.Run(c.name, func(t *testing.T) {
			k := run(t, db, largeText+c.before, onlyT, noTombstones, "snapshot.mode=no_data", cmp.Or(c.setting, onlyT))
			k.untilStreaming()
			k.sql("%s", c.change)
			k.untilRecords(strings.Count(c.want, ";") + 1)
			var events []string
			for _, r := range k.Records {
				event := field(r.Value, "op").Text() + " " + strings.Replace(show(field(r.Value, "after", "s")), strings.Repeat("s", 3000), "sss", 1)
				for _, h := range r.Headers {
					if h.Key == "__barnabas.unavailable" {
						event += " without " + h.Value.Text()
					}
				}
				events = append(events, event)
			}
			if got := strings.Join(events, "; "); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
	t.Run("types without a placeholder", func(t *testing.T) {
		k := run(t, db, largeValues, onlyT, "column.truncate.to.5.chars=public.t.cut")
		k.untilStreaming()
		k.sql("update only t set n = 1; delete from only t")
		k.untilRecords(2)
		if got := compareLarge(k.Records[1], k.Records[0]); got != "null other null null null" {
			t.Error(got)
		}
	})
}

func TestUpdateThatWouldEraseALargeValueStopsTheTask(t *testing.T) {
	t.Parallel()
	db := server(t)
	if _, err := db.SQL(db.Name, "create user reader replication password 'reader-password'"); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ name, change, setting, cause string }{
		{name: "no privilege", change: "revoke select on t from reader", cause: "permission denied"},
		{name: "hidden row", change: "alter table t enable row level security", cause: "row-level security"},
		{name: "dropped key", change: "alter table t drop id", cause: "no key"},
		{name: "skipped delete", change: "delete from t", setting: "skipped.operations=d", cause: "skipped.operations"},
	} {
		t.Run(c.name, func(t *testing.T) {
			k := run(t, db, largeText+"create publication dbz_publication for table t; grant select on t to reader",
				"database.user=reader", "database.password=reader-password", "snapshot.mode=no_data", cmp.Or(c.setting, onlyT))
			k.untilStreaming()
			k.Commit()
			k.sql("%s", smallUpdate+c.change)
			err := k.PollUntil(t.Context(), k.source, func() bool { return len(k.Records) > 0 })
			if !connect.IsFatal(err) || !strings.Contains(err.Error(), c.cause) || !strings.Contains(err.Error(), "set unavailable.value.placeholder") {
				t.Fatalf("got %s and %v", summaries(k.Records), err)
			}
			k.restartWith("unavailable.value.placeholder=own")
			k.expect("t u 1 1 own")
		})
	}
}

func TestUpdateThatTransformsDropNeedsNoLargeValue(t *testing.T) {
	t.Parallel()
	db := server(t)
	k := newTask(t, db, newDatabase(t, db, largeText, "snapshot.mode=no_data", "skipped.operations=d"))
	var err error
	k.source, err = k.Open(t.Context(), transformed{
		SourceConnector: connectortest.New[connect.SourceConnector](t, postgres.Plugins(), "PostgresConnector", k.config),
		transform:       connectortest.New[connect.Transform](t, transform.Plugins(), "EventRouter", nil),
	})
	check(t, err)
	k.untilStreaming()
	k.sql(smallUpdate + "delete from t; insert into t values (2)")
	k.untilLast("t c 2 NULL NULL")
}
