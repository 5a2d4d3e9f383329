package source

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"

	"barnabas/connect"
	"barnabas/internal/connect/drivers/mongoconn"
)

// source is a running task. It has a copier or a stream, or neither between the two.
type source struct {
	*connector
	task       connect.SourceTask
	deployment deployment
	partition  connect.Position
	emitter    *emitter
	// heartbeatsTo is the topic that this task has chosen for its heartbeats.
	heartbeatsTo string

	offset  offset // the last that was stored or marked, unless it is fresh
	fresh   bool   // whether offset is a start that has not been committed
	copier  *copier
	changes changeStream

	heartbeatAt    time.Time
	heartbeatToken bson.Raw
}

// OpenSource finds the start of a new connector, so that it misses nothing once it is RUNNING.
func (c *connector) OpenSource(ctx context.Context, task connect.SourceTask) (_ connect.Source, err error) {
	s := &source{connector: c, task: task, emitter: newEmitter(c, task)}
	s.partition, err = c.findPartition(task)
	if err != nil {
		return nil, connect.Fatal(err)
	}
	s.offset, err = parseOffset(task.Committed(s.partition))
	if err != nil {
		return nil, connect.Fatal(err)
	}
	if !c.startAt.IsZero() && c.startupMode != modeTimestamp {
		task.Log().Warn(startAtKey + " has no effect, because startup.mode is not timestamp")
	}
	if s.offset.copying && !c.mayCopy() {
		task.Log().Warn("the copy of the existing documents stays incomplete, because startup.mode is no longer copy_existing")
		s.offset.copying = false
	}
	if c.heartbeatInterval > 0 {
		s.heartbeatsTo = c.connection.Limits.ChooseTopic(ctx, c.heartbeatTopic, c.ownHeartbeatTopic())
	}
	s.explainStart()
	if s.offset.token == nil && c.startupMode == modeCopy {
		s.offset.copying = true
	}
	s.deployment, err = c.dial(ctx, c.connection, task.Log())
	if err != nil {
		return nil, err
	}
	if s.offset.token == nil {
		if err := s.handle(s.findStart(ctx)); err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	return s, nil
}

// explainStart logs what a task without a position in the stream will not deliver.
func (s *source) explainStart() {
	switch {
	case s.offset.token != nil:
	case s.offset.copying:
		s.task.Log().Warn("the Java connector has not finished its copy and has stored no position in the stream; " +
			"the copy starts again, and documents that it copied and that were deleted since get no delete event")
	case s.startupMode != modeCopy && s.startupMode != modeTimestamp:
		s.task.Log().Info("there is no stored offset, so the connector starts at the present")
	}
}

func (s *source) Poll(ctx context.Context, batch connect.Batch) error {
	switch {
	case s.offset.token == nil:
		return s.handle(s.findStart(ctx))
	case s.fresh: // invariant 2
		s.fresh = false
		return s.commit(batch, s.offset)
	case s.offset.copying:
		return s.handle(s.pollCopy(ctx, batch))
	}
	return s.handle(s.pollStream(ctx, batch))
}

// handle recovers from an error, or adds what the user can do about it.
func (s *source) handle(err error) error {
	switch {
	case err == nil:
		return nil
	case mongoconn.Classify(err) == mongoconn.HistoryLost:
		return s.recoverHistory(err)
	case mongoconn.Code(err) == 10334 && !s.offset.copying: // BSONObjectTooLarge
		return fmt.Errorf(`%w; an event has more than 16 MiB: end the key pipeline with the stage {"$changeStreamSplitLargeEvent": {}}`, err)
	}
	return err
}

// findStart asks the server for the token of the present, or of the configured time.
func (s *source) findStart(ctx context.Context) error {
	o := s.stream
	if s.startupMode == modeTimestamp && !s.offset.copying {
		o.At = s.startAt
	}
	changes, err := s.deployment.watch(ctx, o)
	if err != nil {
		return err
	}
	defer changes.Close()
	s.offset.token = slices.Clone(changes.Token())
	s.offset.origin = changes.Origin()
	s.fresh = true
	return nil
}

func (s *source) pollCopy(ctx context.Context, batch connect.Batch) (err error) {
	if s.copier == nil {
		s.copier, err = newCopier(ctx, s.connector, s.deployment, s.task.Log())
		if err != nil {
			return err
		}
	}
	s.task.Gauge("collections_to_copy", float64(len(s.copier.pending)))
	if s.copier.done() {
		s.copier = nil
		return s.commit(batch, offset{token: s.offset.token, origin: s.offset.origin}) // at once, so that a restart does not repeat the copy
	}
	for range s.maxPoll {
		event, err := s.copier.next(ctx)
		if event == nil || err != nil {
			return err
		}
		if err := s.emitter.emit(ctx, batch, event); err != nil {
			return err
		}
	}
	return nil
}

func (s *source) pollStream(ctx context.Context, batch connect.Batch) (err error) {
	if s.changes == nil {
		o := s.stream
		o.After = s.offset.token
		o.Origin = s.offset.origin
		s.changes, err = s.deployment.watch(ctx, o)
		if err != nil {
			return err
		}
	}
	before := s.emitter.added
	for range s.maxPoll {
		event, err := s.changes.Next(ctx)
		if err != nil {
			return err
		}
		if event == nil {
			break
		}
		if err := s.emitter.emit(ctx, batch, event); err != nil {
			return err
		}
		if s.changes.Buffered() == 0 {
			break
		}
	}
	token := s.changes.Token()
	if at, ok := mongoconn.TokenTime(token); ok {
		s.task.Gauge("position_timestamp_seconds", float64(at.T))
	}
	if s.emitter.added == before && s.heartbeatDue(token) {
		return s.heartbeat(batch, slices.Clone(token))
	}
	if bytes.Equal(token, s.offset.token) {
		return nil
	}
	return s.mark(batch, offset{token: slices.Clone(token), origin: s.changes.Origin()})
}

func (s *source) mark(batch connect.Batch, o offset) error {
	position, err := o.position()
	if err != nil {
		return err
	}
	s.offset = o
	return batch.Mark(s.partition, position)
}

func (s *source) commit(batch connect.Batch, o offset) error {
	if err := s.mark(batch, o); err != nil {
		return err
	}
	return batch.Commit()
}

func (s *source) heartbeatDue(token bson.Raw) bool {
	return s.heartbeatInterval > 0 && time.Since(s.heartbeatAt) > s.heartbeatInterval && !bytes.Equal(token, s.heartbeatToken)
}

// heartbeat writes a record whose key is the token, and marks the token.
func (s *source) heartbeat(batch connect.Batch, token bson.Raw) error {
	o := offset{token: token, origin: s.changes.Origin()}
	position, err := o.position()
	if err != nil {
		return err
	}
	text, _ := position["_id"].(string)
	key := connect.StringValue(text).As(connect.Primitive(connect.String, false))
	if err := batch.Add(&connect.Record{Topic: s.heartbeatsTo, Key: key, Value: connect.Null(connect.Primitive(connect.Bytes, true))}); err != nil {
		return err
	}
	s.heartbeatAt = time.Now()
	s.heartbeatToken = token
	return s.mark(batch, o)
}

// recoverHistory fails the task, or makes the next Poll start a copy (invariant 5).
func (s *source) recoverHistory(cause error) error {
	if s.onHistoryLost != modeCopy {
		return connect.Fatal(fmt.Errorf("the oplog no longer has the connector's position, so changes are missing; "+
			"set change.stream.on.history.lost=copy_existing to copy the documents again, "+
			"or give offset.partition.name a new value to start by startup.mode: %w", cause))
	}
	s.task.Log().Warn("the oplog no longer has the connector's position; the documents are copied again, and deletions since that position are missing", "error", cause)
	s.closeReaders()
	s.offset = offset{copying: true}
	return nil
}

func (s *source) closeReaders() {
	if s.changes != nil {
		s.changes.Close()
		s.changes = nil
	}
	if s.copier != nil {
		s.copier.close()
		s.copier = nil
	}
}

func (s *source) Close() error {
	s.closeReaders()
	return s.deployment.Close()
}
