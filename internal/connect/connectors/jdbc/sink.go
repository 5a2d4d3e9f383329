package jdbc

import (
	"context"
	"errors"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/bounded"
	"barnabas/internal/connect/connectors/jdbc/dialect"
	"barnabas/internal/connect/drivers/dbconn"
)

// sink is a running task. No transaction is open between its calls.
type sink struct {
	*sinkConnector
	task   connect.SinkTask
	target connect.Target
	conn   dialect.Conn
	// plans is a cache. write clears it after an error that a change of a table may have caused.
	plans   map[planKey]*plan
	offsets *offsetsTable // nil without exactly-once

	// lastColumns holds the columns of each table with a key, as they were last read. It outlives plans, because
	// rowKey must give a refused record and a later one of its row the same key, whether or not they have plans.
	lastColumns bounded.Map[dialect.TableName, []dialect.Column]

	// replanned is set once plans has been cleared for the current Put, or for the retries before it. A row is
	// refused only after that, because it may fit the table as it is now.
	replanned bool
	// rows holds the rows of the current transaction, as far as they have plans.
	rows   []row
	writer statementWriter

	// Only Debezium's sink uses these. variant is the buffer of planKey.variant.
	layouts connect.SchemaCache[*valueLayout]
	variant []byte

	relations relations

	// unmatched is the value of the gauge unmatched_updates.
	unmatched int64
}

// row is a record and the plan that writes it.
type row struct {
	record *connect.Record
	plan   *plan
	// newKey is set for a delete that stands for a change of the key; see newKeyOf.
	newKey []connect.Value
}

func (c *sinkConnector) OpenSink(ctx context.Context, task connect.SinkTask) (connect.Sink, error) {
	db, err := c.openForTask(ctx, task.Log())
	if err != nil {
		return nil, c.explain(err)
	}
	s := &sink{sinkConnector: c, task: task, conn: db, plans: map[planKey]*plan{}}
	s.writer = statementWriter{sinkConnector: c, conn: db, task: task, encoder: c.newEncoder(db.Dialect())}
	s.target = connect.Target{Write: s.write, Key: s.rowKey}
	if c.skipsNothing() {
		s.target.Tolerance = connect.TolerateNone
	}
	if c.debezium != nil && c.debezium.truncates { // A refused row must not be written after a later truncate.
		s.target.Ordered = true
	}
	if c.debezium == nil {
		c.warnOfZone(db, task.Log())
	} else if strings.Contains(c.url, "time_zone") {
		task.Log().Warn("the session's time zone is always UTC, so time_zone in connection.url has no effect; see use.time.zone")
	}
	err = db.PrepareSink(ctx, s.writer.encoder.InUTC)
	if err == nil {
		s.offsets, err = c.chooseOffsets(ctx, db, task)
	}
	if err != nil {
		return nil, errors.Join(c.explain(err), db.Close())
	}
	if s.offsets != nil {
		s.target.Ordered = true
		s.writer.storesOffsets = true
	}
	return s, nil
}

// skipsNothing reports whether a record that cannot be written fails the task under any errors.tolerance (invariant 7).
func (c *sinkConnector) skipsNothing() bool {
	return c.debezium != nil && !c.debezium.hasDeadLetterQueue
}

func (s *sink) Put(ctx context.Context, records []connect.Record) error {
	s.relations.expire(time.Now())
	s.replanned = false
	defer func() { s.replanned = false }()
	records, undecided := s.cutAtUndecided(records)
	if s.offsets != nil {
		if err := s.claim(ctx, records); err != nil {
			return err
		}
	}
	for len(records) > 0 {
		n := s.cutAtTruncate(records[:min(len(records), s.batchSize)])
		if err := s.task.Deliver(ctx, &s.target, records[:n]); err != nil {
			return err
		}
		records = records[n:]
	}
	return undecided
}

// write is connect.Target.Write.
func (s *sink) write(ctx context.Context, records []connect.Record) error {
	defer func() { clear(s.rows) }()
	err := s.commit(ctx, records)
	if s.suspectsPlans(err) {
		clear(s.plans)
		s.replanned = true
		err = s.conn.Forget(ctx)
		if err == nil {
			err = s.commit(ctx, records)
		}
	}
	if len(records) == 1 && s.upsertLacksColumn(err) && !s.rows[0].plan.incomplete {
		s.rows[0].plan.incomplete = true
		err = s.commit(ctx, records)
	}
	if isInserted, failure := s.isInsertedAlready(ctx, records, err); failure != nil {
		return s.explain(failure)
	} else if isInserted {
		clear(s.rows)
		s.rows = s.rows[:0]
		return s.explainCommit(s.commitRows(ctx, records))
	}
	if isRefusal(err) {
		return s.noteViolation(ctx, records, err, s.refusalOf(records, err))
	}
	return s.explainCommit(err)
}

func (s *sink) explainCommit(err error) error {
	if errors.Is(err, errOffsetMoved) || errors.Is(err, errTableUnusable) {
		return err
	}
	return s.explain(err)
}

// suspectsPlans reports whether an error may come from a table that was dropped or altered after its plans were made.
func (s *sink) suspectsPlans(err error) bool {
	if err == nil || connect.IsFatal(err) {
		return false
	}
	class := dbconn.Classify(err)
	return class == dbconn.Missing || class == dbconn.Refused || errors.Is(err, dialect.ErrTableChanged) || (isRefusal(err) && !s.replanned)
}

func partitionOf(record *connect.Record) client.TopicPartition {
	return client.TopicPartition{Topic: record.Origin.Topic, Partition: record.Origin.Partition}
}

// commit writes records in one transaction, which also moves the stored offsets past them.
func (s *sink) commit(ctx context.Context, records []connect.Record) error {
	clear(s.rows)
	s.rows = s.rows[:0]
	for i := range records {
		p, err := s.planFor(ctx, &records[i])
		if err != nil {
			return blame(&records[i], err)
		}
		newKey, err := s.newKeyOf(ctx, &records[i], p)
		if err != nil {
			return err
		}
		s.rows = append(s.rows, row{record: &records[i], plan: p, newKey: newKey})
	}
	return s.commitRows(ctx, records)
}

// commitRows writes s.rows, and the offsets after records.
func (s *sink) commitRows(ctx context.Context, records []connect.Record) error {
	var next map[client.TopicPartition]int64
	if s.offsets != nil {
		next = s.offsets.offsetsToStore(records)
	}
	if err := s.transact(ctx, next); err != nil {
		failed := s.conn.Rollback(ctx)
		if failed != nil && (isRefusal(err) || dbconn.Classify(err) != dbconn.Passing) {
			return failed
		}
		return err
	}
	if s.offsets != nil {
		s.offsets.noteCommit(records, next)
	}
	s.reportLosses()
	return nil
}

func (s *sink) transact(ctx context.Context, next map[client.TopicPartition]int64) error {
	if err := s.conn.Begin(ctx); err != nil {
		return err
	}
	if s.offsets != nil {
		if err := s.offsets.advance(ctx, next); err != nil {
			return err
		}
	}
	if err := s.writer.write(ctx, s.rows); err != nil {
		return err
	}
	_, err := s.conn.Exec(ctx, "COMMIT")
	return err
}

// Flush has nothing to write (invariant 4).
func (s *sink) Flush(_ context.Context, read client.Offsets) (client.Offsets, error) {
	if s.offsets != nil {
		s.offsets.addMarks(read)
	}
	return read, nil
}

func (s *sink) Close() error { return s.conn.Close() }
