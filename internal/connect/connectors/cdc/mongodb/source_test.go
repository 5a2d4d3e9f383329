package mongodb

import (
	"context"
	"errors"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"

	"barnabas/connect"
)

const inTransaction = `fullDocument: DOCUMENT, lsid: {id: 1}, txnNumber: NumberLong(7)`

func TestResumingAtAnyMarkGivesEachEventOnce(t *testing.T) {
	for crashAt := 1; ; crashAt++ {
		f := newServer()
		f.insert("shop.a", 1, 2, 3)
		f.insert("depot.b", 4, 5)
		k := newTask(t, f, "max.batch.size=2", "incremental.snapshot.chunk.size=2", "provide.transaction.metadata=true")
		crashed := false
		settle := func() {
			for range 15 {
				k.poll(1)
				if !crashed && len(k.Marks) > crashAt {
					crashed = true
					k.Crash(crashAt)
					must(t, k.open())
				}
			}
		}
		settle()
		f.delete("shop.a", 1)
		for id := 6; id <= 8; id++ {
			f.put("insert", "shop.a", id, "", inTransaction)
		}
		f.insert("depot.b", 9)
		f.signal("incremental", "shop.a")
		settle()
		f.signal("blocking", "shop.a|depot.b")
		settle()
		f.insert("shop.a", 10)
		settle()
		k.expect("r1 r2 r3 r4 r5 d1 -1 BEGIN0 c6 c7 c8 END3 c9 r2 r3 r6 r7 r8 r2 r3 r6 r7 r8 r4 r5 r9 c10")
		if !crashed && crashAt < 15 {
			t.Errorf("there are only %d marks", crashAt)
		}
		if !crashed || t.Failed() {
			return
		}
	}
}

func TestChangesDuringAnInterruptedSnapshotFollowIt(t *testing.T) {
	f := newServer()
	f.insert("shop.a", 1, 2, 3, 4)
	k := newTask(t, f, "max.batch.size=3")
	k.poll(2)
	k.Commit()
	f.delete("shop.a", 2)
	f.insert("shop.a", 0)
	must(t, k.open())
	k.settle()
	k.expect("r1 r2 r3 r4 d2 -2 c0")
}

// slowCommits is a task whose offsets become durable only when the test says so.
type slowCommits struct {
	connect.SourceTask
	durable bool
}

func (s *slowCommits) Committed(partition connect.Position) connect.Position {
	if !s.durable {
		return nil
	}
	return s.SourceTask.Committed(partition)
}

func TestSnapshotWaitsUntilItsPositionIsDurable(t *testing.T) {
	f := newServer()
	f.insert("shop.a", 1)
	k := newTask(t, f)
	must(t, k.open())
	s := k.running.(*source)
	worker := &slowCommits{SourceTask: s.task}
	s.task = worker
	k.poll(4)
	k.expect("")
	worker.durable = true
	k.settle()
	k.expect("r1")
}

func TestSnapshotsOfALaggingMemberHaveAllEarlierChanges(t *testing.T) {
	f := newServer()
	f.lag = 100
	f.insert("shop.a", 1, 2)
	f.idle()
	k := newTask(t, f)
	k.settle()
	for _, kind := range []string{"incremental", "blocking"} {
		f.signal(kind, "shop.a")
		f.put("update", "shop.a", 2, kind, "fullDocument: DOCUMENT")
		k.settle()
	}
	k.expect("r1 r2 u2incremental r1 r2incremental u2blocking r1 r2blocking")
}

func TestPositionThatTheOplogLacksIsNeverSkipped(t *testing.T) {
	for _, mode := range []string{"initial", "no_data", "when_needed", "always"} {
		f := newServer()
		k := newTask(t, f, "snapshot.mode="+mode)
		k.settle()
		f.insert("shop.a", 1, 2)
		f.oldest = len(f.oplog)
		err := k.Poll(t.Context(), k.running)
		if mode == "initial" || mode == "no_data" {
			expectFatal(t, err, "snapshot.mode=when_needed")
			continue
		}
		must(t, err)
		k.Commit()
		must(t, k.open())
		k.settle()
		f.insert("shop.a", 3)
		k.settle()
		k.expect("r1 r2 c3")
	}
}

func TestInterruptedSnapshotChecksItsPositionFirst(t *testing.T) {
	f := newServer()
	f.insert("shop.a", 1, 2, 3)
	k := newTask(t, f, "max.batch.size=2")
	k.poll(2)
	k.Commit()
	f.idle()
	f.oldest = len(f.oplog)
	expectFatal(t, k.open(), "the oplog does not have")
	k.settings = append(k.settings, "snapshot.mode=when_needed")
	k.settle()
	k.expect("r1 r1 r2 r3")
}

func TestIdleOffsetFollowsTheOplog(t *testing.T) {
	f := newServer()
	k := newTask(t, f)
	k.settle()
	f.idle()
	f.idle()
	k.settle()
	marks := len(k.Marks)
	k.settle()
	if len(k.Marks) != marks {
		t.Errorf("%d marks repeat the offset", len(k.Marks)-marks)
	}
	k.Commit()
	f.oldest = len(f.oplog)
	f.insert("shop.a", 1)
	must(t, k.open())
	k.settle()
	k.expect("c1")
}

func TestReplacedCollectionOrFilterStartsAgain(t *testing.T) {
	const overrides = "snapshot.collection.filter.overrides"
	for _, change := range []func(*task){
		func(k *task) { k.server.uuids["shop.a"] = "second" },
		func(k *task) { k.settings = append(k.settings, overrides+"=shop.a", overrides+".shop.a={}") },
	} {
		f := newServer()
		f.insert("shop.a", 1, 2, 3)
		k := newTask(t, f, "max.batch.size=3")
		k.poll(2)
		k.Commit()
		change(k)
		must(t, k.open())
		k.settle()
		k.expect("r1 r2 r1 r2 r3")
	}
}

func TestCollectionThatJoinsAnUnfinishedSnapshotIsRead(t *testing.T) {
	for _, key := range []string{"collection.include.list", "snapshot.include.collection.list"} {
		f := newServer()
		f.insert("shop.a", 1)
		f.insert("shop.b", 2, 3, 4)
		k := newTask(t, f, "max.batch.size=2", key+"=shop.b")
		k.poll(2)
		k.Commit()
		k.settings = append(k.settings, key+"=shop.a,shop.b")
		must(t, k.open())
		k.settle()
		k.expect("r2 r1 r2 r3 r4")
	}
}

func TestReplacedCollectionRestartsItsIncrementalSnapshot(t *testing.T) {
	f := newServer()
	f.insert("shop.a", 1, 2, 3)
	k := newTask(t, f, "snapshot.mode=no_data", "incremental.snapshot.chunk.size=2")
	k.settle()
	f.signal("incremental", "shop.a")
	k.poll(2)
	f.uuids["shop.a"] = "second"
	k.settle()
	k.expect("r1 r2 r1 r2 r3")
}

func TestChunkNeverFollowsANewerChange(t *testing.T) {
	for want, change := range map[string]func(*fakeServer){
		"u2new r1 r3": func(f *fakeServer) { f.put("update", "shop.a", 2, "new", "fullDocument: DOCUMENT") },
		"d2 -2 r1 r3": func(f *fakeServer) { f.delete("shop.a", 2) },
		"r1 r2 r3 u2": func(f *fakeServer) {
			f.put("update", "shop.a", 2, "new", `updateDescription: {updatedFields: {v: "new"}}`)
		},
		"c2 r1 r2 r3": func(f *fakeServer) { f.insert("shop.b", 2) },
	} {
		f := newServer()
		f.insert("shop.a", 1, 2, 3)
		k := newTask(t, f, "snapshot.mode=no_data")
		k.settle()
		f.afterFind = func() { change(f) }
		f.signal("incremental", "shop.a")
		k.settle()
		k.expect(want)
	}
}

func TestLargeDocumentsShortenAChunk(t *testing.T) {
	f := newServer()
	f.insert("shop.a", 1, 2, 3)
	large, err := bson.Marshal(bson.D{{Key: "_id", Value: 2}, {Key: "pad", Value: make([]byte, maxChunkBytes)}})
	must(t, err)
	f.oplog[2].document = large
	k := newTask(t, f, "snapshot.mode=no_data", "field.exclude.list=shop.a.pad")
	k.settle()
	f.signal("incremental", "shop.a")
	k.poll(2)
	k.expect("r1 r2")
	k.settle()
	k.expect("r1 r2 r3")
}

func TestOnlyAFatalErrorEndsASignalsSnapshot(t *testing.T) {
	for _, kind := range []string{"incremental", "blocking"} {
		f := newServer()
		f.insert("shop.a", 1)
		k := newTask(t, f, "snapshot.mode=no_data")
		k.settle()
		f.findError = errors.New("an election")
		f.signal(kind, "shop.a")
		if err := k.PollUntil(t.Context(), k.running, func() bool { return len(k.Marks) > 9 }); !errors.Is(err, f.findError) {
			t.Fatalf("%s: got %v", kind, err)
		}
		k.Commit()
		f.findError = nil
		must(t, k.open())
		k.settle()
		f.findError = connect.Fatal(errors.New("not authorized"))
		f.signal(kind, "shop.a")
		k.settle()
		f.insert("shop.a", 2)
		k.settle()
		k.expect("r1 c2")
		if !strings.Contains(k.log.String(), "not authorized") {
			t.Errorf("%s: the log lacks the error:\n%s", kind, &k.log)
		}
	}
}

func TestSettingsSelectEvents(t *testing.T) {
	const based = "snapshot.mode=configuration_based snapshot.mode.configuration.based."
	for settings, want := range map[string]string{
		"snapshot.mode=initial": "r1 r2 c3 d1 -1",
		"snapshot.mode=always":  "r1 r2 r1 r2 c3 d1 -1",
		"snapshot.mode=never":   "c3 d1 -1",
		"snapshot.mode=no_data capture.start.op.time=12884901889":       "c2 c3 d1 -1",
		"snapshot.mode=initial_only":                                    "r1 r2",
		based + "start.stream=true":                                     "c3 d1 -1",
		based + "snapshot.data=true":                                    "r1 r2 r1 r2",
		"skipped.operations=c tombstones.on.delete=false":               "r1 r2 d1",
		"database.include.list=sho":                                     "",
		"database.exclude.list=SHOP":                                    "r2 c3",
		"collection.include.list=s.*":                                   "r1 d1 -1",
		"filters.match.mode=literal collection.exclude.list=depot.b":    "r1 d1 -1",
		"filters.match.mode=literal collection.include.list=Shop.a,s.*": "",
		"snapshot.include.collection.list=depot.b":                      "r2 c3 d1 -1",
	} {
		f := newServer()
		f.insert("shop.a", 1)
		f.insert("depot.b", 2)
		f.insert("admin.users", 8)
		f.insert("shop.system.js", 9)
		k := newTask(t, f, strings.Fields(settings)...)
		ended, cancel := context.WithCancel(t.Context()) // so that a task without a stream does not wait
		cancel()
		for round := range 2 {
			must(t, k.open())
			for i := range 10 {
				if round == 1 && i == 5 {
					f.insert("depot.b", 3)
				}
				must(t, k.Poll(ended, k.running))
				if round == 1 && i == 5 {
					f.delete("shop.a", 1)
				}
			}
			k.Commit()
		}
		if got := k.summary(); got != want {
			t.Errorf("%s: got %q, want %q", settings, got, want)
		}
	}
}

func TestTransactionEndsWhenTheStreamIsPastIt(t *testing.T) {
	f := newServer()
	k := newTask(t, f, "provide.transaction.metadata=true")
	k.settle()
	f.put("insert", "shop.a", 1, "", inTransaction)
	k.settle()
	k.expect("BEGIN0 c1")
	f.idle()
	k.settle()
	k.Commit()
	must(t, k.open())
	f.insert("shop.a", 2)
	k.settle()
	k.expect("BEGIN0 c1 END1 c2")
}

func TestHeartbeatIsCoveredByAMark(t *testing.T) {
	k := newTask(t, newServer(), "heartbeat.interval.ms=3600000")
	k.settle()
	if len(k.Records) != 1 || k.Records[0].Topic != "__debezium-heartbeat.p" || k.Marks[len(k.Marks)-1].Records != 1 {
		t.Errorf("records %v, marks %v", k.Records, k.Marks)
	}
}

func TestEventsThatCannotBeConverted(t *testing.T) {
	f := newServer()
	k := newTask(t, f, "field.renames=shop.a._id:v")
	k.settle()
	k.Commit()
	f.insert("shop.a", 1)
	f.insert("shop.b", 2)
	expectFatal(t, k.Poll(t.Context(), k.running), "the field v exists")
	k.settings = append(k.settings, "event.processing.failure.handling.mode=warn")
	must(t, k.open())
	k.settle()
	k.expect("c2")
	f.oplog = append(f.oplog, entry{event: parse(`{operationType: "insert"}`)})
	expectFatal(t, k.Poll(t.Context(), k.running), "cursor.pipeline must keep")
}
