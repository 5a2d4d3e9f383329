package postgres

import (
	"strings"
	"testing"
)

func TestRereadKeepsToTheRowFilter(t *testing.T) {
	t.Parallel()
	db := server(t)
	t.Run("reselection", func(t *testing.T) {
		k := run(t, db, `create table t (id int primary key, public bool, v text); alter table t replica identity full;
			create publication p for table t where (public)`, "publication.name=p", "post.processors=p", "p.type="+reselectClass)
		k.untilStreaming()
		k.sql("insert into t values (1, true, null), (2, true, null); update t set public = false, v = 'secret' where id = 1; update t set v = 'open' where id = 2")
		k.untilRecords(2)
		if got := show(field(k.Records[0].Value, "after", "v")) + " " + show(field(k.Records[1].Value, "after", "v")); got != "NULL open" {
			t.Fatal(got)
		}
	})
	// A filter for updates may name only the replica identity, so only a new filter can exclude this row.
	t.Run("TOAST", func(t *testing.T) {
		k := run(t, db, largeValues+"create publication p for table only t", "publication.name=p", "table.include.list=public.t",
			"unavailable.value.placeholder=__debezium_unavailable_value")
		k.untilStreaming()
		k.sql("update only t set n = 1")
		k.untilRecords(2)
		k.sql("update only t set n = 2; alter publication p set table only t where (id > 1); update only t set e = '{1}'")
		k.untilRecords(3)
		got := compareLarge(k.Records[1], k.Records[0]) + ", " + compareLarge(k.Records[2], k.Records[0])
		if got != "same same same placeholder placeholder, absent absent absent placeholder placeholder" {
			t.Fatal(got)
		}
	})
}

func TestRereadOfANullInventsNoValue(t *testing.T) {
	t.Parallel()
	k := run(t, server(t), largeValues+"alter table only t alter s set not null", "table.include.list=public.t", "post.processors=p", "p.type="+reselectClass,
		"unavailable.value.placeholder=__debezium_unavailable_value")
	k.untilStreaming()
	k.sql("update only t set n = 1")
	k.untilRecords(2)
	k.sql("update only t set n = 2")
	k.sql("alter table t alter s drop not null, alter z drop not null; update only t set s = null, z = null")
	k.untilRecords(4)
	// The event without z has a schema from today's catalog.
	if got := compareLarge(k.Records[2], k.Records[0]); got != "same absent same null same" {
		t.Error(got)
	}
	k.sql("update only t set s = cut, z = '{}'; alter table only t alter s set not null; update only t set n = 3")
	k.untilRecords(6)
	k.sql("update only t set n = 4")
	k.sql("alter table t alter s drop not null; update only t set s = null")
	k.untilRecords(7)
	if got := show(field(k.Records[6].Value, "after", "s")); got != "__debezium_unavailable_value" {
		t.Errorf("s is %.40q", got)
	}
}

func TestBlockingSnapshotGivesUpWithoutItsLock(t *testing.T) {
	t.Parallel()
	db := server(t, "max_prepared_transactions=1")
	k := run(t, db, "create table t (id int primary key); create table u (id int primary key); create table signals (id text primary key, type text, data text)",
		"signal.data.collection=public.signals", "snapshot.lock.timeout.ms=10")
	k.untilStreaming()
	k.sql("begin; lock table t; prepare transaction 'migration'")
	k.sql(`insert into signals values ('1', 'execute-snapshot', '{"type":"blocking","data-collections":["public.t"]}')`)
	k.until(func() bool { return strings.Contains(k.log.String(), "a blocking snapshot has failed") })
	k.sql("insert into u values (1)")
	k.untilLast("u c 1")
	k.sql("rollback prepared 'migration'")
}

func TestUnreadChangesKeepTheKeyOfTheirIdentityIndex(t *testing.T) {
	t.Parallel()
	k := run(t, server(t), "create table t (a int not null constraint old unique, b int not null); alter table t replica identity using index old")
	k.untilStreaming()
	k.sql("insert into t values (1, 2); delete from t; alter table t drop constraint old, add constraint new unique (b); alter table t replica identity using index new")
	k.untilRecords(2)
	for _, r := range k.Records {
		if got := show(field(r.Key, "a")); got != "1" {
			t.Errorf("%s has a = %s in its key", summary(r), got)
		}
	}
}
