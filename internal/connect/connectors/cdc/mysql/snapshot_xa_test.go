package mysql

import (
	"strings"
	"testing"

	"barnabas/internal/connect/connectors/dbtest"
)

func TestSnapshotWaitsForAPreparedXATransaction(t *testing.T) {
	onEachKind(t, func(t *testing.T, kind string) {
		// The transaction is listed before the view starts, after it, or never.
		for _, listedAt := range []int{1, 2, 0} {
			s := newServer(t, kind, "insert a 1|x")
			lists := 0
			commits := 0
			s.Do(func() {
				s.intercept = func(_ *dbtest.Session, sql string, _ []any) *dbtest.Result {
					if strings.HasPrefix(sql, "SHOW GLOBAL STATUS") {
						return dbtest.Rows([]any{"Com_xa_commit", commits})
					}
					if sql != "XA RECOVER" {
						return nil
					}
					lists++
					if lists == listedAt {
						return dbtest.Rows([]any{1, 1, 0, "x"})
					}
					if commits == 0 && lists > max(listedAt, 1) {
						commits++
						table := s.Tables["a"]
						table.Rows = []dbtest.Row{table.Rows[0], {"id": "2", "v": "x"}}
						s.Tables["a"] = table
					}
					return nil
				}
			})
			s.task().Expect("a r id=1 v=x", "a r id=2 v=x")
		}
	})
}

func TestSteadyXATransactionsCauseFewGlobalLocks(t *testing.T) {
	t.Parallel()
	for settings, most := range map[string]int{"snapshot.lock.timeout.ms=1000": 6, "snapshot.mode=no_data": 2} {
		s := newServer(t, withGTIDs)
		commits := 0
		locks := 0
		s.Do(func() {
			s.intercept = func(_ *dbtest.Session, sql string, _ []any) *dbtest.Result {
				if strings.HasPrefix(sql, "FLUSH TABLES") {
					locks++
				}
				if strings.HasPrefix(sql, "SHOW GLOBAL STATUS") {
					commits++
					return dbtest.Rows([]any{"Com_xa_commit", commits})
				}
				return nil
			}
		})
		err := s.task(settings).Try(func() bool { return true })
		s.Do(func() {
			if locks == 0 || locks > most {
				t.Errorf("%s: %d locks, want 1 to %d (%v)", settings, locks, most, err)
			}
		})
	}
}

func TestXATransactionsStopOnlyASnapshotThatReadsRows(t *testing.T) {
	for name, recovered := range map[string]*dbtest.Result{
		"prepared":     dbtest.Rows([]any{1, 1, 0, "x"}),
		"no privilege": {Err: dbtest.Error{State: "XAE03", Code: codeXAResource}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer(t, withGTIDs)
			s.Do(func() {
				s.intercept = func(_ *dbtest.Session, sql string, _ []any) *dbtest.Result {
					if strings.HasPrefix(sql, "SHOW GLOBAL STATUS") {
						return dbtest.Rows([]any{"Com_xa_prepare", 1})
					}
					if sql == "XA RECOVER" {
						return recovered
					}
					return nil
				}
			})
			const noWait = "snapshot.lock.timeout.ms=1"
			if err := s.task(noWait).Try(func() bool { return true }); err == nil || !strings.Contains(err.Error(), "XA transactions") {
				t.Errorf("snapshot.mode=initial: %v", err)
			}
			for _, mode := range []string{"no_data", "schema_only", "recovery"} {
				k := s.streaming(noWait, "snapshot.mode="+mode)
				s.commit("insert a 1|" + mode)
				k.Expect("a c id=1 v=" + mode)
				k.Stop()
			}
		})
	}
}
