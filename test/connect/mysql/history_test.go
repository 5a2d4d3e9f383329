package mysql

import (
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/test/kit"
)

// dropAdditions makes the last offset one as Debezium and release 0.2 write it.
func (k *task) dropAdditions() {
	offset := maps.Clone(k.offset())
	for _, key := range []string{"origin", "anchor", "definitions", "position_crc"} {
		delete(offset, key)
	}
	k.Marks[len(k.Marks)-1].Offset = offset
}

// whileDown stops the task and the server, runs steps, and starts the server.
func (k *task) whileDown(steps ...func() error) {
	k.t.Helper()
	k.stop()
	for _, step := range append(append([]func() error{k.db.Stop}, steps...), k.db.Start) {
		if err := step(); err != nil {
			k.t.Fatal(err)
		}
	}
}

func TestRestoredBackupIsNoticed(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"mysql", "mysql-minimal", "mariadb-minimal"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			skipMySQLIfShort(t, name)
			k := run(t, ownServer(t, name), oneRow)
			data := filepath.Clean(k.sql("SELECT @@datadir"))
			backup := data + ".backup"
			// With GTIDs, each start is that of another server, which has none of the old binlog files.
			replace := func() error {
				if name != "mysql" {
					return nil
				}
				files, err := filepath.Glob(filepath.Join(data, "binlog.*"))
				for _, file := range append(files, filepath.Join(data, "auto.cnf")) {
					if err := os.Remove(file); err != nil {
						return err
					}
				}
				return err
			}
			k.whileDown(func() error { return os.CopyFS(backup, os.DirFS(data)) }, replace)
			k.sql("INSERT INTO t VALUES (2, 2); INSERT INTO t VALUES (3, 3)")
			k.start()
			k.expect("t r id=1 v=1; t c id=2 v=2; t c id=3 v=3")
			k.until(func() bool { return k.offset()["event"] == nil })
			if name != "mysql" {
				k.sql("DO SLEEP(1)") // the binlog has times in seconds
			}

			k.whileDown(func() error { return os.RemoveAll(data) }, func() error { return os.Rename(backup, data) }, replace)
			// These take the file positions of the lost transactions and, on MariaDB, their GTIDs.
			k.sql("INSERT INTO t VALUES (7, 7); INSERT INTO t VALUES (8, 8); INSERT INTO t VALUES (9, 9)")
			expectOtherHistory(k)
			if name == "mysql" {
				k.dropAdditions()
				expectOtherHistory(k)
			}
			k.config["snapshot.mode"] = "when_needed"
			k.start()
			k.untilSeen("t r id=9 v=9")
		})
	}
}

func expectOtherHistory(k *task) {
	k.t.Helper()
	if err := k.open(); !connect.IsFatal(err) {
		k.t.Fatalf("the task opens with %v", err)
	}
	k.expectFatal("does not have the history", "snapshot.mode=when_needed")
}

// After a restore, the position of the anchor is usually within an event, where the server cannot start a dump.
func TestAnchorWithinAnEventIsAnotherHistory(t *testing.T) {
	onServers(t, func(t *testing.T, db *kit.Database) {
		k := run(t, db, oneRow)
		k.sql("INSERT INTO t VALUES (2, 2)")
		k.expect("t r id=1 v=1; t c id=2 v=2")
		k.until(func() bool { return k.offset()["event"] == nil })
		k.stop()
		fields := strings.Fields(k.offset()["anchor"].(string))
		position, err := strconv.Atoi(fields[3])
		if err != nil {
			t.Fatal(err)
		}
		fields[3] = strconv.Itoa(position + 7)
		k.offset()["anchor"] = strings.Join(fields, " ")
		expectOtherHistory(k)
	}, "mysql", "mariadb")
}

func TestOffsetWithGTIDsThatTheServerLacks(t *testing.T) {
	onServers(t, func(t *testing.T, db *kit.Database) {
		k := run(t, db, oneRow)
		k.stop()
		k.dropAdditions()
		unknown := map[string]string{"mysql": ",01010101-0101-0101-0101-010101010101:1-3", "mariadb": ",77-5-3"}[db.Kind]
		k.offset()["gtids"] = k.offset()["gtids"].(string) + unknown
		expectOtherHistory(k)
	}, "mysql", "mariadb")
}

func TestOffsetOfAnotherServerWithoutGTIDs(t *testing.T) {
	onServers(t, func(t *testing.T, db *kit.Database) {
		k := run(t, db, oneRow, "gtid.ignore.on.recovery=true")
		k.stop()
		k.dropAdditions()
		k.offset()["server_id"] = 77
		expectOtherHistory(k)
	}, "mysql-minimal", "mariadb-minimal")
}

func TestAnyMigrationDuringAStop(t *testing.T) {
	const swap = "CREATE TABLE ghost LIKE t; ALTER TABLE ghost MODIFY n BIGINT AFTER id; RENAME TABLE t TO old, ghost TO t; DROP TABLE old"
	onServers(t, func(t *testing.T, db *kit.Database) {
		for migration, second := range map[string]string{
			"ALTER TABLE t MODIFY s ENUM('refunded', 'new', 'paid')": "s=paid v=é n=2",
			"ALTER TABLE t DROP v": "s=paid n=2",
			"ALTER TABLE t MODIFY v VARCHAR(300) DEFAULT 'é', MODIFY n BIGINT COMMENT 'c'": "s=paid v=é n=2",
			swap: "n=2 s=paid v=é",
		} {
			k := run(t, db, "CREATE TABLE t (id INT PRIMARY KEY, s ENUM('new', 'paid'), v VARCHAR(5) CHARSET latin1 DEFAULT 'é', n INT UNSIGNED)", "table.include.list=$db.t")
			k.stop()
			k.sql("INSERT INTO t VALUES (1, 'paid', 'é', 4000000000);" + migration + "; INSERT INTO t (id, s, n) VALUES (2, 'paid', 2); DROP TABLE t")
			k.start()
			k.expect("t c id=1 s=paid v=é n=4000000000; t c id=2 " + second)
		}
	}, "mysql-minimal", "mariadb-minimal")
}

func TestCreateIfNotExistsDuringAStop(t *testing.T) {
	onServers(t, func(t *testing.T, db *kit.Database) {
		k := run(t, db, "CREATE TABLE t (a INT, b INT)")
		k.stop()
		k.sql(`CREATE TABLE IF NOT EXISTS t (b INT, a INT); CREATE TABLE IF NOT EXISTS u (a INT, b INT); CREATE TABLE IF NOT EXISTS t LIKE u;
			CREATE TABLE IF NOT EXISTS v (y INT, x INT); CREATE TABLE IF NOT EXISTS u LIKE v; CREATE TABLE IF NOT EXISTS v AS SELECT 1 AS p, 2 AS q;
			INSERT INTO t VALUES (1, 2); INSERT INTO u VALUES (3, 4); INSERT INTO v VALUES (5, 6); DROP TABLE t, u, v`)
		k.start()
		k.expect("t c a=1 b=2; u c a=3 b=4; v c y=5 x=6")
	}, "mysql-minimal", "mariadb-minimal")
}
