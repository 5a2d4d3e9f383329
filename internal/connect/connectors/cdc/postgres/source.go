package postgres

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"barnabas/connect"
	"barnabas/internal/base/retry"
	"barnabas/internal/connect/connectors/cdc"
	"barnabas/internal/connect/drivers/dbconn"
)

// pollTime bounds the time that a Poll works or waits.
const pollTime = 250 * time.Millisecond

// The fields that PostgreSQL adds to the source block.
const (
	sourceSchema = iota
	sourceTable
	sourceXID
	sourceLSN
	_ // xmin
	sourceOrigin
	sourceOriginLSN
)

// source is a running task. It takes a snapshot, if one is due, and then follows the log.
type source struct {
	*connector
	task        connect.SourceTask
	log         *slog.Logger
	partition   connect.Position
	emitter     *cdc.Emitter
	incremental *cdc.Incremental
	catalog     *session
	types       *types
	coverage    coverage
	knownTables knownTables

	version int64
	standby bool
	// triggered is set if an event trigger publishes the tables that get a captured name.
	triggered bool
	// history is that of the server when the task opened. It is stored with each position.
	history history
	// endAtOpen is the end of the log, and confirmed the position of the slot, when the task opened.
	// They do not change afterwards, so any goroutine may read them.
	endAtOpen, confirmed lsn

	// position follows the last change that was added to a batch, so it may be ahead of Kafka and is
	// never what the slot is confirmed to (invariant 1). It stands still during the snapshot.
	position position
	// snapshot is nil unless one is running. The stream starts only after it has ended.
	snapshot *snapshot
	stream   *stream
	// blocking is nil unless a signal's snapshot is running. The stream is not read meanwhile.
	blocking *snapshot
	// marked and markedRevision are the position and the revision of the incremental snapshots at the
	// last mark. The revision is -1 before the first, and to have the next Poll commit one.
	marked         position
	markedRevision int
	// markedCommit is marked.commit, for the goroutine that confirms the slot. A committed offset
	// beyond it is another task's, and is not confirmed.
	markedCommit atomic.Uint64
	// refusal is the error with which the task stops after it has committed its offset, or nil.
	refusal error
	// failed is set if the last call has failed. Such a task keeps its slot despite slot.drop.on.stop.
	failed bool
	// lifetime ends when the task stops. A source that is closed before that will be opened again.
	lifetime context.Context

	sequence, transactionID []byte
}

// OpenSource implements connect.SourceConnector.
func (c *connector) OpenSource(ctx context.Context, task connect.SourceTask) (connect.Source, error) {
	s := &source{connector: c, task: task, log: task.Log(), partition: c.Partition(), markedRevision: -1, lifetime: ctx}
	s.emitter = cdc.NewEmitter(ctx, task, &c.Config, cdc.Connector{Name: "postgresql", Database: c.database.Database, SourceSchema: "io.debezium.connector.postgresql.Source", SourceFields: []connect.Field{
		cdc.Required("schema", connect.String), cdc.Required("table", connect.String), cdc.Optional("txId", connect.Int64), cdc.Optional("lsn", connect.Int64),
		cdc.Optional("xmin", connect.Int64), cdc.Optional("origin", connect.String), cdc.Optional("origin_lsn", connect.Int64),
	}, LogsActions: true})
	s.emitter.Source.Database = c.database.Database
	s.incremental = s.emitter.Incremental(&chunkReader{source: s})
	if err := s.open(ctx); err != nil {
		s.failed = true
		return nil, errors.Join(s.explain(err), s.Close())
	}
	return s, nil
}

func (s *source) explain(err error) error {
	if _, passing := errors.AsType[restartError](err); passing {
		return err
	}
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && !connect.IsFatal(err) {
		switch {
		case e.Code == "42704" && strings.Contains(e.Where, "pgoutput"):
			err = fmt.Errorf("%w. The slot has changes from a time without the publication, and the server cannot send them even if it is created again. "+
				"If publication.name is right, run SELECT pg_drop_replication_slot('%s') and restart the task with snapshot.mode=when_needed; "+
				"rows that were deleted meanwhile get no event", err, s.slot)
		case e.Code == "08P01" && strings.HasPrefix(e.Message, "unsupported startup parameter"):
			return connect.Fatal(fmt.Errorf("%w; capture needs a direct connection to the server, not one through a pooler such as PgBouncer", s.database.Explain(err)))
		}
	}
	return s.database.Explain(err)
}

// restartError is a condition that reopening the task resolves, whatever the server's error code.
type restartError string

func (e restartError) Error() string { return string(e) }

func (s *source) open(ctx context.Context) (err error) {
	var stored *offset
	committed := s.task.Committed(s.partition)
	if committed != nil {
		o, err := parseOffset(committed)
		err = errors.Join(err, s.incremental.Load(committed), s.knownTables.load(committed))
		if err != nil {
			return err
		}
		stored = &o
		s.position = o.position
	}
	s.catalog, err = s.login(ctx, "false")
	if err != nil {
		return err
	}
	server, err := s.catalog.row(ctx, "SELECT current_setting('server_version_num'), current_setting('wal_level'), scale(0::money::numeric), "+logEnd+", pg_is_in_recovery()")
	if err != nil {
		return err
	}
	s.version = integer(server[0])
	s.types = newTypes(s.connector, int(integer(server[2])))
	s.endAtOpen = parseLSN(server[3])
	s.standby = server[4] == "t"
	if s.version < 120000 {
		return connect.Fatal(fmt.Errorf("the connector needs PostgreSQL 12 or later, and the server is %d", s.version/10000))
	}
	if err := s.warnOfUnmatched(ctx); err != nil {
		return err
	}
	switch {
	case s.snapshotMode == "initial_only":
		return s.openWithoutSlot(ctx, stored)
	case server[1] != "logical":
		return connect.Fatal(fmt.Errorf("the server has wal_level=%s; set it to logical and restart the server", server[1]))
	}
	if err := s.openSlot(ctx, stored); err != nil {
		return err
	}
	began := time.Now()
	now, err := s.survey(ctx, s.catalog)
	if err == nil {
		err = s.checkCoverage(now)
	}
	if err != nil && s.catalog.conn.IsClosed() {
		return err
	}
	s.endCoverageCheck(began, err)
	if stored == nil || s.position.last == 0 || s.position.commit != stored.commit || s.history.options != stored.history.options {
		// Nothing is known about the transactions before this position.
		s.position.last = s.position.commit
		s.position.micros = 0
	}
	return nil
}

// openSlot finds the position from which the log is read, and begins the snapshot if one is due.
func (s *source) openSlot(ctx context.Context, stored *offset) error {
	slot, err := s.findSlot(ctx)
	if err != nil {
		return err
	}
	cause, err := s.checkHistory(ctx, slot, stored)
	if err != nil {
		return err
	}
	if cause != "" {
		if slot != nil && slot.handedOver {
			return restartError("the replication slot " + s.slot + " has just been released; the offset is read again, because the previous task may have committed it")
		}
		if s.snapshotMode != "when_needed" && s.snapshotMode != "always" {
			return connect.Fatal(fmt.Errorf("the replication slot %s %s. Changes may be lost. %sTo start again with a snapshot, set snapshot.mode=when_needed, "+
				"or drop the slot and reset the connector's offsets. After pg_upgrade or an edit of the offset, "+
				"see barnabas manual connect/cdc-postgresql#failovers-and-restores", s.slot, cause, s.takeoverAdvice(slot, stored)))
		}
		s.log.Warn("the replication slot "+cause+". Taking a new snapshot; rows that were deleted meanwhile get no event", "slot", s.slot)
		if err := s.removeSlot(ctx); err != nil {
			return err
		}
		slot = nil
		stored = nil
		s.position = position{}
	}
	if err := s.preparePublication(ctx, stored != nil); err != nil {
		return err
	}
	if err := s.planSnapshot(ctx, stored); err != nil {
		return err
	}
	if slot == nil {
		s.confirmed, err = s.createSlot(ctx)
		s.position.commit = s.confirmed
		if err != nil {
			return err
		}
		return s.checkNewSlot(ctx)
	}
	if stored != nil && stored.commit != 0 && slot.confirmed > max(stored.commit, stored.change) {
		s.log.Warn("the replication slot is ahead of the offset; reading continues from the slot", "slot", slot.confirmed.String(), "offset", stored.commit.String())
	}
	s.confirmed = slot.confirmed
	s.position.commit = max(s.position.commit, slot.confirmed)
	if s.snapshot == nil {
		return nil
	}
	// Without transactions, rows of an earlier attempt may be in Kafka although there is no
	// offset. Their deletes are in the slot, which must therefore be read from its start.
	if stored == nil && s.task.ExactlyOnce() {
		start, err := s.temporarySlot(ctx)
		if err == nil || (dbconn.Classify(err) == dbconn.Passing && !isServerError(err)) {
			s.position.commit = start
			return err
		}
		s.log.Warn("no temporary slot is available, so changes that the snapshot contains will be emitted too", "error", s.explain(err))
	}
	return s.snapshot.begin(ctx, "")
}

func (s *source) planSnapshot(ctx context.Context, stored *offset) error {
	var from snapshotPosition
	switch {
	case s.NoData:
		return nil
	case stored != nil && stored.snapshot != nil:
		from = *stored.snapshot
	case stored != nil && s.snapshotMode != "always":
		return nil
	}
	conn, err := s.login(ctx, "false")
	if err == nil {
		s.snapshot = &snapshot{source: s, scope: &s.Config, session: conn, rows: s.emitter.NewSnapshot(), from: from}
	}
	return err
}

// Poll implements connect.Source.
func (s *source) Poll(ctx context.Context, b connect.Batch) error {
	worker := &batch{Batch: b}
	err := s.poll(ctx, worker)
	s.failed = err != nil && ctx.Err() == nil
	if worker.err != nil {
		return worker.err
	}
	return s.explain(err)
}

// batch remembers the worker's errors, so that they are not attributed to the database.
type batch struct {
	connect.Batch
	err error
}

func (b *batch) Add(record *connect.Record) error { b.err = b.Batch.Add(record); return b.err }
func (b *batch) Commit() error                    { b.err = b.Batch.Commit(); return b.err }
func (b *batch) Mark(partition, offset connect.Position) error {
	b.err = b.Batch.Mark(partition, offset)
	return b.err
}

func (s *source) poll(ctx context.Context, b *batch) (err error) {
	if s.markedRevision < 0 {
		// The first offset is stored at once: from then on a lost slot is noticed.
		if err := s.mark(b); err != nil {
			return err
		}
		return b.Commit()
	}
	switch {
	case s.refusal != nil:
		return s.refusal
	case s.snapshot != nil:
		done, err := s.snapshot.poll(ctx, b)
		if err != nil {
			return err
		}
		if done {
			s.log.Info("the snapshot is complete", "rows", s.snapshot.count)
			s.snapshot.session.close()
			s.snapshot = nil
		}
		if err := s.mark(b); err != nil || !done {
			return err
		}
		return b.Commit()
	case s.blocking != nil:
		return s.pollBlocking(ctx, b)
	case s.snapshotMode == "initial_only":
		retry.Sleep(ctx, pollTime)
		return ctx.Err()
	case s.stream == nil:
		s.stream, err = s.openStream(ctx)
		if err != nil {
			return err
		}
		s.emitter.Rows = s.stream
		s.emitter.Stream = s.stream
	}
	return s.stream.poll(ctx, b)
}

func (s *source) mark(b connect.Batch) error {
	o := s.position.encode()
	s.history.store(o)
	if s.snapshot != nil {
		s.snapshot.emitted.store(o)
	}
	s.incremental.Store(o)
	s.knownTables.store(o)
	s.marked = s.position
	s.markedRevision = s.incremental.Revision()
	s.markedCommit.Store(uint64(s.position.commit))
	return b.Mark(s.partition, o)
}

// setSource describes the origin of the next events. Zero stands for null.
func (s *source) setSource(id cdc.TableID, xid uint32, lastCommit, at lsn) {
	from := &s.emitter.Source
	from.Fields[sourceSchema] = connect.StringValue(id.Namespace)
	from.Fields[sourceTable] = connect.StringValue(id.Name)
	from.Fields[sourceXID] = optionalInt(int64(xid))
	from.Fields[sourceLSN] = optionalInt(int64(at))
	s.sequence = append(appendLSN(append(appendLSN(append(s.sequence[:0], '['), lastCommit), ','), at), ']')
	from.Sequence = connect.TextValue(s.sequence).Text()
	if s.Transactions() {
		s.transactionID = strconv.AppendInt(append(strconv.AppendUint(s.transactionID[:0], uint64(xid), 10), ':'), int64(at), 10)
		from.Transaction = connect.TextValue(s.transactionID).Text()
	}
}

func optionalInt(n int64) connect.Value {
	if n == 0 {
		return connect.Value{}
	}
	return connect.Int64Value(n)
}

func appendLSN(dst []byte, l lsn) []byte {
	if l == 0 {
		return append(dst, "null"...)
	}
	return append(strconv.AppendInt(append(dst, '"'), int64(l), 10), '"')
}

// Close implements connect.Source.
func (s *source) Close() (err error) {
	if s.snapshot != nil {
		s.snapshot.session.close()
	}
	if s.blocking != nil {
		s.blocking.session.close()
	}
	if s.stream != nil {
		s.stream.conn.close()
	}
	if s.dropSlot && !s.failed && s.lifetime.Err() != nil && s.snapshotMode != "initial_only" {
		// The end of the task's context may have closed the session.
		s.catalog.close()
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		s.catalog, err = s.login(ctx, "false")
		if err == nil {
			err = s.removeSlot(ctx)
		}
	}
	s.catalog.close()
	return errors.Join(s.explain(err), s.incremental.Close())
}
