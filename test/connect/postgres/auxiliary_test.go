package postgres

import (
	"strings"
	"testing"
)

func TestTroubleInAnAuxiliaryTableDoesNotStopCapture(t *testing.T) {
	t.Parallel()
	db := server(t)
	t.Run("signal table with a fourth column", func(t *testing.T) {
		k := run(t, db, oneTable+"create table signals (id text primary key, type text, data text, created_at timestamp default now())", "signal.data.collection=public.signals")
		k.untilStreaming()
		k.sql(`insert into signals values ('1', 'execute-snapshot', '{"data-collections": ["public.a"]}')`)
		k.untilLast("a r 1")
	})
	for name, query := range map[string]string{
		"duplicate key":      "insert into a values (1)",
		"failed transaction": "begin; insert into a values (1); commit",
		"locked table":       "insert into beats values (1)",
	} {
		t.Run(name, func(t *testing.T) {
			k := run(t, db, oneTable+"create table beats (id int)", "heartbeat.interval.ms=3600000", "heartbeat.action.query="+query)
			go func() {
				_, _ = db.SQL(k.config["database.dbname"], "begin; lock beats in share mode; select pg_sleep(600)")
			}() // ends with the server
			k.await("count(*) = 1 from pg_stat_activity where wait_event = 'PgSleep' and datname = current_database()")
			k.untilStreaming()
			k.sql("insert into a values (2)")
			k.untilLast("a c 2")
			if !strings.Contains(k.log.String(), "heartbeat.action.query has failed") {
				t.Error(k.log.String())
			}
		})
	}
}
