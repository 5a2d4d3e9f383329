package postgres

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/internal/base/testwait"
)

const (
	reselectClass = "io.debezium.processors.reselect.ReselectColumnsPostProcessor"
	signalTable   = "create table signals (id serial primary key, type text not null, data text);"
)

func (k *task) signalBlocking(table, filter string) {
	k.t.Helper()
	k.sql(`insert into signals (type, data) values ('execute-snapshot', $${"type": "blocking", "data-collections": ["public.%s"], `+
		`"additional-conditions": [{"data-collection": ".*", "filter": "%s"}]}$$)`, table, filter)
}

func (k *task) reads() int { return strings.Count(summaries(k.Records), " r ") }

// The task is killed after every Poll that has rows, and the tables change on both sides of its position.
func TestBlockingSnapshotSurvivesKillsAndChanges(t *testing.T) {
	t.Parallel()
	k := run(t, server(t), signalTable+`create table a (id int primary key, v int); create table b (like a including all);
		insert into a select generate_series(1, 30), 0; insert into b select * from a`,
		"snapshot.mode=no_data", "signal.data.collection=public.signals", "max.batch.size=12", "tombstones.on.delete=false")
	k.signalBlocking("[ab]", "")
	complete := func() bool { return strings.Contains(k.log.String(), "the blocking snapshot is complete") }
	kills := 0
	for ; !complete() && kills < 30; kills++ {
		before := k.reads()
		k.until(func() bool { return k.reads() > before || complete() })
		k.sql("update a set v = v + 1 where id in (2, 29); delete from b where id = %d; insert into a values (-%[1]d, 0)", 3*kills+1)
		k.stop()
		k.Crash(len(k.Marks))
		k.start()
	}
	k.sql("insert into a values (100, 0)")
	k.untilLast("a c 100 0")
	rows := map[string]string{}
	for _, r := range k.Records {
		if parts := strings.Fields(summary(r)); parts[1] == "d" {
			delete(rows, parts[0]+parts[2])
		} else if len(parts[0]) == 1 {
			rows[parts[0]+parts[2]] = parts[0] + parts[2] + "=" + parts[3]
		}
	}
	want := strings.Fields(k.sql("select 'a' || id || '=' || v from a union all select 'b' || id || '=' || v from b"))
	slices.Sort(want)
	if got := slices.Sorted(maps.Values(rows)); !slices.Equal(got, want) || kills < 4 || kills == 30 {
		t.Errorf("after %d kills:\ngot  %v\nwant %v", kills, got, want)
	}
	if state := k.offset()["incremental_snapshot_state"]; state != nil {
		t.Errorf("the offset still has %v", state)
	}
}

func TestReplicationConnectionOutlastsBlockingSnapshot(t *testing.T) {
	t.Parallel()
	k := run(t, server(t, "wal_sender_timeout=2s"), signalTable+"create table t (id int primary key); insert into t values (1), (2); create table big (v text)",
		"snapshot.mode=no_data", "signal.data.collection=public.signals")
	k.signalBlocking("t", "select id from t, pg_sleep(5)")
	k.untilLogged("taking a snapshot")
	// The backlog is larger than the buffers of the connection.
	k.sql("insert into big select repeat('x', 1000) from generate_series(1, 20000); insert into t values (3)")
	k.untilLast("t c 3")
	if k.reads() != 2 || summary(k.Records[2]) != "t r 2" {
		t.Errorf("got %s", summaries(k.Records[:3]))
	}
}

func TestMistakeInBlockingSnapshotEndsOnlyIt(t *testing.T) {
	t.Parallel()
	k := run(t, server(t), signalTable+"create table t (id int primary key); insert into t values (-1); create sequence s", "signal.data.collection=public.signals")
	k.untilStreaming()
	for i, filter := range []string{"select missing from t", "select nextval('s') as id", "select 1; delete from t", "select 1 / 0"} {
		k.log = testwait.Log{}
		k.signalBlocking("t", filter)
		k.untilLogged("a blocking snapshot has failed")
		k.sql("insert into t values (%d)", i)
		k.untilLast(fmt.Sprint("t c ", i))
	}
}

func TestReselectFailsOnRequest(t *testing.T) {
	t.Parallel()
	k := run(t, server(t), "create table t (id int primary key, v int)", "post.processors=p", "p.type="+reselectClass, "p.reselect.error.handling.mode=fail")
	k.untilStreaming()
	k.sql("insert into t values (1, null); delete from t")
	if err := k.failure(); !connect.IsFatal(err) || !strings.Contains(err.Error(), "public.t.v") {
		t.Fatal(err)
	}
}
