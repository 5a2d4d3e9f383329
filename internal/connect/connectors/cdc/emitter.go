package cdc

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"
	"uuid"

	"barnabas/connect"
)

// Version is the release of Debezium whose event format the connectors write. It is the value of source.version.
const Version = "3.7.1.Final"

// Connector describes the source block of a connector's events.
type Connector struct {
	// Name is the value of source.connector.
	Name string
	// Version replaces the constant Version if it is not empty.
	Version string
	// Database is the only database that is captured, if the names of tables do not begin with it.
	Database string
	// SourceSchema is the name of the block's schema, and SourceFields follow the common fields.
	SourceSchema string
	SourceFields []connect.Field
	// LogsActions is set if the rows that the action of a foreign key changes always have events.
	LogsActions bool
	// HasWholeRows is set if the old row of a change always has the columns outside its key too.
	HasWholeRows bool
}

// Source is the origin of an event.
type Source struct {
	Time     time.Time
	Database string
	// Sequence is null if it is empty.
	Sequence string
	// Transaction, if it is not empty, replaces the id given to Begin in this event.
	Transaction string
	// Fields has a value for each of Connector.SourceFields.
	Fields []connect.Value
}

// Emitter turns changes of rows into records.
type Emitter struct {
	// Source is set by the connector before each event.
	Source Source
	// Replaying is set while the connector reads the part of a transaction that lies before its
	// offset. Those changes are counted for the transaction metadata and have no other effect.
	Replaying bool
	// SharesPosition is set by the connector for a change whose position may not order it after the others since
	// StartPosition. Such changes must also be emitted while Replaying, so that they are counted; see RepeatHeader.
	SharesPosition bool
	// StandIns is set by the connector for each change.
	StandIns StandIns
	// Rows is set by the connector before it emits changes. It is used only with post.processors.
	Rows RowReader
	// Stream is set along with Rows. It is used only without transactions.
	Stream Stream

	task connect.SourceTask
	// lifetime is the context with which the task was opened.
	lifetime context.Context

	config       *Config
	name         string
	version      string
	log          *slog.Logger
	sourceSchema *connect.Schema
	// headers is room for a key header, followed by the context headers.
	headers     []connect.Header
	transaction transaction
	incremental *Incremental
	copies      copies
	repeats     repeats

	logsActions, hasWholeRows bool
	foreignKeys               foreignKeys
	uncommitted               uncommitted

	heartbeatKey, heartbeatValue *connect.Schema
	lastHeartbeat                time.Time
	// heartbeatTopic and schemaChangeTopic are chosen at their first use.
	heartbeatTopic, schemaChangeTopic string

	// database is that of Connector. matchedEntries holds the entries of column lists and masks that matched a column
	// when the task opened. clearKeys is set if earlier tasks did not hash key columns, and the user has not decided.
	database       string
	matchedEntries map[string]bool
	clearKeys      bool

	// unmatchedHiding holds the entries of masks and exclusions that have matched no column so far, and notice the connector's own.
	unmatchedHiding patterns
	notice          string

	// topicOwners holds the first table of each topic.
	topicOwners map[string]TableID

	// altered describes the replaced values of the row that is being converted.
	altered []string
	scratch Scratch
	record  connect.Record
}

// NewEmitter returns the emitter of a task, and logs the warnings about its configuration. The context is that of OpenSource.
func NewEmitter(ctx context.Context, task connect.SourceTask, config *Config, connector Connector) *Emitter {
	e := &Emitter{task: task, lifetime: ctx, log: task.Log(), config: config, name: connector.Name, version: cmp.Or(connector.Version, Version),
		database: connector.Database, matchedEntries: map[string]bool{}, topicOwners: map[string]TableID{}, headers: make([]connect.Header, 1)}
	e.logsActions = connector.LogsActions
	e.hasWholeRows = connector.HasWholeRows
	e.uncommitted = newUncommitted()
	e.Source.Fields = make([]connect.Value, len(connector.SourceFields))
	marker := Semantic("data.Enum", connect.String, "allowed", "true,first,first_in_data_collection,last_in_data_collection,last,false,incremental")
	marker.Optional = true
	marker.Default = connect.StringValue("false")
	e.sourceSchema = NamedStruct(connector.SourceSchema, append([]connect.Field{
		Required("version", connect.String), Required("connector", connect.String), Required("name", connect.String), Required("ts_ms", connect.Int64),
		{Name: "snapshot", Schema: connect.MustSchema(marker)}, Required("db", connect.String), Optional("sequence", connect.String),
		Optional("ts_us", connect.Int64), Optional("ts_ns", connect.Int64),
	}, connector.SourceFields...)...)
	e.heartbeatKey = NamedStruct("io.debezium.connector.common.ServerNameKey", Required("serverName", connect.String))
	e.heartbeatValue = NamedStruct("io.debezium.connector.common.Heartbeat", Required("ts_ms", connect.Int64))
	e.transaction.init(config)
	for _, warning := range config.warnings {
		task.WarnOnce(warning)
	}
	if config.headers {
		for _, h := range [][2]string{{"connectorLogicalName", config.TopicPrefix}, {"taskId", "0"}, {"connectorName", connector.Name}, {"runId", uuid.NewV4().String()}} {
			e.headers = append(e.headers, connect.Header{Key: "__debezium.context." + h[0], Value: connect.StringValue(h[1]).As(connect.Primitive(connect.String, false))})
		}
	}
	return e
}

// NamedStruct returns the schema of a required struct of version 1.
func NamedStruct(name string, fields ...connect.Field) *connect.Schema {
	return connect.MustSchema(connect.SchemaSpec{Type: connect.Struct, Name: name, Version: 1, Fields: fields})
}

// SourceSchema returns the schema of the source block.
func (e *Emitter) SourceSchema() *connect.Schema { return e.sourceSchema }

// SourceValue returns e.Source as a source block. The marker is the value of source.snapshot, or "".
func (e *Emitter) SourceValue(s *Scratch, marker string) connect.Value {
	return e.sourceValue(s, &e.Source, marker)
}

func (e *Emitter) sourceValue(s *Scratch, from *Source, marker string) connect.Value {
	v := s.Values(9 + len(from.Fields))
	v[0] = connect.StringValue(e.version)
	v[1] = connect.StringValue(e.name)
	v[2] = connect.StringValue(e.config.TopicPrefix)
	v[3] = connect.Int64Value(from.Time.UnixMilli())
	v[5] = connect.StringValue(from.Database)
	// Debezium leaves a null here and relies on converters that replace it with the default.
	v[4] = connect.StringValue(cmp.Or(marker, "false"))
	if from.Sequence != "" {
		v[6] = connect.StringValue(from.Sequence)
	}
	v[7] = connect.Int64Value(from.Time.UnixMicro())
	v[8] = connect.Int64Value(from.Time.UnixNano())
	copy(v[9:], from.Fields)
	return connect.StructValue(e.sourceSchema, v)
}

// ContextHeaders returns the __debezium.context headers, for records of the connector's own. They are read-only.
func (e *Emitter) ContextHeaders() []connect.Header {
	return e.headers[1:len(e.headers):len(e.headers)]
}

// Add adds a record, unless the emitter is replaying.
func (e *Emitter) Add(b connect.Batch, record connect.Record) error {
	if e.Replaying {
		return nil
	}
	e.record = record
	return b.Add(&e.record)
}

// event is a change event before it gets its envelope.
type event struct {
	op                 string
	key, before, after connect.Value
	headers            []connect.Header
	source             *Source
	marker             string
}

func (e *Emitter) envelopeOf(t *Table, ev *event, transaction connect.Value) connect.Value {
	v := e.scratch.Values(8)
	now := time.Now().UnixNano()
	v[0] = ev.before
	v[1] = ev.after
	v[2] = e.sourceValue(&e.scratch, cmp.Or(ev.source, &e.Source), ev.marker)
	v[3] = transaction
	v[4] = connect.StringValue(ev.op)
	v[5] = connect.Int64Value(now / 1e6)
	v[6] = connect.Int64Value(now / 1e3)
	v[7] = connect.Int64Value(now)
	return connect.StructValue(t.envelope, v)
}

func (e *Emitter) emit(b connect.Batch, t *Table, ev *event) error {
	if err := cmp.Or(t.refusal, t.checkKeyLimits(ev.key)); err != nil && !e.Replaying {
		return err
	}
	var transaction connect.Value
	if ev.op != "r" {
		transaction = e.TransactionBlock(&e.scratch, t.name)
		e.reportAltered(e.altered)
	}
	e.reportSaturated(t, ev.after)
	if ev.headers == nil {
		ev.headers = e.ContextHeaders()
	}
	if len(e.StandIns.Columns) > 0 && (ev.op == "c" || ev.op == "u") {
		if err := e.markStandIns(t, ev); err != nil {
			return err
		}
	}
	headers := ev.headers
	changesKey := ev.op != "r" && !ev.key.IsNull()
	if changesKey && e.SharesPosition && e.config.headers {
		headers = e.repeats.count(t.topic, ev)
	}
	err := e.Add(b, connect.Record{Topic: t.topic, Key: ev.key, Value: e.envelopeOf(t, ev, transaction), Headers: headers})
	if err == nil && ev.op == "d" && e.config.tombstones {
		err = e.Add(b, connect.Record{Topic: t.topic, Key: ev.key, Headers: ev.headers})
	}
	return err
}

func (e *Emitter) read(b connect.Batch, t *Table, row []connect.Value, source *Source, marker string) error {
	e.scratch.Reset()
	return e.emit(b, t, &event{op: "r", key: t.keyOf(&e.scratch, row), after: t.valueOf(&e.scratch, row), source: source, marker: marker})
}

// Create emits an insert. One into the signal table is also a signal.
func (e *Emitter) Create(b connect.Batch, t *Table, row []connect.Value) error {
	if err := e.commitBefore(b, change{op: "c", table: t, after: row}); err != nil {
		return err
	}
	if t.signal != nil && e.incremental != nil && !e.Replaying {
		e.incremental.receive(signalID(row[t.signal[0]]), row[t.signal[1]].Text(), row[t.signal[2]].Text())
	}
	e.scratch.Reset()
	return e.create(b, t, row, nil, nil)
}

func (e *Emitter) create(b connect.Batch, t *Table, row []connect.Value, unavailable []bool, headers []connect.Header) error {
	if e.config.Skips("c") {
		return nil
	}
	e.incremental.changed(t, row, unavailable)
	if t.reselections != nil {
		if err := e.reselect(t, row, unavailable); err != nil {
			return err
		}
	}
	return e.emit(b, t, &event{op: "c", key: t.keyOf(&e.scratch, row), after: t.valueOf(&e.scratch, row), headers: headers})
}

// Delete emits a delete and its tombstone.
func (e *Emitter) Delete(b connect.Batch, t *Table, before []connect.Value) error {
	if err := e.commitBefore(b, change{op: "d", table: t, before: before}); err != nil {
		return err
	}
	e.scratch.Reset()
	return e.delete(b, t, before, nil)
}

func (e *Emitter) delete(b connect.Batch, t *Table, before []connect.Value, headers []connect.Header) error {
	if e.config.Skips("d") {
		return nil
	}
	e.incremental.changed(t, before, nil)
	return e.emit(b, t, &event{op: "d", key: t.keyOf(&e.scratch, before), before: t.valueOf(&e.scratch, before), headers: headers})
}

// Update emits an update; before is nil if the log does not have it. An update that changes the
// key becomes a delete, a tombstone and a create.
func (e *Emitter) Update(b connect.Batch, t *Table, before, after []connect.Value) error {
	return e.UpdatePartial(b, t, before, after, nil)
}

// UpdatePartial is Update for a row with placeholders, whose columns are true in unavailable.
func (e *Emitter) UpdatePartial(b connect.Batch, t *Table, before, after []connect.Value, unavailable []bool) error {
	if err := e.commitBefore(b, change{op: "u", table: t, before: before, after: after}); err != nil {
		return err
	}
	s := &e.scratch
	s.Reset()
	oldKey := t.keyOf(s, before)
	key := t.keyOf(s, after)
	if !oldKey.IsNull() && !oldKey.Equal(key) {
		e.headers[0] = connect.Header{Key: "__debezium.newkey", Value: key}
		if err := e.delete(b, t, before, e.headers); err != nil {
			return err
		}
		e.headers[0] = connect.Header{Key: "__debezium.oldkey", Value: oldKey}
		return e.create(b, t, after, unavailable, e.headers)
	}
	ev := event{op: "u", key: key, before: t.valueOf(s, before), after: t.valueOf(s, after)}
	if e.config.Skips("u") || (e.config.skipUnchanged && ev.before.Equal(ev.after)) {
		return nil
	}
	// With message.key.columns, the primary key can change although the record key does not.
	if before != nil && slices.ContainsFunc(t.primary, func(i int) bool { return !before[i].Equal(after[i]) }) {
		e.incremental.changed(t, before, nil)
	}
	e.incremental.changed(t, after, unavailable)
	if t.reselections != nil {
		if err := e.reselect(t, after, unavailable); err != nil {
			return err
		}
		ev.after = t.valueOf(s, after)
	}
	return e.emit(b, t, &ev)
}

// Truncate emits the truncation of a table.
func (e *Emitter) Truncate(b connect.Batch, t *Table) error {
	if err := e.commitBefore(b, change{op: "t", table: t}); err != nil {
		return err
	}
	e.incremental.truncated(t)
	if e.config.Skips("t") {
		return nil
	}
	e.scratch.Reset()
	return e.emit(b, t, &event{op: "t"})
}

// HeartbeatDue reports whether heartbeat.interval.ms has passed since the last Heartbeat.
func (e *Emitter) HeartbeatDue() bool {
	return e.config.heartbeatInterval > 0 && !e.Replaying && time.Since(e.lastHeartbeat) >= e.config.heartbeatInterval
}

// Heartbeat emits a heartbeat. The connector runs heartbeat.action.query.
func (e *Emitter) Heartbeat(b connect.Batch) error {
	c := e.config
	s := &e.scratch
	s.Reset()
	e.lastHeartbeat = time.Now()
	if e.heartbeatTopic == "" {
		e.heartbeatTopic = c.chooseHeartbeatTopic(e.lifetime)
	}
	return e.Add(b, connect.Record{Topic: e.heartbeatTopic,
		Key: s.Struct(e.heartbeatKey, connect.StringValue(c.TopicPrefix)), Value: s.Struct(e.heartbeatValue, connect.Int64Value(e.lastHeartbeat.UnixMilli()))})
}

// HeartbeatQueryFailed warns that the server has rejected heartbeat.action.query. Capture goes on.
func (e *Emitter) HeartbeatQueryFailed(err error) {
	e.task.WarnOnce("heartbeat.action.query has failed; capture continues", "error", err)
}
