package postgres

import (
	"fmt"
	"strings"
	"testing"

	"barnabas/internal/connect/connectors/dbtest"
)

func TestRepeatsOfAKeyAreTheSameAfterACrash(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	k := s.streaming(keepLog)
	s.commit("insert a 1 x", "update a 1 1 y", "update a 1 1 z")
	s.commit("update a 1 1 end")
	events := []string{"a c id=1 v=x", "a u id=1 v=y", "a u id=1 v=z", "a u id=1 v=end"}
	k.Expect(events...)
	k.Stop()
	for marks := 1; marks <= len(k.Marks); marks++ {
		next := k.From(marks)
		if len(next.Records) < len(events) {
			next.Expect(events...)
			next.Stop()
		}
		if got := fmt.Sprint(dbtest.Repeats(next.Records)); got != "[0 1 2 0]" {
			t.Errorf("after %d marks the repeats are %s", marks, got)
		}
	}
}

func TestBlockingSnapshotIsAtTheLastCommitOfTheNextTransaction(t *testing.T) {
	t.Parallel()
	s := newServer(t, "insert a 1 x")
	k := s.streaming("status.update.interval.ms=20")
	k.Polls(1)
	signal := blockingSignal("")
	s.Do(func() {
		// The signal's transaction seems to be running, which delays the snapshot until the keepalive has moved the offset.
		s.intercept = func(_ *dbtest.Session, sql string, _ []any) *dbtest.Result {
			if strings.Contains(sql, "FROM pg_locks") {
				return dbtest.Rows([]any{s.xid - 1})
			}
			return nil
		}
		s.commitLocked(signal)
		s.end += 1000 // Only a keepalive reports this part of the log.
	})
	k.Until(func() bool { return k.Marks[len(k.Marks)-1].Offset["lsn_commit"] == int64(s.end) })
	s.Do(func() { s.intercept = nil })
	k.Expect(eventOf(signal), "a r id=1 v=x")
	s.commit("update a 1 1 y")
	k.Until(k.Has("a u id=1 v=y"))
	snapshot, _ := k.Records[1].Value.Get("source")
	position, _ := snapshot.Get("lsn")
	update, _ := k.Records[2].Value.Get("source")
	sequence, _ := update.Get("sequence")
	var lastCommit int64
	if _, err := fmt.Sscanf(sequence.Text(), `["%d"`, &lastCommit); err != nil || position.Int() != lastCommit {
		t.Errorf("the snapshot is at %d, and the next change has the sequence %s", position.Int(), sequence.Text())
	}
}
