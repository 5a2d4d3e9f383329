package postgres

import (
	"encoding/hex"
	"errors"
	"net"
	"strconv"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/java/javaregex"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/connectors/cdc"
	"barnabas/internal/connect/drivers/dbconn"
)

// Plugins returns the connector.
func Plugins() []connect.Plugin {
	return []connect.Plugin{{Name: "io.debezium.connector.postgresql.PostgresConnector", New: func() connect.Configurable { return new(connector) }}}
}

type connector struct {
	cdc.Config
	database          dbconn.Config
	initialStatements string

	slot, mismatch           string
	dropSlot, failover       bool
	origin                   string
	flushMode                string
	flush                    bool
	statusInterval           time.Duration
	publication, autocreate  string
	viaRoot, viaRootIsSet    bool
	identities               []identityRule
	snapshotMode, locking    string
	hstoreMode, intervalMode string
	// unknownAsBytes is include.unknown.datatypes, and unknownAsText is set if that key is not.
	unknownAsBytes, unknownAsText bool
	moneyDigits                   int
	placeholder                   []byte
	selectsMessage                func(prefix string) (bool, error)
}

// ExactlyOnce implements connect.ExactlyOnceConnector.
func (c *connector) ExactlyOnce() bool { return c.snapshotMode != "always" }

// RereadsAfterRestart lets the worker drop unsent records when its session has expired.
func (*connector) RereadsAfterRestart() {}

// Confine implements confine.Plugin.
func (c *connector) Confine(limits *confine.Limits) {
	c.Limits = limits
	c.database.Limits = limits
}

// Define implements connect.Configurable.
func (c *connector) Define(k *connect.Keys) {
	c.Config.Define(k, cdc.Dialect{Port: 5432, Namespace: "schema", TimeMode: "adaptive"})
	c.defineConnection(k)
	c.defineReplication(k)

	k.Group("Snapshots")
	k.String(&c.snapshotMode, "snapshot.mode", "initial", "When the tables are read: without an offset (initial), also when the slot is lost (when_needed), "+
		"at each start (always), never (no_data), or once without following the log (initial_only). exported is the same as initial. "+
		"If the server has another history than the offset, when_needed and always drop the slot and read the tables again.").OneOf("initial", "when_needed", "always", "no_data", "never", "initial_only", "exported", "configuration_based")
	k.String(&c.locking, "snapshot.locking.mode", "none", "With shared, a snapshot blocks changes to the definition of all its tables from the start.").OneOf("none", "shared")

	k.Group("Events")
	k.String(&c.hstoreMode, "hstore.handling.mode", "json", "How hstore values are represented.").OneOf("json", "map")
	k.String(&c.intervalMode, "interval.handling.mode", "numeric", "Whether an interval is a number of microseconds or an ISO 8601 text.").OneOf("numeric", "string")
	k.Bool(&c.unknownAsBytes, "include.unknown.datatypes", false, "A column of another type is an optional string by default. With true it has the bytes of that text, and with false it is left out.").NoDefault()
	c.unknownAsText = !cdc.HasValue(k, "include.unknown.datatypes")
	k.Int(&c.moneyDigits, "money.fraction.digits", 2, "Scale of money values.").Min(0).Max(18)
	c.selectsMessage = cdc.DefineFilter(k, "message.prefix", "the prefixes of logical decoding messages")

	k.NoEffect("a snapshot always sees one consistent state", "snapshot.isolation.mode")
	k.NoEffect("the log describes the columns of each table", "schema.refresh.mode")
	k.NoEffect("PostgreSQL does not log DDL", "include.schema.changes")
	k.NoEffect("incremental snapshots never write to the database", "read.only")
	k.NoEffect("the worker restarts a task with back-off", "slot.max.retries", "slot.retry.delay.ms", "lsn.flush.timeout.ms", "lsn.flush.timeout.action")
	k.NoEffect("TCP keepalives are always on", "database.tcpKeepAlive")
	k.NoEffect("source.xmin is always null", "xmin.fetch.interval.ms")
	c.defineDriverKeys(k)
	k.Validate(func() (err error) {
		c.snapshotMode, err = c.NamedSnapshotMode(c.snapshotMode)
		if err != nil {
			return err
		}
		if c.snapshotMode == "exported" { // Debezium 1's name for a snapshot without locks
			c.snapshotMode = "initial"
		}
		c.NoData = c.snapshotMode == "no_data" || c.snapshotMode == "never"
		c.placeholder = []byte(c.Placeholder)
		if digits, found := strings.CutPrefix(c.Placeholder, "hex:"); found {
			c.placeholder, err = hex.DecodeString(digits)
			if err != nil {
				return connect.Invalid("unavailable.value.placeholder", "%v", err)
			}
		}
		return nil
	})
}

func (c *connector) defineConnection(k *connect.Keys) {
	d := &c.database
	var mode string
	k.Group("Connection")
	k.String(&d.Database, "database.dbname", "", "The database to capture.").Required()
	sslmode := k.String(&mode, "database.sslmode", "prefer", "Whether TLS is used and what is verified.").OneOf("disable", "allow", "prefer", "require", "verify-ca", "verify-full")
	alsoForDriver(k, sslmode, "sslmode")
	alsoForDriver(k, d.Limits.DefinePath(k, &d.TLS.RootFile, "database.sslrootcert", "File with the trusted certificates."), "sslrootcert")
	alsoForDriver(k, d.Limits.DefinePath(k, &d.TLS.CertFile, "database.sslcert", "File with the client's certificate."), "sslcert")
	alsoForDriver(k, d.Limits.DefinePath(k, &d.TLS.KeyFile, "database.sslkey", "File with the client's key."), "sslkey")
	alsoForDriver(k, k.Password(&d.TLS.KeyPassword, "database.sslpassword", "Password of the client's key."), "sslpassword")
	driverMode := defineDriverTLS(k)
	k.String(&c.initialStatements, "database.initial.statements", "", "Statements to run on each connection other than the replication connection.")
	k.Validate(func() (err error) {
		d.Dialect = dbconn.Postgres
		d.User = c.User
		d.Password = c.Password
		d.Addrs = []string{net.JoinHostPort(strings.Trim(c.Hostname, "[]"), strconv.Itoa(c.Port))}
		if len(cdc.DriverKeys(k, "sslmode")) == 0 {
			mode = driverMode()
		}
		d.TLS.Mode, err = dbconn.ParseTLSMode(mode)
		if err != nil {
			return err
		}
		return checkFactory(k, d.TLS.Mode)
	})
}

// definePlugin declares plugin.name. The error for one of Debezium's other plugins says how to keep the slot's position.
func definePlugin(k *connect.Keys) {
	key := k.String(new(string), "plugin.name", "pgoutput", "The output plugin. PostgreSQL includes pgoutput.")
	name, _ := k.Lookup("plugin.name")
	name = strings.ToLower(strings.TrimSpace(name))
	if name != "decoderbufs" && !strings.HasPrefix(name, "wal2json") {
		key.OneOf("pgoutput")
		return
	}
	key.Check(func(string) error {
		return errors.New("only pgoutput is supported, and a new slot would miss changes; to continue from the existing slot, " +
			`see barnabas manual connect/cdc-postgresql#from-decoderbufs-or-wal2json`)
	})
}

func (c *connector) defineReplication(k *connect.Keys) {
	k.Group("Replication")
	definePlugin(k)
	k.String(&c.slot, "slot.name", "debezium", "The replication slot, which is created if there is no offset. Each connector needs its own.").Check(func(name string) error {
		if name == "" || len(name) > 63 || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_") != "" {
			return errors.New("a slot name has 1 to 63 lowercase letters, digits and underscores")
		}
		return nil
	})
	k.Bool(&c.dropSlot, "slot.drop.on.stop", false, "Whether to drop the slot when the task stops, also for a rebalance. For tests only.")
	k.Bool(&c.failover, "slot.failover", false, "Whether a new slot is synchronized to standbys. Before PostgreSQL 17, and on a standby, it only logs a warning.")
	k.String(new(string), "slot.stream.params", "", "Options of the plugin: origin=none or origin=any. Needs PostgreSQL 16.").Check(func(text string) error {
		c.origin = strings.TrimPrefix(text, "origin=")
		if text != "" && text != "origin=none" && text != "origin=any" {
			return errors.New("only origin=none and origin=any are supported")
		}
		return nil
	})
	k.String(&c.mismatch, "offset.mismatch.strategy", "no_validation", "If the slot is ahead of the offset, trust_slot and trust_greater_lsn skip the changes between them; otherwise the task fails.").
		OneOf("no_validation", "trust_offset", "trust_slot", "trust_greater_lsn")
	k.String(&c.flushMode, "lsn.flush.mode", "connector", "With manual the slot is never confirmed, and something else must advance it.").OneOf("connector", "connector_and_driver", "manual")
	k.Bool(&c.flush, "flush.lsn.source", true, "False means lsn.flush.mode=manual.")
	k.Millis(&c.statusInterval, "status.update.interval.ms", 10*time.Second, "Time between confirmations of the slot, and between the offsets of an idle connector.").Min(1)
	k.String(&c.publication, "publication.name", "dbz_publication", "The publication that selects what the server sends.").Check(func(name string) error {
		if name == "" || len(name) > 63 || strings.Contains(name, "\x00") {
			return errors.New("a publication name has 1 to 63 bytes")
		}
		return nil
	})
	k.String(&c.autocreate, "publication.autocreate.mode", "listed", "Which tables a new publication has. With listed and filtered these are the captured tables, and later ones are added. "+
		"With listed, an event trigger adds them at once if the user may create one. With filtered, other tables are also removed at each start.").OneOf("listed", "all_tables", "filtered", "no_tables", "disabled")
	k.Bool(&c.viaRoot, "publish.via.partition.root", false, "Whether a new publication reports the changes of partitions as those of their root table. "+
		"By default it does, unless the lists name the partitions.").NoDefault()
	c.viaRootIsSet = cdc.HasValue(k, "publish.via.partition.root")
	k.String(new(string), "replica.identity.autoset.values", "", "Replica identities to set at each start, as schema.table:IDENTITY, separated by commas. The name is a regular expression.").
		Check(func(text string) (err error) { c.identities, err = parseIdentities(text); return err })
}

// identityRule is an entry of replica.identity.autoset.values.
type identityRule struct {
	tables *javaregex.Regexp
	// code is pg_class.relreplident, and clause follows REPLICA IDENTITY.
	code, clause, index string
}

func parseIdentities(text string) (rules []identityRule, err error) {
	for entry := range strings.SplitSeq(text, ",") {
		if strings.TrimSpace(entry) == "" {
			continue
		}
		tables, identity, _ := strings.Cut(entry, ":")
		var rule identityRule
		switch words := strings.Fields(strings.ToUpper(identity)); {
		case len(words) == 1 && (words[0] == "DEFAULT" || words[0] == "FULL" || words[0] == "NOTHING"):
			rule.code = strings.ToLower(words[0][:1])
			rule.clause = words[0]
		case len(words) == 2 && words[0] == "INDEX":
			rule.code = "i"
			rule.index = strings.Fields(identity)[1]
			rule.clause = "USING INDEX " + quote(rule.index)
		default:
			return nil, errors.New("an identity is DEFAULT, FULL, NOTHING or INDEX followed by a name")
		}
		rule.tables, err = javaregex.Compile("(?i)" + strings.TrimSpace(tables))
		if err != nil {
			return nil, err
		}
		rules = append(rules, rule)
	}
	return rules, nil
}
