package cdc

import (
	"regexp"
	"strings"

	"barnabas/connect"
)

// DefineDocuments declares, in place of Define, the common keys that apply to MongoDB.
func (c *Config) DefineDocuments(k *connect.Keys) {
	c.documents = true
	k.Group("Collections")
	mode, _ := k.Lookup("filters.match.mode")
	literal := strings.EqualFold(strings.TrimSpace(mode), "literal")
	k.String(new(string), "filters.match.mode", "regex", "Whether the next four lists hold regular expressions or exact names.").OneOf("regex", "literal")
	c.namespaces.literal = literal
	c.tables.literal = literal
	c.namespaces.define(k, "database", "database names")
	c.tables.define(k, "collection", "database.collection")
	c.snapshotTables.define(k, "snapshot.include.collection.list", "Captured collections that the initial snapshot reads; all by default.")
	k.Int(&c.chunkSize, "incremental.snapshot.chunk.size", 1024, "Most documents that an incremental snapshot reads and holds in memory at a time.").Min(1).Max(1 << 20)

	k.Group("Events")
	prefix := k.String(&c.TopicPrefix, "topic.prefix", "", "First part of all topic names. It also identifies the connector's offset.").Required().Check(checkTopic)
	formerly(k, prefix, "topic.prefix", "mongodb.name")
	defaults := defineEventDefaults(k)
	k.Int(&c.BatchSize, "max.batch.size", 2048, "Most changes between two offsets. With exactly-once and transaction.boundary=poll, it bounds a Kafka transaction.").Min(1)
	k.Bool(&c.tombstones, "tombstones.on.delete", true, "Whether a tombstone follows each delete event.")
	k.List(&c.skipped, "skipped.operations", "none", "Operations that produce no event: c (insert), u (update, replace), d (delete), t (a collection is dropped or renamed). As in Debezium, r skips nothing; see snapshot.mode.").OneOf("c", "u", "d", "t", "r", "none")
	k.Bool(&c.transactions, "provide.transaction.metadata", false, "Whether to number the events of each transaction and to write BEGIN and END events.")
	k.Bool(&c.headers, "extended.headers.enabled", true, "Whether change events have the __debezium.context headers.")
	k.String(&c.schemaNames, "schema.name.adjustment.mode", defaults.schemaNames, "How to replace characters that Avro forbids in schema names.").OneOf("none", "avro", "avro_unicode")
	k.String(&c.onBadEvent, "event.processing.failure.handling.mode", "fail", "For a change that cannot be converted: fail, or drop and count it. With warn, each one is logged.").OneOf("fail", "warn", "skip", "ignore")
	c.defineTopics(k)
	c.defineSignals(k)
	defineUnsupported(k)
}

// Formerly gives a connector's key the name that it had in Debezium 1, where that name counts.
func Formerly(k *connect.Keys, key *connect.Key, name, former string) { formerly(k, key, name, former) }

// parseLiterals returns patterns that match exactly the names in a list.
func parseLiterals(text string) (list patterns, err error) {
	for name := range strings.SplitSeq(text, ",") {
		name = strings.TrimSpace(name)
		if name == "" {
			continue
		}
		one, err := compilePatterns("(?-i)" + regexp.QuoteMeta(name))
		if err != nil {
			return nil, err
		}
		list = append(list, one...)
	}
	return list, nil
}

// Expressions holds the regular expressions of an include list and an exclude list. They match
// whole names, and ignore case unless they begin with (?-i).
type Expressions struct{ Include, Exclude []string }

func (s *selection) expressions() (e Expressions) {
	for _, p := range s.include {
		e.Include = append(e.Include, p.text)
	}
	for _, p := range s.exclude {
		e.Exclude = append(e.Exclude, p.text)
	}
	return e
}

// Lists returns the lists of schemas or databases and of tables or collections, for a server that can filter its log.
func (c *Config) Lists() (databases, collections Expressions) {
	return c.namespaces.expressions(), c.tables.expressions()
}

// CapturesDatabase reports whether a database can have captured collections.
func (c *Config) CapturesDatabase(name string) (bool, error) {
	if database, _, _ := strings.Cut(c.SignalCollection(), "."); database == name {
		return true, nil
	}
	return c.namespaces.selects(name)
}

// SignalCollection returns the qualified name of the collection that signals come from, or "".
func (c *Config) SignalCollection() string {
	name := strings.ReplaceAll(c.signalTable, `"`, "")
	database, collection, _ := strings.Cut(name, ".")
	if !c.isSignalTable(TableID{Namespace: database, Name: collection}) {
		return ""
	}
	return name
}

// Tombstones reports whether a tombstone follows each delete event.
func (c *Config) Tombstones() bool { return c.tombstones }

// NewCollection returns the Table of a collection. It has no columns and no schemas, and serves
// only to name the topic and to identify the rows of a Chunk by their first value.
func (e *Emitter) NewCollection(id TableID) *Table {
	t := &Table{ID: id, name: id.String(), topic: e.config.topic(id), primary: []int{0}, needed: []bool{true}}
	e.claimTopic(t)
	t.refusal = e.config.checkIgnoredLists(t)
	return t
}

// Topic returns the topic of the table's events.
func (t *Table) Topic() string { return t.topic }

// Receive queues a signal that the connector has read from its log.
func (n *Incremental) Receive(id, kind, data string) { n.receive(id, kind, data) }

// Supersede removes a row from the open window, because an event shows its whole state.
func (n *Incremental) Supersede(t *Table, row []connect.Value) { n.changed(t, row, nil) }

// Holds reports whether the open window has a row with the identity of this one.
func (n *Incremental) Holds(t *Table, row []connect.Value) bool {
	w := n.affected(t)
	if w == nil {
		return false
	}
	i, found := w.rows[string(w.identify(row))]
	return found && w.Rows[i] != nil
}

// WindowOpen reports whether a chunk has been read and not emitted.
func (n *Incremental) WindowOpen() bool { return n.window != nil }

// DiscardWindow makes OpenWindow read the chunk again.
func (n *Incremental) DiscardWindow() { n.window = nil }
