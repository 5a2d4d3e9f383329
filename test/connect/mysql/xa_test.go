package mysql

import (
	"fmt"
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/test/kit"
)

func TestSnapshotDoesNotStartDuringAPreparedXATransaction(t *testing.T) {
	onOwnServers(t, func(t *testing.T, db *kit.Database) {
		k := newTask(t, db, oneRow, "snapshot.lock.timeout.ms=1000")
		k.sql("XA START 'a'; INSERT INTO t VALUES (2, 2); XA END 'a'; XA PREPARE 'a'")
		if err := k.open(); err == nil || connect.IsFatal(err) || !strings.Contains(err.Error(), "XA RECOVER") {
			t.Fatalf("fatal: %v, error: %v", connect.IsFatal(err), err)
		}
		k.sql("XA COMMIT 'a'")
		k.start()
		k.expect("t r id=1 v=1; t r id=2 v=2")
		if db.Kind == "mysql" {
			k = newTask(t, db, oneRow, "database.user=$db", "database.password=secret")
			k.sql(fmt.Sprintf("CREATE USER %s IDENTIFIED BY 'secret'; GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO %[1]s", k.database))
			k.expectFatal("XA_RECOVER_ADMIN")
			k.sql("GRANT XA_RECOVER_ADMIN ON *.* TO " + k.database)
			k.start()
			k.expect("t r id=1 v=1")
		}
	})
}
