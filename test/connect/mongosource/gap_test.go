package mongosource

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"

	"barnabas/internal/base/testwait"
	"barnabas/test/connect/replicaset"
)

func TestAnOpenStreamNeverSkipsWhatLeavesTheOplog(t *testing.T) {
	const pause = 5 * time.Second // more than a stream accepts without a check
	set := replicaset.Start(t, 1, "--oplogSize", "1", "--syncdelay", "1", "--setParameter", "minSnapshotHistoryWindowInSeconds=1")
	// The second task has just replaced its cursor when the oplog moves on.
	first := newTask(t, set.URI(), "database=d", documentsOnly)
	second := newTask(t, set.URI(), "database=d", documentsOnly)
	tasks := []*task{first, second}
	for _, k := range tasks {
		check(t, k.open())
	}
	run(t, set, "d", `{insert: "c", documents: [{_id: 1}]}`)
	for _, k := range tasks {
		check(t, k.pollUntil("1"))
	}
	time.Sleep(pause)
	run(t, set, "d", `{insert: "c", documents: [{_id: 2}]}`)
	for _, k := range tasks {
		check(t, k.pollUntil("2"))
		check(t, k.Poll(t.Context(), k.source))
	}
	time.Sleep(pause)
	check(t, second.Poll(t.Context(), second.source))
	check(t, second.Poll(t.Context(), second.source))

	// MongoDB 8.3 reports the loss to those two cursors, but not to this one, which has had no event.
	idle := newTask(t, set.URI(), "database=d", "collection=c", documentsOnly)
	check(t, idle.open())
	for range 4 {
		check(t, idle.Poll(t.Context(), idle.source))
	}

	paused := time.Now()
	run(t, set, "d", `{insert: "c", documents: [{_id: "gap"}]}`)
	oplog := set.Client.Database("local").Collection("oplog.rs")
	testwait.NoError(t, "the truncation of the oplog", func() error {
		run(t, set, "filler", `{insert: "c", documents: [{a: "`+strings.Repeat("a", 200_000)+`"}]}`)
		left, err := oplog.CountDocuments(t.Context(), bson.M{"ns": "d.c"})
		if err == nil && (left > 0 || time.Since(paused) <= pause) {
			err = fmt.Errorf("%d entries are left after %v", left, time.Since(paused))
		}
		return err
	})
	run(t, set, "d", `{insert: "c", documents: [{_id: "new"}]}`)
	wantFatal(t, idle.pollUntil("new"), "the oplog no longer has the connector's position")
	idle.want()
	for _, k := range tasks {
		wantFatal(t, k.pollUntil("new"), "the oplog no longer has the connector's position")
		k.want(`{"_id": 1}`, `{"_id": 2}`)
	}
}
