package mongosource

import (
	"slices"
	"strings"
	"testing"

	"barnabas/test/connect/replicaset"
)

func TestShardedCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts four servers")
	}
	cluster, uri := replicaset.StartSharded(t, "a", "b")
	run(t, cluster, "admin", `{enableSharding: "d", primaryShard: "a"}`, `{shardCollection: "d.c", key: {k: 1}}`,
		`{split: "d.c", middle: {k: 10}}`, `{moveChunk: "d.c", find: {k: 10}, to: "b"}`)
	run(t, cluster, "d", `{insert: "c", documents: [{_id: 1, k: 1}, {_id: 2, k: 12}]}`)
	settings := []string{"database=d", "collection=c", "startup.mode=copy_existing", "poll.max.batch.size=1", `pipeline=[{$project: {ns: 1, documentKey: 1}}]`}
	k := newTask(t, uri, settings...)
	check(t, k.open())
	check(t, k.PollUntil(t.Context(), k.source, func() bool { return len(k.Records) >= 2 }))
	run(t, cluster, "d", `{insert: "c", documents: [{_id: 3, k: 13}]}`, `{insert: "c", documents: [{_id: 4, k: 4}]}`)
	run(t, cluster, "admin", `{moveChunk: "d.c", find: {k: 1}, to: "b"}`)
	run(t, cluster, "d", `{delete: "c", deletes: [{q: {_id: 1, k: 1}, limit: 1}]}`, `{drop: "c"}`, `{insert: "c", documents: [{_id: "last"}]}`)
	check(t, k.pollUntil("last"))
	all := documentKeys(k)
	slices.Sort(all[:2]) // the copy reads the shards in any order
	want := []string{`{"_id": 1}`, `{"_id": 2}`, `{"k": 13, "_id": 3}`, `{"k": 4, "_id": 4}`, `{"k": 1, "_id": 1}`, "drop", `{"_id": "last"}`}
	if !slices.Equal(all, want) {
		t.Fatalf("got the keys %q, want %q", all, want)
	}
	resumed := map[int]bool{}
	for _, mark := range k.Marks {
		if mark.Offset["copy"] != nil || mark.Records == len(want) || resumed[mark.Records] {
			continue
		}
		resumed[mark.Records] = true
		again := newTask(t, uri, settings...)
		again.SetOffset(mark.Partition, mark.Offset)
		check(t, again.open())
		check(t, again.pollUntil("last"))
		if got := documentKeys(again); !slices.Equal(got, want[mark.Records:]) {
			t.Errorf("after %d records a new task gets %q", mark.Records, got)
		}
		again.close()
	}
	if len(resumed) != len(want)-2 {
		t.Errorf("tasks have resumed only at %v", resumed)
	}
}

// documentKeys returns the keys of the records, with "drop" for one that is a resume token.
func documentKeys(k *task) (keys []string) {
	for _, r := range k.Records {
		key := r.Key.Text()
		if strings.Contains(key, "_data") {
			key = "drop"
		}
		keys = append(keys, key)
	}
	return keys
}
