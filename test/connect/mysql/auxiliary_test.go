package mysql

import (
	"strings"
	"testing"

	"barnabas/test/kit"
)

func TestTroubleInAnAuxiliaryTableDoesNotStopCapture(t *testing.T) {
	onServers(t, func(t *testing.T, db *kit.Database) {
		k := run(t, db, oneRow+"; CREATE TABLE signals (id VARCHAR(9) PRIMARY KEY, type VARCHAR(32), data TEXT, created_at DATETIME)",
			"signal.data.collection=$db.signals", "heartbeat.interval.ms=3600000", "heartbeat.action.query=INSERT INTO $db.t VALUES (1, 1)")
		k.sql("INSERT INTO t VALUES (2, 2)")
		k.untilSeen("t c id=2 v=2")
		k.sql(`INSERT INTO signals VALUES ('1', 'execute-snapshot', '{"data-collections": ["` + k.database + `.t"]}', NOW())`)
		k.untilSeen("t r id=2 v=2")
		if !strings.Contains(k.log.String(), "heartbeat.action.query has failed") {
			t.Error(k.log.String())
		}
	})
}
