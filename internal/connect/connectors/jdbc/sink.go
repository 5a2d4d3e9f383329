package jdbc

import (
	"context"
	"errors"
	"fmt"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/drivers/dbconn"
)

// badRecord is a fault of one record that the connector itself has found.
type badRecord struct{ error }

func (b badRecord) Unwrap() error { return b.error }

func badRecordf(format string, args ...any) error { return badRecord{fmt.Errorf(format, args...)} }

func isBadRecord(err error) bool {
	_, ours := errors.AsType[badRecord](err)
	return ours || dbconn.Classify(err) == dbconn.BadRow
}

// sink is a running task. No transaction is open between its calls.
type sink struct {
	*sinkConnector
	task connect.SinkTask
	conn conn
	// plans is a cache. Put clears it after an error that a change of a table may have caused.
	plans   map[planKey]*plan
	offsets *offsetsTable // nil without exactly-once

	// written holds the offsets after the records that were committed or rejected since the last
	// Flush. Only commit adds to it, after the server has acknowledged the transaction.
	written client.Offsets
	// done counts the records of the current Put that are committed or rejected. They are always its
	// first records (invariant 4), so a second attempt starts at this index.
	done int
	// replanned is set once the current Put has cleared plans. A row is rejected only after that,
	// because it may fit the table as it is now.
	replanned bool
	// pending holds the rows of the next transaction in their order, at most batch.size of them. They
	// are written before a later record is rejected. It is empty between calls of Put.
	pending []row
	writer  statementWriter

	// Only Debezium's sink uses these. skip is the plan of the records that are not written, and
	// variant is the buffer of planKey.variant.
	skip    plan
	layouts connect.SchemaCache[*valueLayout]
	variant []byte

	// warned holds the warnings about tables that have been logged, at most maxPlans.
	warned map[string]bool
	// unmatched counts the committed updates that matched no row.
	unmatched, nextUnmatchedWarning int64
}

// row is a record and the plan that writes it.
type row struct {
	record *connect.Record
	plan   *plan
}

func (c *sinkConnector) OpenSink(ctx context.Context, task connect.SinkTask) (connect.Sink, error) {
	db, err := c.openForSink(ctx, task.Log())
	if err != nil {
		return nil, c.explain(err)
	}
	s := &sink{sinkConnector: c, task: task, conn: db, plans: map[planKey]*plan{}, written: client.Offsets{}}
	s.writer = statementWriter{sinkConnector: c, conn: db, log: task.Log(), warnOnce: s.warnOnce, encoder: encoder{sinkConnector: c}}
	if c.postgres() {
		// Under a stricter level, conn.confirm would see the columns as they were before the write waited for its lock.
		err = db.setIsolation(ctx, "READ COMMITTED")
	}
	if err == nil && c.offsetsTableName != "" {
		s.offsets, err = c.openOffsets(ctx, db, task)
	}
	if err != nil {
		return nil, errors.Join(c.explain(err), db.Close())
	}
	return s, nil
}

func (s *sink) Put(ctx context.Context, records []connect.Record) error {
	s.done = 0
	s.replanned = false
	err := s.put(ctx, records)
	class := dbconn.Classify(err)
	if (class == dbconn.Missing || class == dbconn.Refused || isBadRecord(err) || errors.Is(err, errTableChanged)) && !connect.IsFatal(err) {
		// A table may have been dropped or altered since its plans were made.
		clear(s.plans)
		s.replanned = true
		err = s.conn.forget(ctx)
		if err == nil {
			err = s.put(ctx, records[s.done:])
		}
	}
	if err != nil && len(s.written) > 0 {
		// The next task would write these records again. If the commit fails, it does.
		_ = s.task.Commit(ctx, s.written)
	}
	if _, ok := errors.AsType[verbatim](err); ok {
		return err
	}
	return s.explain(err)
}

func (s *sink) put(ctx context.Context, records []connect.Record) error {
	defer func() { s.pending = s.pending[:0]; clear(s.pending[:cap(s.pending)]) }()
	for i := range records {
		record := &records[i]
		plan, planErr := s.planFor(ctx, record)
		if planErr == nil && plan.truncate {
			if err := s.writeTruncate(ctx, row{record: record, plan: plan}); err != nil {
				return err
			}
			continue
		}
		if planErr == nil {
			s.pending = append(s.pending, row{record: record, plan: plan})
			if len(s.pending) < s.batchSize {
				continue
			}
		} else if !isBadRecord(planErr) {
			return planErr
		}
		err := s.write(ctx, s.pending)
		s.pending = s.pending[:0]
		if err == nil && planErr != nil {
			err = s.reject(ctx, record, planErr)
		}
		if err != nil {
			return err
		}
	}
	return s.write(ctx, s.pending)
}

func partitionOf(record *connect.Record) client.TopicPartition {
	return client.TopicPartition{Topic: record.Origin.Topic, Partition: record.Origin.Partition}
}

// write commits the rows. If one is bad and the plans are new, it writes each half in turn, down to that row.
func (s *sink) write(ctx context.Context, rows []row) error {
	if len(rows) == 0 {
		return nil
	}
	err := s.commit(ctx, rows, rows)
	switch {
	case err == nil || !isBadRecord(err) || !s.replanned:
		return err
	case len(rows) == 1 && s.insertMode == "upsert" && rows[0].plan.lacksColumn(err):
		if rows[0].plan.incomplete {
			return s.reject(ctx, rows[0].record, fmt.Errorf("table %s: %w; %s", rows[0].plan.table, err, lackingAdvice))
		}
		rows[0].plan.incomplete = true
		return s.write(ctx, rows)
	case len(rows) == 1:
		return s.reject(ctx, rows[0].record, fmt.Errorf("table %s: %w", rows[0].plan.table, s.writer.nameField(rows[0], err)))
	}
	if err := s.write(ctx, rows[:len(rows)/2]); err != nil {
		return err
	}
	return s.write(ctx, rows[len(rows)/2:])
}

// commit writes rows in one transaction, which also moves the offsets past consumed.
func (s *sink) commit(ctx context.Context, rows, consumed []row) error {
	next := map[client.TopicPartition]int64{}
	for i, r := range consumed {
		if p := partitionOf(r.record); i == len(consumed)-1 || p != partitionOf(consumed[i+1].record) {
			next[p] = r.record.Origin.Offset + 1
		}
	}
	if err := s.transact(ctx, rows, next); err != nil {
		failed := s.conn.rollback(ctx)
		if failed != nil && (isBadRecord(err) || dbconn.Classify(err) != dbconn.Passing) {
			return failed
		}
		return err
	}
	if len(rows) > 0 {
		s.countUnmatched(rows, s.checkMatched())
	}
	s.done += len(consumed)
	for p, offset := range next {
		s.written[p] = client.At(offset)
		if s.offsets != nil {
			s.offsets.stored[p] = offset
		}
	}
	return nil
}

func (s *sink) transact(ctx context.Context, rows []row, next map[client.TopicPartition]int64) error {
	if len(rows) == 0 && s.offsets == nil {
		return nil
	}
	if err := s.conn.begin(ctx); err != nil {
		return err
	}
	if s.offsets != nil {
		if err := s.offsets.advance(ctx, next); err != nil {
			return err
		}
	}
	if err := s.writer.write(ctx, rows); err != nil {
		return err
	}
	_, err := s.conn.exec(ctx, "COMMIT")
	return err
}

// verbatim is an error that is not about the connection, and is returned to the worker as it is.
type verbatim struct{ error }

func (v verbatim) Unwrap() error { return v.error }

func (s *sink) reject(ctx context.Context, record *connect.Record, cause error) error {
	// The cause is passed as text, since its class must not decide the task's fate.
	if err := s.task.Reject(ctx, record, errors.New(s.reword(cause.Error()))); err != nil {
		return verbatim{err}
	}
	return s.commit(ctx, nil, []row{{record: record}})
}

// Flush has nothing to write (invariant 4).
func (s *sink) Flush(_ context.Context, read client.Offsets) (client.Offsets, error) {
	clear(s.written)
	return read, nil
}

func (s *sink) Close() error { return s.conn.Close() }
