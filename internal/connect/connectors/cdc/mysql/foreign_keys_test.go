package mysql

import (
	"slices"
	"testing"

	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/connect/connectors/dbtest"
)

func TestStreamResumesAtTheCommitsForForeignKeys(t *testing.T) {
	onEachKind(t, func(t *testing.T, kind string) {
		s := newServer(t, kind)
		s.Do(func() {
			s.intercept = func(_ *dbtest.Session, sql string, _ []any) *dbtest.Result {
				if sql != foreignKeysQuery {
					return nil
				}
				return dbtest.Rows([]any{"d", "a", "d", "b", "k", "id"})
			}
		})
		k := s.streaming("max.batch.size=100", "tombstones.on.delete=false")
		k.Transactional = false
		s.commit("insert b 1|x", "delete a 1|x", "insert a 3|x 1|y 4|x", "insert b 2|x")
		s.statement("TRUNCATE TABLE a")
		k.Expect("b c id=1 v=x", "a d id=1", "a c id=3 v=x", "a c id=1 v=y", "a c id=4 v=x", "b c id=2 v=x", "a t")
		for _, records := range []int{1, 3, 6} {
			if !slices.ContainsFunc(k.Marks, func(m connectortest.Mark) bool { return m.Records == records }) {
				t.Errorf("no mark follows %d records", records)
			}
		}
		k.ExpectSameAfterAnyCrash(2)
	})
}
