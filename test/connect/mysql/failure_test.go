package mysql

import (
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"barnabas/connect"
	"barnabas/test/kit"
)

const oneRow = "CREATE TABLE t (id INT PRIMARY KEY, v INT); INSERT INTO t VALUES (1, 1)"

func TestWrongPasswordOrServerID(t *testing.T) {
	onServers(t, func(t *testing.T, db *kit.Database) {
		k := newTask(t, db, oneRow, "database.password=not-the-secret")
		k.expectFatal("denied access", "password")
		if err := k.failure(); strings.Contains(err.Error(), "not-the-secret") {
			t.Fatal(err)
		}
		newTask(t, db, oneRow, "database.server.id=1").expectFatal("database.server.id")

		k = run(t, db, oneRow)
		k.sql("DELETE FROM t")
		k.untilSeen("t tombstone")
		other := run(t, db, oneRow, "database.server.id="+k.config["database.server.id"])
		other.poll()
		if err := k.failure(); connect.IsFatal(err) || (db.Kind == "mariadb" && !strings.Contains(err.Error(), "database.server.id")) {
			t.Fatal(err)
		}
	}, "mysql", "mariadb")
}

func TestSessionWithOtherBinlogSettings(t *testing.T) {
	onOwnServers(t, func(t *testing.T, db *kit.Database) {
		cases := map[string]string{"binlog_format = STATEMENT": "binlog_format=ROW", "binlog_row_image = MINIMAL": "binlog_row_image=FULL"}
		if db.Kind == "mysql" {
			cases["binlog_row_value_options = PARTIAL_JSON"] = "binlog_row_value_options"
		}
		for setting, want := range cases {
			k := run(t, db, `CREATE TABLE t (id INT PRIMARY KEY, j JSON); INSERT INTO t VALUES (1, JSON_ARRAY(1, REPEAT('x', 500)))`, "snapshot.mode=no_data")
			k.sql("SET " + setting + "; UPDATE t SET j = JSON_SET(j, '$[0]', 2)")
			k.expectFatal(k.database+".t", want)
			k.expectFatal(want) // the offset has not moved past the change
		}
	})
}

func TestUnsupportedTablesOfMariaDB(t *testing.T) {
	onServers(t, func(t *testing.T, db *kit.Database) {
		newTask(t, db, "CREATE TABLE t (id INT) WITH SYSTEM VERSIONING").expectFatal("system-versioned")
		k := run(t, db, "CREATE TABLE t (v TEXT COMPRESSED)")
		k.sql("INSERT INTO t VALUES ('x')")
		k.expectFatal("COMPRESSED")
	}, "mariadb")
}

func TestServerFailures(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"mysql", "mariadb"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			skipMySQLIfShort(t, name)
			db := ownServer(t, name)
			k := run(t, db, oneRow)
			for _, wrong := range [][3]string{{"binlog_format", "MIXED", "ROW"}, {"binlog_row_image", "NOBLOB", "FULL"}} {
				k.stop()
				k.sql(fmt.Sprintf("SET GLOBAL %s = %s", wrong[0], wrong[1]))
				k.expectFatal(wrong[0]+"="+wrong[1], wrong[2])
				k.sql(fmt.Sprintf("SET GLOBAL %s = %s", wrong[0], wrong[2]))
			}
			k.start()
			killedServer(t, k)
			purgedBinlog(t, k)
		})
	}
}

func killedServer(t *testing.T, k *task) {
	k.sql("INSERT INTO t VALUES (2, 2); FLUSH ENGINE LOGS")
	k.untilSeen("t c id=2 v=2")
	if err := k.db.Kill(); err != nil {
		t.Fatal(err)
	}
	for range 2 { // while reading, and while connecting
		if err := k.failure(); connect.IsFatal(err) || !strings.Contains(err.Error(), k.db.Addr()) {
			t.Fatalf("fatal: %v, error: %v", connect.IsFatal(err), err)
		}
	}
	if err := k.db.Start(); err != nil {
		t.Fatal(err)
	}
	k.sql("INSERT INTO t VALUES (3, 3)")
	k.start()
	k.expect("t r id=1 v=1; t c id=2 v=2; t c id=3 v=3")
}

func purgedBinlog(t *testing.T, k *task) {
	k.stop()
	k.sql("DELETE FROM t WHERE id > 1; FLUSH BINARY LOGS")
	// A server keeps a file while a dump reads it, or until its transactions are durable.
	for logs := k.sql("SHOW BINARY LOGS"); strings.Contains(logs, "\n"); logs = k.sql("SHOW BINARY LOGS") {
		k.sql("PURGE BINARY LOGS TO '" + strings.Fields(logs[strings.LastIndex(logs, "\n"):])[0] + "'")
	}
	k.expectFatal("purged", "snapshot.mode=when_needed")
	k.config["gtid.ignore.on.recovery"] = "true"
	k.expectFatal("purged")
	k.config["snapshot.mode"] = "when_needed"
	k.start()
	k.expect("t r id=1 v=1; t c id=2 v=2; t c id=3 v=3; t r id=1 v=1")
}

// relay forwards connections to the server until frozen is set. Then it drops what the server sends.
func relay(t *testing.T, db *kit.Database, frozen *atomic.Bool) (port int) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	forward := func(to net.Conn, from io.Reader) {
		defer func() { _ = to.Close() }()
		for buffer := make([]byte, 4096); ; {
			n, err := from.Read(buffer)
			if err != nil {
				return
			} else if !frozen.Load() {
				_, _ = to.Write(buffer[:n]) // a closed connection also ends the other direction
			}
		}
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			if server, err := net.Dial("tcp", db.Addr()); err == nil {
				go forward(server, client)
				go forward(client, server)
			}
		}
	}()
	return listener.Addr().(*net.TCPAddr).Port
}

func TestIdleOffsetAdvancesAndSilenceIsNoticed(t *testing.T) {
	onServers(t, func(t *testing.T, db *kit.Database) {
		var frozen atomic.Bool
		k := run(t, db, oneRow+"; CREATE TABLE beats (n INT)", "table.exclude.list=$db.beats", "connect.keep.alive.interval.ms=3000", fmt.Sprint("database.port=", relay(t, db, &frozen)))
		k.sql("FLUSH BINARY LOGS; INSERT INTO beats VALUES (0)")
		first := k.offset()["file"]
		k.until(func() bool { return k.offset()["file"] != first })
		k.expect("t r id=1 v=1")

		k.config["heartbeat.interval.ms"] = "60000"
		k.config["heartbeat.action.query"] = "INSERT INTO " + k.database + ".beats VALUES (1)"
		k.start()
		k.until(func() bool { return len(k.Records) > 1 })
		if topic, beats := k.Records[1].Topic, k.sql("SELECT SUM(n) FROM beats"); topic != "__debezium-heartbeat.p" || beats != "1" {
			t.Fatal(topic, beats)
		}
		frozen.Store(true)
		if err := k.failure(); connect.IsFatal(err) || !strings.Contains(err.Error(), "connect.keep.alive.interval.ms") {
			t.Fatal(err)
		}
	}, "mysql", "mariadb")
}

// The servers are not shared: one that has run an XA transaction requires a further privilege.
func TestTLSModesAndLeastPrivileges(t *testing.T) {
	onOwnServers(t, func(t *testing.T, db *kit.Database) {
		if db.Kind == "mariadb" { // this server has no certificate
			newTask(t, db, oneRow, "database.ssl.mode=trust").expectFatal("TLS")
			return
		}
		k := newTask(t, db, oneRow, "database.user=$db", "database.password=secret")
		k.sql(fmt.Sprintf("CREATE USER %s IDENTIFIED BY 'secret' REQUIRE SSL; GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO %[1]s; GRANT SELECT ON %[1]s.* TO %[1]s", k.database))
		k.expectFatal("RELOAD or LOCK TABLES")
		k.sql(fmt.Sprintf("GRANT LOCK TABLES ON %s.* TO %[1]s", k.database))
		k.config["database.ssl.mode"] = "disabled"
		k.config["database.allowPublicKeyRetrieval"] = "true"
		k.expectFatal("denied access")
		k.config["database.ssl.mode"] = "verify_ca"
		k.expectFatal("certificate")
		k.config["database.ssl.truststore"] = filepath.Join(k.sql("SELECT @@datadir"), "ca.pem")
		k.config["database.ssl.mode"] = "verify_identity"
		k.expectFatal("certificate")
		k.config["database.ssl.mode"] = "verify_ca"
		k.start()
		k.sql("DELETE FROM t")
		k.expect("t r id=1 v=1; t d id=1 v=1; t tombstone")
	})
}
