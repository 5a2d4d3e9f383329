package mysql

import (
	"cmp"
	"hash/crc32"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/connectors/cdc"
	"barnabas/internal/connect/drivers/dbconn"
)

// Plugins returns the connectors for MySQL and MariaDB.
func Plugins() []connect.Plugin {
	return []connect.Plugin{
		{Name: "io.debezium.connector.mysql.MySqlConnector", New: func() connect.Configurable { return &Connector{name: "mysql"} }},
		{Name: "io.debezium.connector.mariadb.MariaDbConnector", New: func() connect.Configurable { return &Connector{name: "mariadb"} }},
	}
}

// Connector is the configuration of either class. The class decides the names in events and
// the spelling of TLS modes; the server that answers decides the protocol.
type Connector struct {
	name   string
	common cdc.Config
	server dbconn.Config

	serverID          int64
	keepAlive         time.Duration
	initialStatements string
	writeTimeout      int64
	ignoreGTIDs       bool
	sources           gtidSources
	history           historyStore

	snapshotMode, lockingMode string
	// tableOrder is a checksum of table.include.list, which decides the order of a snapshot.
	tableOrder uint32

	schemaChanges, includeQuery bool
	adjustYears                 bool
	unsignedMode, onUnknownRows string
	converters                  []converter
}

// AdviseOnTopic implements confine.TopicAdviser.
func (c *Connector) AdviseOnTopic(topic string) string { return c.common.AdviseOnTopic(topic) }

// Confine implements confine.Plugin.
func (c *Connector) Confine(limits *confine.Limits) {
	c.common.Limits = limits
	c.server.Limits = limits
	c.history.limits = limits
	c.history.access = limits.Files
}

// Define implements connect.Configurable.
func (c *Connector) Define(k *connect.Keys) {
	c.common.Define(k, cdc.Dialect{Port: 3306, Namespace: "database", TimeMode: "adaptive_time_microseconds", DefineConverter: c.defineConverter})
	c.defineConnection(k)
	c.defineDriverKeys(k)

	k.Group("Snapshots")
	c.tableOrder = crc32.ChecksumIEEE([]byte(cdc.TableList(k)))
	k.String(&c.snapshotMode, "snapshot.mode", "initial", "When the tables are read. recovery is the same as no_data, because no schema history is written.").
		OneOf("initial", "initial_only", "no_data", "schema_only", "when_needed", "always", "recovery", "schema_only_recovery", "configuration_based")
	k.String(&c.lockingMode, "snapshot.locking.mode", "minimal", "Whether a snapshot blocks writes for a moment (minimal; MariaDB needs no lock), throughout (extended) or never (none). "+
		"With none, it starts after snapshot.lock.timeout.ms even if XA transactions are prepared, and may miss their changes.").
		OneOf("minimal", "minimal_percona", "minimal_percona_no_table_locks", "extended", "none")

	k.Group("Events")
	k.Bool(&c.schemaChanges, "include.schema.changes", true, "Whether DDL is written to the topic that is named topic.prefix.")
	k.Bool(&c.includeQuery, "include.query", false, "Whether events hold the statement that caused them. MySQL needs binlog_rows_query_log_events=ON.")
	k.String(&c.unsignedMode, "bigint.unsigned.handling.mode", "", "Whether BIGINT UNSIGNED is an INT64, in which the upper half of its range is negative (long), or a decimal (precise). "+
		"Without this key it is an INT64, and the task fails at a value of 2^63 or more.").OneOf("long", "precise")
	k.Bool(&c.adjustYears, "enable.time.adjuster", false, "Whether the years 0 to 99 of dates become 1970 to 2069.")
	k.String(&c.onUnknownRows, "inconsistent.schema.handling.mode", "fail", "For changes whose columns cannot be determined or that are logged as statements on captured tables: fail, or drop and count them. With warn, each case is logged.").
		OneOf("fail", "warn", "skip", "ignore")

	c.history.define(k)
	k.NoEffect("table definitions come from the binlog and the server", "ddl.parser.type", "resolve.create.table.like.schema")
	k.NoEffect("every transaction is searched for a rollback before it is emitted", "binlog.buffer.size")
	k.NoEffect("the connector never writes to the database", "read.only")
	k.NoEffect("timestamps are read in UTC", "database.connectionTimeZone", "database.serverTimezone")
	k.NoEffect("there is no JDBC driver", "database.jdbc.driver", "database.protocol", "min.row.count.to.stream.results", "use.nongraceful.disconnect",
		"connect.keep.alive", "binlog.net.read.timeout", "database.server.id.offset")
	k.NoEffect("a damaged event always fails the task; move the offset past it", "event.deserialization.failure.handling.mode")
	k.Validate(func() (err error) {
		c.snapshotMode, err = c.common.NamedSnapshotMode(c.snapshotMode)
		if err != nil {
			return err
		}
		if c.snapshotMode == "schema_only_recovery" { // its name before Debezium 2.6
			c.snapshotMode = "recovery"
		}
		c.common.NoData = slices.Contains([]string{"no_data", "schema_only", "recovery"}, c.snapshotMode)
		if c.common.TimeMode == "adaptive" {
			return connect.Invalid("time.precision.mode", "adaptive cannot hold the range of TIME; use adaptive_time_microseconds")
		}
		return nil
	})
}

func (c *Connector) defineConnection(k *connect.Keys) {
	k.Group("Connection")
	id := k.Long(&c.serverID, "database.server.id", 0, "The connector's id as a replica. It must differ from that of every server and other connector.").Min(1).Max(math.MaxUint32)
	if cdc.IsVersion1(k) {
		// Debezium 1 chose an id at random. This one survives a restart, and is far from those that people choose.
		name, _ := k.Lookup("name")
		server, _ := k.Lookup("database.server.name")
		c.serverID = 1<<30 + int64(crc32.ChecksumIEEE([]byte(name+"\x00"+server))>>2)
		id.NoDefault()
	} else {
		id.Required()
	}
	k.Millis(&c.server.ConnectTimeout, "connect.timeout.ms", 30*time.Second, "Time limit of connecting and logging in.").Min(1)
	k.Millis(&c.keepAlive, "connect.keep.alive.interval.ms", time.Minute, "Time without events or server heartbeats after which the connection counts as lost.").Min(100)
	k.Long(&c.writeTimeout, "binlog.net.write.timeout", 0, "Seconds that the server waits for a connector that does not read; 0 means a day.").Min(0).Max(365 * 86400)
	k.String(&c.initialStatements, "database.initial.statements", "", "Statements to run on each connection, separated by semicolons. Two semicolons stand for one.")
	k.Bool(&c.ignoreGTIDs, "gtid.ignore.on.recovery", false, "Whether to resume from the offset's file and position although it has GTIDs.")
	c.sources.define(k)
	retrieval := k.Bool(&c.server.AllowPublicKeyRetrieval, "database.allowPublicKeyRetrieval", false, "Whether, without TLS, the password may be encrypted with a key that the server sends.")
	if _, set := k.Lookup("database.allowPublicKeyRetrieval"); !set {
		retrieval.Alias(cdc.DriverKeys(k, "allowPublicKeyRetrieval")...)
	}

	var mode string
	modes := []string{"preferred", "disabled", "required", "verify_ca", "verify_identity"}
	tls := &c.server.TLS
	if c.name == "mariadb" {
		modes = []string{"disable", "trust", "verify-ca", "verify-full"}
	}
	k.String(&mode, "database.ssl.mode", modes[0], "Whether TLS is used, and what is verified.").OneOf(modes...)
	c.server.Limits.DefinePath(k, &tls.RootFile, "database.ssl.truststore", "Trusted certificates as PEM, PKCS#12 or JKS; the default is the system's.")
	k.Password(&tls.RootPassword, "database.ssl.truststore.password", "Password of the trust store.")
	c.server.Limits.DefinePath(k, &tls.KeyFile, "database.ssl.keystore", "The client's key and certificate as PKCS#12 or JKS.")
	k.Password(&tls.KeyPassword, "database.ssl.keystore.password", "Password of the key store.")
	k.Validate(func() (err error) {
		c.server.Dialect = dbconn.MySQL
		c.server.User = c.common.User
		c.server.Password = c.common.Password
		c.server.Addrs = []string{net.JoinHostPort(strings.Trim(c.common.Hostname, "[]"), strconv.Itoa(c.common.Port))}
		tls.Mode, err = dbconn.ParseTLSMode(mode)
		return err
	})
}

// ExactlyOnce implements connect.ExactlyOnceConnector.
func (c *Connector) ExactlyOnce() bool { return true }

func (c *Connector) captures(id cdc.TableID) (bool, error) {
	switch strings.ToLower(id.Namespace) {
	case "mysql", "sys":
		if c.common.IgnoreBuiltin {
			return false, nil
		}
	case "information_schema", "performance_schema":
		return false, nil
	}
	return c.common.Captures(id)
}

// compareTables gives the order in which a snapshot reads tables.
func (c *Connector) compareTables(a, b cdc.TableID) int {
	return cmp.Or(cmp.Compare(c.common.SnapshotRank(a), c.common.SnapshotRank(b)), compareNames(a, b))
}

func compareNames(a, b cdc.TableID) int {
	return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
}
