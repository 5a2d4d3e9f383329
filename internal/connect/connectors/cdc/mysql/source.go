package mysql

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/retry"
	"barnabas/internal/connect/connectors/cdc"
	"barnabas/internal/connect/connectors/cdc/mysql/binlog"
)

// The indexes of the source block's own fields.
const (
	sourceTable = iota
	sourceServerID
	sourceGTID
	sourceFile
	sourcePos
	sourceRow
	sourceThread
	sourceQuery
)

// source is a running task.
type source struct {
	config      *Connector
	task        connect.SourceTask
	log         *slog.Logger
	server      *server
	charsets    *charsets
	catalog     *catalog
	emitter     *cdc.Emitter
	incremental *cdc.Incremental
	schemaTopic *schemaTopic // nil without include.schema.changes

	// offset is what the next mark stores (invariant 1). The stream writes its place in the binlog, and
	// the snapshot its progress. Its partial is brought up to date only at the end of a Poll.
	offset offset
	// marked is the last mark, to avoid repeating it. It compares progress by address, so a
	// progress is replaced and never changed.
	marked markState
	// snapshot and stream are nil when they are not running. Both are set only while the stream
	// catches up with the start of a resumed snapshot, which reads no row until then.
	snapshot *snapshot
	stream   *stream
	// blocking is nil unless a signal's snapshot is running. The stream is not read meanwhile.
	blocking *snapshot
	// takeover is nil until Debezium's schema history is needed.
	takeover *takeover
	// tooMany is the number of tables whose definitions did not fit the offset, or zero.
	tooMany int
}

type markState struct {
	position binlog.Position
	partial  partial
	snapshot *progress
	revision int
}

// OpenSource implements connect.SourceConnector.
func (c *Connector) OpenSource(ctx context.Context, task connect.SourceTask) (connect.Source, error) {
	s := &source{config: c, task: task, log: task.Log(), server: &server{config: c, log: task.Log(), ctx: ctx}}
	s.charsets = &charsets{query: s.server.value}
	s.catalog = &catalog{reporter: task, server: s.server, charsets: s.charsets, tables: map[cdc.TableID]*definition{}}
	s.emitter = cdc.NewEmitter(ctx, task, &c.common, cdc.Connector{Name: c.name, SourceSchema: "io.debezium.connector." + c.name + ".Source", SourceFields: []connect.Field{
		cdc.Optional("table", connect.String), cdc.Required("server_id", connect.Int64), cdc.Optional("gtid", connect.String), cdc.Required("file", connect.String),
		cdc.Required("pos", connect.Int64), cdc.Required("row", connect.Int32), cdc.Optional("thread", connect.Int64), cdc.Optional("query", connect.String),
	}, HasWholeRows: true})
	s.incremental = s.emitter.Incremental(&chunkReader{source: s})
	if c.schemaChanges {
		s.schemaTopic = newSchemaTopic(c, s.emitter)
	}
	if err := s.open(task.Committed(c.common.Partition())); err != nil {
		return nil, errors.Join(s.explain(err), s.Close())
	}
	return s, nil
}

func (s *source) open(committed connect.Position) (err error) {
	if err := errors.Join(s.server.inspect(), s.incremental.Load(committed), s.emitter.LoadCopies(committed)); err != nil {
		return err
	}
	if err := s.warnOfUnmatched(); err != nil {
		return err
	}
	if committed == nil {
		return s.startOver()
	}
	s.offset, err = parseOffset(committed)
	if err != nil {
		return err
	}
	if s.config.ignoreGTIDs || !s.server.hasGTIDs() {
		s.offset.gtids = nil
	}
	if s.offset.snapshot == nil && s.config.snapshotMode == "initial_only" {
		return nil
	}
	s.offset.noteTakeover(committed)
	err = s.adoptOffset()
	if _, differs := errors.AsType[otherHistory](err); differs && s.config.snapshotMode == "when_needed" {
		s.log.Warn("the server has another history than the offset, so a new snapshot starts; rows that the server lacks stay in the topics", "cause", err.Error())
		return s.startOver()
	}
	if err != nil {
		return err
	}
	if s.offset.snapshot != nil || s.config.snapshotMode == "always" {
		return s.resumeSnapshot()
	}
	if err := s.catalog.preload(); err != nil {
		return err
	}
	if err := s.followTables(); err != nil {
		return err
	}
	return s.startStream()
}

// adoptOffset checks that the server continues the committed offset, and makes it one of this server.
func (s *source) adoptOffset() error {
	sameFiles, err := s.server.checkHistory(&s.offset)
	if err != nil {
		return err
	}
	if err := s.server.checkUnloggedGTIDs(&s.offset); err != nil {
		return err
	}
	if err := s.catalog.restore(&s.offset); err != nil {
		return err
	}
	if s.offset.hasGTIDs() && s.offset.origin != "" && s.offset.origin != s.server.identity() {
		s.repeatTransaction()
	}
	if !sameFiles {
		s.offset.anchor = anchor{}
		s.offset.forgetPreparedPositions()
		s.catalog.forgetPositions()
	}
	s.offset.origin = s.server.identity()
	return s.server.skipPurgedGTIDs(&s.offset)
}

// startOver starts a snapshot, with an offset that owes nothing to an earlier one.
func (s *source) startOver() (err error) {
	if err := s.startSnapshot(); err != nil {
		return err
	}
	s.offset.origin = s.server.identity()
	if s.config.snapshotMode != "initial_only" { // which needs no privilege to read the binlog
		s.offset.anchor, err = s.server.anchorAt(binlog.Position{File: s.offset.position.File, Offset: firstEvent})
	}
	return err
}

// Poll implements connect.Source.
func (s *source) Poll(ctx context.Context, batch connect.Batch) error {
	b := &trackedBatch{Batch: batch}
	err := s.poll(ctx, b)
	if b.err != nil {
		return b.err
	}
	err = s.diagnose(err)
	if _, lost := errors.AsType[lostPosition](err); lost && s.config.snapshotMode == "when_needed" {
		s.log.Warn("the binlog no longer has the offset, so a new snapshot starts; deletes since then are lost", "error", err)
		s.closeReaders()
		err = s.startOver()
	}
	return s.explain(err)
}

// trackedBatch counts records and keeps the worker's errors apart from the server's.
type trackedBatch struct {
	connect.Batch
	// records counts those since the last call of source.mark.
	records int
	// err is the result of the last call to the worker. Poll returns it unchanged.
	err error
}

func (b *trackedBatch) Add(record *connect.Record) error {
	b.records++
	b.err = b.Batch.Add(record)
	return b.err
}

func (b *trackedBatch) Mark(partition, offset connect.Position) error {
	b.err = b.Batch.Mark(partition, offset)
	return b.err
}

func (b *trackedBatch) Commit() error {
	b.err = b.Batch.Commit()
	return b.err
}

func (s *source) poll(ctx context.Context, b *trackedBatch) error {
	switch {
	case s.blocking != nil:
		return s.blocking.pollBlocking(b)
	case s.stream != nil:
		return s.stream.poll(ctx, b)
	case s.snapshot != nil:
		return s.snapshot.poll(b)
	case s.config.snapshotMode != "initial_only":
		return s.startStream()
	}
	retry.Sleep(ctx, idleWait)
	return nil
}

func (s *source) markState() markState {
	return markState{
		position: s.offset.position,
		partial:  s.offset.partial,
		snapshot: s.offset.snapshot,
		revision: s.incremental.Revision(),
	}
}

// mark marks the offset if it has changed, or if there are records since the last mark.
func (s *source) mark(b *trackedBatch) error {
	if s.markState() == s.marked && b.records == 0 && !s.catalog.changed {
		return nil
	}
	b.records = 0
	return s.markOffset(b)
}

func (s *source) markOffset(b connect.Batch) error {
	s.marked = s.markState()
	if err := s.storeDefinitions(); err != nil {
		return err
	}
	s.endTakeover()
	position := s.offset.encode()
	s.incremental.Store(position)
	s.emitter.StoreCopies(position)
	if s.offset.definitions != "" && isTooLarge(position) {
		delete(position, "definitions")
		s.warnOfSize("they do not fit beside the state of the snapshot")
	}
	return b.Mark(s.config.common.Partition(), position)
}

// storeDefinitions brings the offset's definitions up to date.
func (s *source) storeDefinitions() (err error) {
	if !s.catalog.changed {
		return nil
	}
	s.catalog.changed = false
	s.offset.definitions = ""
	if s.server.hasColumnNames() && s.catalog.current == nil {
		return nil // the rows that follow describe themselves
	}
	if s.tooMany > 0 && len(s.catalog.tables) >= s.tooMany {
		return nil // another attempt would be slow and fail again
	}
	s.offset.definitions, err = encodeDefinitions(s.catalog.tables)
	s.tooMany = 0
	if errors.Is(err, errDefinitionsTooLarge) {
		s.tooMany = len(s.catalog.tables)
		s.warnOfSize(err.Error())
		return nil
	}
	return err
}

func (s *source) warnOfSize(cause string) {
	s.task.WarnOnce("the offset has no table definitions, so a migration while the task is stopped can fail it; "+
		"set binlog_row_metadata=FULL, or divide the tables among several connectors", "tables", len(s.catalog.tables), "cause", cause)
}

// setSource describes an event that is read from a table instead of the binlog.
func (s *source) setSource(id cdc.TableID, at time.Time) {
	source := &s.emitter.Source
	source.Time = at
	source.Database = id.Namespace
	clear(source.Fields)
	if id.Name != "" {
		source.Fields[sourceTable] = connect.StringValue(id.Name)
	}
	source.Fields[sourceServerID] = connect.Int64Value(0)
	source.Fields[sourceRow] = connect.Int32Value(0)
	source.Fields[sourceFile] = connect.StringValue(s.offset.position.File)
	source.Fields[sourcePos] = connect.Int64Value(s.offset.position.Offset)
}

func isSameServerID(err error) bool {
	return hasCode(err, codeSameServerID) || (hasCode(err, codeBinlog) && strings.Contains(err.Error(), "same server_uuid/server_id"))
}

func (s *source) explain(err error) error {
	_, again := errors.AsType[passingError](err)
	_, differs := errors.AsType[otherHistory](err)
	_, lost := errors.AsType[lostPosition](err)
	switch {
	case err == nil || again:
		return err
	case differs:
		return connect.Fatal(fmt.Errorf("the server does not have the history of the connector's offset, as after a failover to a lagging replica or a restored backup: %w; "+
			"restart the task when the address leads to a server that has it, or else reset the offset or set snapshot.mode=when_needed for a new snapshot%s", err, s.server.errantAdvice(&s.offset)))
	case isSameServerID(err):
		return fmt.Errorf("another replica or connector has connected with database.server.id=%d; each needs its own", s.config.serverID)
	case lost:
		return connect.Fatal(fmt.Errorf("the server cannot send the binlog from the connector's offset (%v), because %w; changes are lost, "+
			"so reset the offset or set snapshot.mode=when_needed, and keep binlogs longer (binlog_expire_logs_seconds)%s", s.offset.position, err, s.server.errantAdvice(&s.offset)))
	case hasCode(err, codeBinlog):
		return connect.Fatal(fmt.Errorf("the server fails to send its binlog after %v: %w; the offset is kept, so restart the task when the cause is removed, "+
			"or else reset the offset for a new snapshot, which misses deletes", s.offset.position, s.config.server.Explain(err)))
	case errors.Is(err, binlog.ErrMalformed) && s.stream != nil:
		return connect.Fatal(fmt.Errorf("the binlog cannot be read near %v: %w; move the offset past that transaction, or reset it for a new snapshot", s.stream.decoder.Position, err))
	}
	return s.config.server.Explain(err)
}

// passingError is an error of the server that reopening the task resolves, whatever its code says.
type passingError struct{ error }

func (s *source) closeReaders() {
	if s.stream != nil {
		s.stream.conn.close()
		s.stream.replay.close()
	}
	if s.snapshot != nil {
		s.snapshot.close()
	}
	if s.blocking != nil {
		s.blocking.close()
	}
	s.blocking = nil
	s.stream = nil
	s.snapshot = nil
	s.emitter.Replaying = false
}

// Close implements connect.Source.
func (s *source) Close() error {
	s.closeReaders()
	s.server.shared.close()
	return s.incremental.Close()
}
