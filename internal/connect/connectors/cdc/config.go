package cdc

import (
	"errors"
	"slices"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/drivers/kafkaconn"
	"barnabas/internal/connect/drivers/monitoring"
	"barnabas/internal/connect/drivers/offsetstable"
)

const basedPrefix = "snapshot.mode.configuration.based."

// Dialect holds the differences between databases that affect the common keys.
type Dialect struct {
	Port int
	// Namespace is what contains tables: "schema" or "database".
	Namespace string
	// TimeMode is the default of time.precision.mode.
	TimeMode string
	// DefineConverter declares the keys of an entry of converters, which begin with prefix. It
	// reports whether the class is built in. It is nil if none is.
	DefineConverter func(k *connect.Keys, prefix, class string) bool
}

// Config holds the keys that all of Debezium's relational connectors have.
type Config struct {
	// Limits are those of the connector's owner, or nil.
	Limits *confine.Limits

	TopicPrefix              string
	Hostname, User, Password string
	Port                     int
	QueryTimeout             time.Duration

	DecimalMode, TimeMode, BinaryMode string
	// Placeholder stands for a value that the log does not contain.
	Placeholder string
	// SendsPlaceholder is set if the user has chosen it, so that consumers are known to expect it.
	SendsPlaceholder bool
	// Comments is include.schema.comments.
	Comments bool
	// IgnoreBuiltin is table.ignore.builtin. The connector knows which tables those are.
	IgnoreBuiltin  bool
	LockTimeout    time.Duration
	HeartbeatQuery string
	// NoData is set by the connector if snapshot.mode reads no rows.
	NoData bool
	// BatchSize is the number of changes after which a Poll marks its offset and returns.
	BatchSize int

	// warnings holds what each task logs about settings that it ignores.
	warnings []string
	// basedData and basedStream are the keys of snapshot.mode=configuration_based.
	basedData, basedStream string

	// documents is set by DefineDocuments. Filters in signals are then not SQL.
	documents bool

	namespaces, tables, columns selection
	snapshotTables              patterns
	overridden                  []string
	overrides                   map[string]string
	keys                        []keyRule
	masks                       []maskRule
	reselects                   []*reselectRule
	typeOfColumns, typeOfTypes  patterns

	delimiter, transactionTopic     string
	heartbeatPrefix, heartbeatTopic string
	namesHeartbeats                 bool
	heartbeatInterval               time.Duration
	schemaNames, fieldNames         string
	skipped                         []string
	rehashesKeys                    bool
	tombstones, skipUnchanged       bool
	transactions, headers           bool
	onBadValue, onBadEvent          string

	signalTable, signalTopic   string
	signalServers, signalGroup string
	signalChannels             []string
	signalConsumer             map[string]string
	chunkSize                  int
}

// Define declares the keys.
func (c *Config) Define(k *connect.Keys, d Dialect) {
	k.Group("Connection")
	prefix := k.String(&c.TopicPrefix, "topic.prefix", "", "First part of all topic names. It also identifies the connector's offset.").Required().Check(checkTopic)
	formerly(k, prefix, "topic.prefix", "database.server.name")
	k.String(&c.Hostname, "database.hostname", "", "Host of the database server.").Required()
	k.Int(&c.Port, "database.port", d.Port, "Port of the database server.").Min(1).Max(65535)
	k.String(&c.User, "database.user", "", "User that reads the tables and the log.").Required()
	k.Password(&c.Password, "database.password", "Password of the user.")
	k.Millis(&c.QueryTimeout, "database.query.timeout.ms", 10*time.Minute, "Time limit of a query, other than one of the initial snapshot; 0 means none.").Min(0)
	c.defineSelection(k, d)
	c.defineEvents(k, d)
	c.defineSignals(k)
	k.NoEffect("a snapshot starts at once and streams one table after another, in the order of table.include.list", "snapshot.fetch.size", "query.fetch.size",
		"snapshot.max.threads", "snapshot.max.threads.multiplier", "legacy.snapshot.max.threads", "snapshot.delay.ms", "streaming.delay.ms", "snapshot.tables.order.by.row.count")
	defineUnsupported(k)
}

// Warn makes each task log that a part of the configuration is ignored. A check of Keys.Validate calls it.
func (c *Config) Warn(message string) { c.warnings = append(c.warnings, message) }

// NamedSnapshotMode returns a value of snapshot.mode, or for configuration_based the named mode that its keys describe.
func (c *Config) NamedSnapshotMode(mode string) (string, error) {
	data := strings.EqualFold(c.basedData, "true")
	stream := strings.EqualFold(c.basedStream, "true")
	switch {
	case mode != "configuration_based":
		return mode, nil
	case data && stream:
		return "always", nil
	case data:
		return "initial_only", nil
	case stream:
		return "no_data", nil
	}
	return "", connect.Invalid("snapshot.mode", "configuration_based would read nothing; set %[1]ssnapshot.data or %[1]sstart.stream to true", basedPrefix)
}

func (c *Config) defineSelection(k *connect.Keys, d Dialect) {
	k.Group("Tables and columns")
	c.namespaces.define(k, d.Namespace, d.Namespace+" names")
	c.tables.define(k, "table", d.Namespace+".table")
	c.columns.define(k, "column", d.Namespace+".table.column")
	k.Bool(&c.IgnoreBuiltin, "table.ignore.builtin", true, "Whether to leave out the system's own tables.")
	var keys string
	k.String(&keys, "message.key.columns", "", "Columns that replace the primary key, as table:column,column;table:column. The names are regular expressions.").
		Check(func(text string) (err error) { c.keys, err = parseKeyRules(text); return err })
	c.defineMasks(k)
	c.typeOfColumns.define(k, "column.propagate.source.type", "Columns whose schemas state the type, length and scale in the database.")
	c.typeOfTypes.define(k, "datatype.propagate.source.type", "The same for all columns whose "+d.Namespace+".table.type matches.")

	k.Group("Snapshots")
	c.snapshotTables.define(k, "snapshot.include.collection.list", "Captured tables that the initial snapshot reads; all by default.")
	const overrides = "snapshot.select.statement.overrides"
	k.List(&c.overridden, overrides, "", "Tables that the initial snapshot reads with a query of their own.")
	k.Prefixed(&c.overrides, overrides+".", "The query for the table whose name follows.")
	k.String(&c.basedData, basedPrefix+"snapshot.data", "false", "With configuration_based, whether the tables are read, as with always or initial_only.").Type("BOOLEAN")
	k.String(&c.basedStream, basedPrefix+"start.stream", "false", "With configuration_based, whether the log is followed, as with always or no_data.").Type("BOOLEAN")
	k.NoEffect("only snapshot.data and start.stream choose the mode", basedPrefix)
	k.Millis(&c.LockTimeout, "snapshot.lock.timeout.ms", 10*time.Second, "How long a snapshot waits for a table lock and, on MySQL and MariaDB, for prepared XA transactions.").Min(0)
	k.Int(&c.chunkSize, "incremental.snapshot.chunk.size", 1024, "Rows that an incremental snapshot reads and holds in memory at a time.").Min(1).Max(1 << 20)
	k.Validate(func() error {
		for _, table := range c.overridden {
			if c.overrides[table] == "" {
				c.Warn(overrides + "." + table + " is not set, so snapshots read the whole table")
			}
		}
		return nil
	})
}

func (c *Config) defineEvents(k *connect.Keys, d Dialect) {
	k.Group("Events")
	defaults := defineEventDefaults(k)
	k.String(&c.DecimalMode, "decimal.handling.mode", "precise", "How decimal numbers are represented.").OneOf("precise", "string", "double")
	k.String(&c.TimeMode, "time.precision.mode", d.TimeMode, "How dates and times without a zone are represented.").
		OneOf("adaptive", "adaptive_time_microseconds", "connect", "isostring", "microseconds", "nanoseconds")
	k.String(&c.BinaryMode, "binary.handling.mode", "bytes", "How binary values are represented.").OneOf("bytes", "base64", "base64-url-safe", "hex")
	placeholder := k.String(&c.Placeholder, "unavailable.value.placeholder", "__debezium_unavailable_value", "Stands for an unchanged value that the log does not contain. "+
		"Unless this key is set, such a value is read from the table, and no event has the placeholder. After hex: it is hexadecimal.")
	c.SendsPlaceholder = isSet(k, "unavailable.value.placeholder") || (IsVersion1(k) && isSet(k, "toasted.value.placeholder"))
	formerly(k, placeholder, "unavailable.value.placeholder", "toasted.value.placeholder")
	k.Bool(&c.Comments, "include.schema.comments", false, "Whether the comment of a column becomes the description of its field.")
	k.Int(&c.BatchSize, "max.batch.size", 2048, "Most changes between two offsets. With exactly-once and transaction.boundary=poll, it bounds a Kafka transaction.").Min(1)
	k.Bool(&c.tombstones, "tombstones.on.delete", true, "Whether a tombstone follows each delete event.")
	k.List(&c.skipped, "skipped.operations", defaults.skipped, "Operations that produce no event: c (insert), u (update), d (delete), t (truncate). As in Debezium, r skips nothing; see snapshot.mode.").OneOf("c", "u", "d", "t", "r", "none")
	k.Bool(&c.skipUnchanged, "skip.messages.without.change", false, "Whether to drop updates that change no captured column. The log must contain the old row.")
	k.Bool(&c.transactions, "provide.transaction.metadata", false, "Whether to number the events of each transaction and to write BEGIN and END events.")
	k.Bool(&c.headers, "extended.headers.enabled", true, "Whether change events have the __debezium.context headers.")
	k.String(&c.schemaNames, "schema.name.adjustment.mode", defaults.schemaNames, "How to replace characters that Avro forbids in schema names.").OneOf("none", "avro", "avro_unicode")
	k.String(&c.fieldNames, "field.name.adjustment.mode", defaults.fieldNames, "How to replace characters that Avro forbids in field names.").OneOf("none", "avro", "avro_unicode")
	k.String(&c.onBadValue, "event.converting.failure.handling.mode", "fail", "For a value that its optional field cannot hold: fail, or write null and count the record (warn and skip).").OneOf("fail", "warn", "skip")
	k.String(&c.onBadEvent, "event.processing.failure.handling.mode", "fail", "For a change that cannot be converted: fail, or drop and count it. With warn, each one is logged.").OneOf("fail", "warn", "skip", "ignore")
	defineConverters(k, d)
	c.definePostProcessors(k)
	c.defineTopics(k)
	k.String(&c.HeartbeatQuery, "heartbeat.action.query", "", "A statement to run with each heartbeat.")
}

func (c *Config) defineTopics(k *connect.Keys) {
	k.Group("Topics and heartbeats")
	k.String(&c.delimiter, "topic.delimiter", ".", "Separates the parts of topic names.").Check(checkTopic)
	k.String(&c.transactionTopic, "topic.transaction", "transaction", "Last part of the name of the topic for transaction metadata.").Check(checkTopic)
	k.Millis(&c.heartbeatInterval, "heartbeat.interval.ms", 0, "Time between heartbeat records; 0 means none.").Min(0)
	k.String(&c.heartbeatPrefix, "topic.heartbeat.prefix", "__debezium-heartbeat", "First part of the heartbeat topic's name; topic.prefix follows.").Alias("heartbeat.topics.prefix").Check(checkTopic)
	k.String(&c.heartbeatTopic, "topic.heartbeat.name", "", "Whole name of the heartbeat topic.").Check(checkTopic)
	c.namesHeartbeats = HasValue(k, "topic.heartbeat.prefix") || HasValue(k, "heartbeat.topics.prefix") || HasValue(k, "topic.heartbeat.name")
}

func (c *Config) defineSignals(k *connect.Keys) {
	k.Group("Signals")
	channels := defaultSignalChannels(k)
	k.List(&c.signalChannels, "signal.enabled.channels", channels, "Where signals come from: a table (source) or a topic (kafka). Other channels only log a warning.").
		OneOf(channelChoices(k)...)
	k.String(&c.signalTable, "signal.data.collection", "", "Qualified name of the signal table, whose three columns are id, type and data.")
	if text, set := k.Lookup("signal.enabled.channels"); set {
		channels = strings.ToLower(text)
	}
	isUnused := func(name string) bool { return HasValue(k, name) && !strings.Contains(channels, "kafka") }
	const disabled = "signal.enabled.channels does not include kafka"
	if isUnused("signal.kafka.topic") {
		k.NoEffect(disabled, "signal.kafka.topic")
	} else {
		k.String(&c.signalTopic, "signal.kafka.topic", "", "The signal topic, of which partition 0 is read; the default is topic.prefix followed by -signal.").Check(checkTopic)
	}
	if isUnused("signal.kafka.bootstrap.servers") {
		k.NoEffect(disabled, "signal.kafka.bootstrap.servers")
	} else {
		k.String(&c.signalServers, "signal.kafka.bootstrap.servers", "", "Brokers that have the signal topic.")
	}
	k.String(&c.signalGroup, "signal.kafka.groupId", "kafka-signal", "Group from whose offset the signal topic is first read.")
	k.Prefixed(&c.signalConsumer, "signal.consumer.", "Properties of the consumer of the signal topic.").Type("PASSWORD")
	monitoring.Skip(k, "signal.consumer.")
	k.Validate(func() error {
		c.keepUsableChannels()
		if !slices.Contains(c.signalChannels, "kafka") {
			return nil
		}
		return kafkaconn.CheckLimits(c.Limits, "signal.consumer.", c.signalConsumer)
	})
}

// channelChoices returns the supported signal channels, followed by any others that the configuration names.
func channelChoices(k *connect.Keys) []string {
	choices := []string{"source", "kafka"}
	for _, name := range listedNames(k, "signal.enabled.channels") {
		name = strings.ToLower(name)
		if !slices.Contains(choices, name) {
			choices = append(choices, name)
		}
	}
	return choices
}

// keepUsableChannels removes the signal channels that cannot be read, with a warning. Capture does not depend on them.
func (c *Config) keepUsableChannels() {
	var usable []string
	for _, channel := range c.signalChannels {
		switch {
		case channel != "source" && channel != "kafka":
			c.Warn("the signal channel " + channel + " is not supported, and its signals are not read; use source or kafka in signal.enabled.channels")
		case channel == "kafka" && c.signalServers == "" && c.signalConsumer["bootstrap.servers"] == "":
			c.Warn("the signal topic is not read, because signal.kafka.bootstrap.servers is not set")
		default:
			usable = append(usable, channel)
		}
	}
	c.signalChannels = usable
}

func defineUnsupported(k *connect.Keys) {
	k.NoEffect("events go to the producer without a queue", "max.queue.size", "max.queue.size.in.bytes",
		"poll.interval.ms", "poll.dispatch.interval.ms", "queue.provider.type", "topic.cache.size", "executor.shutdown.timeout.ms", "memory.management.")
	k.NoEffect("the worker restarts a task with back-off", "retriable.restart.connector.wait.ms", "errors.max.retries", "connection.validation.timeout.ms")
	k.NoEffect("incremental snapshots use log positions as watermarks and follow schema changes", "incremental.snapshot.watermarking.strategy",
		"incremental.snapshot.allow.schema.changes", "signal.emit.failure.max.retries", "signal.emit.failure.backoff.ms")
	k.NoEffect("signals are handled as they arrive", "signal.poll.interval.ms", "signal.kafka.poll.timeout.ms")
	k.NoEffect("there are no JMX metrics or lineage events", "custom.metric.tags", "statistics.metrics.enabled", "openlineage.", "custom.sanitize.pattern")
	k.NoEffect("the number of tables is not limited", "guardrail.collections.max", "guardrail.collections.limit.action")
	const java = "Java classes cannot be loaded"
	k.NoEffect(java+", so source and transaction blocks have Debezium's default fields", "sourceinfo.struct.maker", "transaction.metadata.factory")
	k.NoEffect(java, "snapshot.mode.custom.name", "snapshot.locking.mode.custom.name", "snapshot.query.mode.custom.name")
	k.NoEffect("no notifications are sent; the progress of snapshots is in the log and in the connector's offset", "notification.enabled.channels", "notification.sink.topic.name")
	// A custom query may withhold rows, and another strategy would leave the consumers' topics empty.
	k.Refuse("snapshot.query.mode", java+"; use snapshot.select.statement.overrides", "select_all")
	k.Refuse("topic.naming.strategy", "rename topics with the transform RegexRouter",
		"io.debezium.schema.SchemaTopicNamingStrategy", "io.debezium.schema.DefaultTopicNamingStrategy")
}

func checkTopic(text string) error {
	if strings.ContainsFunc(text, func(r rune) bool { return !validInTopic(r) }) {
		return errors.New("only letters, digits, '.', '_' and '-' are allowed")
	}
	return nil
}

// Captures reports whether the lists of schemas or databases and of tables select a table. The
// signal table is always captured, and the offsets table of the JDBC sinks only if an entry spells it out.
func (c *Config) Captures(id TableID) (bool, error) {
	if c.isSignalTable(id) {
		return true, nil
	}
	if selected, err := c.namespaces.selects(id.Namespace); !selected {
		return false, err
	}
	if id.Name == offsetstable.Name && !c.documents {
		naming := slices.DeleteFunc(slices.Clone(c.tables.include), func(entry pattern) bool { return !offsetstable.NamedIn(entry.text) })
		return naming.match(id.String())
	}
	return c.tables.selects(id.String())
}

// Snapshots reports whether the initial snapshot reads a table.
func (c *Config) Snapshots(id TableID) (bool, error) {
	if captured, err := c.Captures(id); !captured || len(c.snapshotTables) == 0 {
		return captured, err
	}
	return c.snapshotTables.match(id.String())
}

// SnapshotRank returns the index of the first entry of table.include.list that matches a table.
// The initial snapshot reads tables in the order of their ranks, and then of their names.
func (c *Config) SnapshotRank(id TableID) int {
	for i := range c.tables.include {
		if matches, _ := c.tables.include[i : i+1].match(id.String()); matches { // Captures reports the error
			return i
		}
	}
	return len(c.tables.include)
}

// SelectOverride returns the user's query for the snapshot of a table, or "".
func (c *Config) SelectOverride(id TableID) string {
	for _, name := range c.overridden {
		if strings.ReplaceAll(name, `"`, "") == id.String() {
			return c.overrides[name]
		}
	}
	return ""
}

// Skips reports whether skipped.operations lists an operation.
func (c *Config) Skips(op string) bool { return slices.Contains(c.skipped, op) }

func (c *Config) isSignalTable(id TableID) bool {
	return strings.EqualFold(c.SignalTable(), id.String())
}

// Partition returns the connector's only source partition.
func (c *Config) Partition() connect.Position { return connect.Position{"server": c.TopicPrefix} }
