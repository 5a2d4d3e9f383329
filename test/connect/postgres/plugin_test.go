package postgres

import (
	"strings"
	"testing"

	"barnabas/connect"
)

// TestSlotOfAnotherPluginIsTakenOverWithoutLoss follows the steps of the manual.
func TestSlotOfAnotherPluginIsTakenOverWithoutLoss(t *testing.T) {
	t.Parallel()
	db := server(t)
	k := newTask(t, db, newDatabase(t, db, oneTable+"select pg_create_logical_replication_slot(current_database(), 'test_decoding'); insert into a values (2)"))
	err := k.open()
	if !connect.IsFatal(err) || !strings.Contains(err.Error(), "pg_copy_logical_replication_slot") || !strings.Contains(err.Error(), "test_decoding") {
		t.Fatal(err)
	}

	noted := k.sql("create publication dbz_publication for table a; select pg_current_wal_lsn()")
	for k.sql("select restart_lsn > '%s' from pg_replication_slots", noted) != "t" {
		k.sql("update a set id = 2 where id = 2; checkpoint; select count(*) from pg_logical_slot_get_changes(current_database(), null, null)")
	}

	// The earlier client has emitted one more transaction than it has confirmed.
	k.sql("insert into a values (3)")
	commit := k.slotPosition("(select max(lsn) from pg_logical_slot_peek_changes(current_database(), null, null))")
	k.SetOffset(connect.Position{"server": "pg"}, connect.Position{"lsn": commit, "lsn_proc": commit, "lsn_commit": commit, "messageType": "COMMIT", "txId": int64(1)})
	k.sql("insert into a values (4); delete from a where id = 1")
	k.sql("select pg_copy_logical_replication_slot(current_database(), 'copy', false, 'pgoutput'); insert into a values (5)")
	k.config["slot.name"] = "copy"
	k.start()
	k.sql("select pg_drop_replication_slot(current_database()); insert into a values (6)")
	k.expect("a c 4; a d 1; a tombstone; a c 5; a c 6")
}
