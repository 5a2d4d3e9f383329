package postgres

import (
	"slices"
	"testing"

	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/connect/connectors/dbtest"
)

func TestStreamResumesAtTheCommitsForForeignKeys(t *testing.T) {
	t.Parallel()
	s := newServer(t, "insert a 1 x", "insert a 2 x", "insert b 1 x")
	s.Do(func() {
		s.intercept = func(_ *dbtest.Session, sql string, _ []any) *dbtest.Result {
			if sql != foreignKeysQuery {
				return nil
			}
			return dbtest.Rows([]any{"public", "a", "public", "b", "k", "id"})
		}
	})
	k := s.streaming(keepLog, "max.batch.size=100", "tombstones.on.delete=false")
	k.Transactional = false
	s.commit("update b 1 1 y", "delete a 1", "copy a 3 x", "copy a 1 y", "update b 1 1 z", "truncate a")
	k.Expect("b u id=1 v=y", "a d id=1", "a c id=3 v=x", "a c id=1 v=y", "b u id=1 v=z", "a t")
	for _, records := range []int{1, 3, 5} {
		if !slices.ContainsFunc(k.Marks, func(m connectortest.Mark) bool { return m.Records == records }) {
			t.Errorf("no mark follows %d records", records)
		}
	}
	k.ExpectSameAfterAnyCrash(1)
}
