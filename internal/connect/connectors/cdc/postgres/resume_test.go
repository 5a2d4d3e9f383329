package postgres

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/connectors/dbtest"
)

// keepLog lets a test go back to any mark.
const keepLog = "lsn.flush.mode=manual"

var partition = connect.Position{"server": "p"}

func TestEachOffsetFieldSurvivesARoundTrip(t *testing.T) {
	want := offset{commit: 1 << 40, kind: "UPDATE", xid: 1<<32 - 1, change: 3, count: 4, last: 10, micros: 5,
		history:  history{system: "7000000000000000001", timeline: timeline{id: 11, start: 12}, options: 13},
		snapshot: &snapshotPosition{table: "s.t", complete: 6, row: 7, file: 8, xmin: 9}}
	stored := want.encode()
	want.snapshot.store(stored)
	want.history.store(stored)
	k := dbtest.NewTask(t, nil)
	k.SetOffset(partition, stored)
	if got, err := parseOffset(k.Committed(partition)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v became %+v, %+v: %v", stored, got, got.snapshot, err)
	}
}

func TestStreamResumesWithEachChangeOnceAndInOrder(t *testing.T) {
	t.Parallel()
	for _, settings := range [][]string{{"max.batch.size=1"}, {"max.batch.size=3"}, {"provide.transaction.metadata=true"}} {
		s := newServer(t)
		k := s.streaming(append(settings, keepLog)...)
		s.commit("insert a 1 x")
		s.commit("copy b 1 x", "copy b 2 x", "insert b 3 x", "insert secret 1 x", "copy b 4 x", "insert b 5 x", "message in", "update a 1 1 ?", "update a 1 2 y", "delete b 2")
		s.emitMessage("out")
		s.commit("truncate b", "insert a 9 end")
		want := []string{"BEGIN", "a c id=1 v=x", "END 1",
			"BEGIN", "b c id=1 v=x", "b c id=2 v=x", "b c id=3 v=x", "b c id=4 v=x", "b c id=5 v=x", "message m prefix=in",
			"a u id=1 v=__debezium_unavailable_value", "a d id=1", "a tombstone id=1", "a c id=2 v=y", "b d id=2", "b tombstone id=2", "END 10",
			"message m prefix=out", "BEGIN", "b t", "a c id=9 v=end", "END 2"}
		if !strings.Contains(settings[0], "metadata") {
			want = slices.DeleteFunc(want, func(event string) bool { return event == "BEGIN" || strings.HasPrefix(event, "END") })
		}
		k.Expect(want...)
		k.ExpectSameAfterAnyCrash(1)
	}
}

func TestPartialOffsetOfAnotherTransactionSkipsNothing(t *testing.T) {
	s := newServer(t)
	k := s.streaming()
	k.Stop()
	k.SetOffset(partition, position{commit: s.end, kind: "INSERT", xid: 5, change: s.end + 1000, count: 1}.encode())
	s.commit("insert a 1 x", "insert a 2 x")
	s.Do(func() { s.end += 1000 })
	k.Expect("a c id=1 v=x", "a c id=2 v=x")
}

// awaitSlot waits for a condition, which it checks under the server's lock.
func (s *fakeServer) awaitSlot(condition func() bool) {
	s.Helper()
	testwait.Until(s, "the expected status message", func() (holds bool) {
		s.Do(func() { holds = condition() })
		return holds
	})
}

// confirmed returns the slot's position after the task has sent further status messages.
func (s *fakeServer) confirmed() (at lsn) {
	s.Helper()
	s.Do(func() { s.reports = 0 })
	s.awaitSlot(func() bool { return s.reports >= 20 })
	s.Do(func() { at = s.slot.confirmed })
	return at
}

func TestSlotIsConfirmedOnlyUpToTheCommittedOffset(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	k := s.streaming("status.update.interval.ms=1")
	start := s.end
	s.commit("insert a 1 x")
	first := s.end
	s.commit("insert a 2 x", "insert a 3 x")
	s.commit("insert a 4 x")
	k.Expect("a c id=1 v=x", "a c id=2 v=x", "a c id=3 v=x", "a c id=4 v=x")
	if at := s.confirmed(); at != start {
		t.Fatalf("confirmed %v while Kafka has nothing after %v", at, start)
	}
	k.SetOffset(partition, position{commit: s.end + 1000}.encode())
	if at := s.confirmed(); at != start {
		t.Fatalf("confirmed %v, the offset of another task", at)
	}
	for _, mark := range k.Marks {
		if mark.Records == 3 {
			k.SetOffset(partition, mark.Offset)
			break
		}
	}
	s.awaitSlot(func() bool { return s.slot.confirmed != start })
	if at := s.confirmed(); at != first {
		t.Fatalf("confirmed %v within the transaction after %v", at, first)
	}
}

func TestCloseConfirmsOnlyTheCommittedOffset(t *testing.T) {
	s := newServer(t)
	k := s.streaming("status.update.interval.ms=3600000")
	s.commit("insert a 1 x")
	first := s.end
	s.commit("insert a 2 x")
	s.commit("insert a 3 x")
	k.Expect("a c id=1 v=x", "a c id=2 v=x")
	k.Commit()
	k.Expect("a c id=1 v=x", "a c id=2 v=x", "a c id=3 v=x")
	k.Stop()
	s.awaitSlot(func() bool { return s.slot.confirmed >= first })
	k.From(3).Expect("a c id=1 v=x", "a c id=2 v=x", "a c id=3 v=x")
}

func TestIdleTaskReleasesTheLog(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	k := s.streaming("status.update.interval.ms=1")
	s.commit("insert secret 1 x")
	s.Do(func() { s.end += 1000 })
	k.Until(func() bool { return k.Marks[len(k.Marks)-1].Offset["lsn_commit"] == int64(s.end) })
	k.Commit()
	s.awaitSlot(func() bool { return s.slot.confirmed == s.end })
	if len(k.Records) > 0 {
		t.Error(k.Events())
	}
}

func TestSlotThatLacksChangesStopsTheTask(t *testing.T) {
	for cause, damage := range map[string]func(*fakeServer){
		"does not exist":                func(s *fakeServer) { s.slot = nil },
		"invalidated":                   func(s *fakeServer) { s.slot.lost = true },
		"beyond the connector's offset": func(s *fakeServer) { s.slot.confirmed++ },
		"restored or replaced":          func(s *fakeServer) { s.end = 1 << 20 },
	} {
		s := newServer(t)
		k := s.streaming()
		k.Stop()
		s.commit("insert a 1 x")
		s.Do(func() { damage(s) })
		k.ExpectFatal(cause)
		s.Do(func() { s.log = nil })
		k.Connector = s.connector("snapshot.mode=when_needed")
		k.Expect("a r id=1 v=x")
		s.commit("insert a 2 x")
		k.Expect("a r id=1 v=x", "a c id=2 v=x")
	}
}

func TestSlotMayBeAheadOfDebeziumsOffsetWhileItKeepsTheLog(t *testing.T) {
	s := &source{connector: new(connector), endAtOpen: 100}
	debezium := &offset{commit: 10, change: 20, debezium: true}
	if s.gap(&slotState{restart: 20, confirmed: 30}, debezium) != "" || s.gap(&slotState{restart: 21, confirmed: 30}, debezium) == "" {
		t.Error("the slot's restart position does not decide")
	}
	s.mismatch = "trust_offset"
	if s.gap(&slotState{restart: 20, confirmed: 30}, debezium) == "" {
		t.Error("trust_offset accepts a slot that is ahead")
	}
}

func TestSlotIsDroppedOnlyOnRequest(t *testing.T) {
	for _, drop := range []bool{false, true} {
		s := newServer(t)
		s.streaming(fmt.Sprint("slot.drop.on.stop=", drop)).Stop()
		if (s.slot == nil) != drop {
			t.Errorf("slot.drop.on.stop=%v leaves the slot %v", drop, s.slot)
		}
	}
}

var (
	someRows     = []string{"insert a 1 x", "insert a 2 x", "insert a 3 x", "insert a 4 x", "insert a 5 x", "insert b 1 x", "insert b 2 x", "insert secret 1 x"}
	someSnapshot = []string{"a r id=1 v=x", "a r id=2 v=x", "a r id=3 v=x", "a r id=4 v=x", "a r id=5 v=x", "b r id=1 v=x", "b r id=2 v=x"}
)

func TestSnapshotResumesWithEachRowOnce(t *testing.T) {
	for _, setting := range []string{"max.batch.size=1", "max.batch.size=3", "snapshot.mode=initial_only"} {
		s := newServer(t, someRows...)
		k := s.task(setting, keepLog)
		k.Expect(someSnapshot...)
		if last := k.Marks[len(k.Marks)-1].Offset; !maps.Equal(k.Committed(partition), last) || last["snapshot"] != nil {
			t.Errorf("the snapshot ends with the offset %v", k.Committed(partition))
		}
		k.ExpectSameAfterAnyCrash(0)
		if setting != "snapshot.mode=initial_only" {
			s.commit("insert a 6 x")
			k.Expect(append(slices.Clip(someSnapshot), "a c id=6 v=x")...)
		}
	}
}

func TestSnapshotThatIsCutOffResumes(t *testing.T) {
	s := newServer(t, someRows...)
	s.intercept = func(session *dbtest.Session, sql string, args []any) *dbtest.Result {
		if !strings.Contains(sql, "ctid FROM") {
			return nil
		}
		s.intercept = nil
		r := session.Run(sql, args)
		r.Rows = r.Rows[:3]
		r.Err = dbtest.Error{State: "57014"}
		return r
	}
	k := s.task()
	if err := k.Try(k.Has("b r id=2 v=x")); err == nil || connect.IsFatal(err) {
		t.Fatalf("%v after %s", err, k.Events())
	}
	k.Stop()
	k.From(len(k.Marks)).Expect(someSnapshot...)
}

func TestSnapshotResumesAfterTheTablesHaveChanged(t *testing.T) {
	for name, change := range map[string]func(*fakeServer){
		"rows move to earlier places": func(s *fakeServer) { s.commit("delete a 1", "update a 5 5 ?", "update a 2 2 y", "update b 2 2 y") },
		"the table is rewritten": func(s *fakeServer) {
			s.Do(func() {
				s.file++
				table := s.Tables["a"]
				table.Rows = slices.Clone(table.Rows)
				slices.Reverse(table.Rows)
				for i, row := range table.Rows {
					table.Rows[i] = maps.Clone(row)
					table.Rows[i]["ctid"] = ctid(i)
				}
				s.Tables["a"] = table
			})
		},
		"an earlier table is captured": func(s *fakeServer) {
			s.create("A", "id", "v")
			s.Do(func() { s.apply("insert", "A", []string{"1", "x"}) })
		},
	} {
		for records := 1; records < len(someSnapshot)-1; records++ {
			s := newServer(t, someRows...)
			k := s.task()
			k.Expect(someSnapshot[:records]...)
			k.Stop()
			k.Commit()
			change(s)
			// A second crash must not forget what the first attempt could not see.
			k.Polls(1)
			k.Stop()
			s.commit("insert b 9 end")
			k.Until(k.Has("b c id=9 v=end"))
			k.Stop()
			if !slices.Contains(k.Summaries(), "a r id=5 v=x") {
				t.Fatalf("%s: no event has the value of the last row: %s", name, k.Events())
			}
			s.commit("update a 5 5 z")
			k.Until(k.Has("a u id=5 v=z"))
			s.expectCopy(k, "A", "a", "b")
			k.Stop()
		}
	}
}

func TestLogStartsWhereTheSnapshotEnds(t *testing.T) {
	s := newServer(t, "insert a 1 x")
	s.after("CREATE_REPLICATION_SLOT", "update a 1 1 y", "insert a 2 x")
	k := s.task(keepLog)
	k.Expect("a r id=1 v=x", "a u id=1 v=y", "a c id=2 v=x")
	k.Stop()

	// The slot now exists, and no offset does.
	s.commit("delete a 2")
	s.after("CREATE_REPLICATION_SLOT", "insert a 3 x")
	k = s.task(keepLog)
	k.Expect("a r id=1 v=y", "a c id=3 v=x")
	k.Stop()

	// Without transactions, the row that has been deleted may be in Kafka.
	k = s.task(keepLog)
	k.Transactional = false
	k.Until(k.Has("a c id=3 v=x"))
	if !slices.Contains(k.Summaries(), "a d id=2") {
		t.Errorf("the delete is missing: %s", k.Events())
	}
}

func TestSnapshotReadsOnlyWhatIsSelected(t *testing.T) {
	s := newServer(t, someRows...)
	s.filter = "id = 2"
	s.task("column.exclude.list=public.a.v", "column.mask.with.2.chars=public.b.v").Expect("a r id=2", "b r id=2 v=**")
	s.task("snapshot.include.collection.list=public.b").Expect("b r id=2 v=x")
	s.task("snapshot.select.statement.overrides=public.a", "snapshot.select.statement.overrides.public.a=SELECT v, id FROM a WHERE id > 4").
		Expect("a r id=5 v=x", "b r id=2 v=x")
}

const (
	snapshotOfA = `insert signals 1 execute-snapshot {"data-collections":["public.a"]}`
	signalEvent = `signals c id=1 type=execute-snapshot data={"data-collections":["public.a"]}`
)

func TestIncrementalSnapshotResumesWithEachRowOnce(t *testing.T) {
	t.Parallel()
	s := newServer(t, "insert a 4 x", "insert a 10 x", "insert a 2 x", "insert a 1 x", "insert a 3 x")
	k := s.streaming(keepLog, "incremental.snapshot.chunk.size=2")
	s.commit(snapshotOfA)
	k.Expect(signalEvent, "a r id=1 v=x", "a r id=2 v=x", "a r id=3 v=x", "a r id=4 v=x", "a r id=10 v=x")
	k.ExpectSameAfterAnyCrash(1)
}

func TestIncrementalSnapshotKeepsBothFilters(t *testing.T) {
	t.Parallel()
	s := newServer(t, someRows...)
	s.filter = "id > 2"
	k := s.streaming()
	s.commit(`insert signals 1 execute-snapshot {"data-collections":["public.(a|secret)"],"additional-conditions":[{"data-collection":"public.a","filter":"id<>4"}]}`)
	k.Until(k.Has("a r id=5 v=x"))
	if got := k.Summaries()[1:]; !slices.Equal(got, []string{"a r id=3 v=x", "a r id=5 v=x"}) {
		t.Error(got)
	}
}

func TestChunkWaitsForTheChangesThatItMayHaveMissed(t *testing.T) {
	t.Parallel()
	s := newServer(t, someRows[:3]...)
	k := s.streaming()
	s.after("<=", "update a 1 1 y", "delete a 2")
	s.commit(snapshotOfA)
	k.Expect(signalEvent, "a u id=1 v=y", "a d id=2", "a tombstone id=2", "a r id=3 v=x")
}

func TestChunkWaitsUntilEmittedChangesAreVisible(t *testing.T) {
	t.Parallel()
	s := newServer(t, someRows[:2]...)
	k := s.streaming()
	s.Do(func() {
		before := maps.Clone(s.Tables)
		checks := 0
		s.intercept = func(session *dbtest.Session, sql string, _ []any) *dbtest.Result {
			switch {
			case checks == 3:
			case strings.HasPrefix(sql, "SELECT transactionid"):
				checks++
				return dbtest.Rows([]any{s.xid - 1})
			case strings.HasPrefix(sql, "BEGIN"):
				session.View = before
			}
			return nil
		}
		s.commitLocked("update a 1 1 y", snapshotOfA)
	})
	k.Expect("a u id=1 v=y", signalEvent, "a r id=1 v=y", "a r id=2 v=x")
}
