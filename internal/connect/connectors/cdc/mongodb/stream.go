package mongodb

import (
	"context"
	"fmt"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc"
	"barnabas/internal/connect/drivers/mongoconn"
)

// streamError is an error of the change stream, as opposed to one of a query or of the batch.
type streamError struct{ error }

func (e streamError) Unwrap() error { return e.error }

// openStream opens the stream at the position, and gives a position without a token its first one.
func (s *source) openStream(ctx context.Context) error {
	o, err := s.config.streamOptions(s.position)
	if err != nil {
		return connect.Fatal(err)
	}
	o.Origin = s.position.origin
	s.stream, err = s.server.watch(ctx, o)
	if err != nil {
		return streamError{explainOversize(err)}
	}
	s.position.origin = s.stream.Origin()
	if s.position.token == nil {
		s.position.advance(s.stream.Token())
	}
	return nil
}

func (s *source) closeStream() {
	if s.stream != nil {
		s.stream.Close()
		s.stream = nil
	}
}

func explainOversize(err error) error {
	const objectTooLarge = 10334
	if mongoconn.Code(err) == objectTooLarge {
		return fmt.Errorf("an event has more than 16 MiB; set cursor.oversize.handling.mode=split: %w", err)
	}
	return err
}

// pollStream handles signals, and emits at most one response of the server and one chunk.
func (s *source) pollStream(ctx context.Context, b connect.Batch) error {
	if _, err := s.incremental.OpenWindow(ctx); err != nil {
		return err
	}
	if request := s.incremental.Blocking(); request != nil {
		s.closeStream()
		s.blocking = &snapshot{source: s, scope: s.scopeOf(request)}
		return request.LoadProgress(&s.blocking.progress)
	}
	drained := false
	if !s.windowIsDue() {
		count, err := s.readChanges(ctx, b)
		if err != nil {
			return err
		}
		drained = count == 0
	}
	if drained || s.windowIsDue() {
		if err := s.closeWindow(b); err != nil {
			return err
		}
	}
	if s.emitter.HeartbeatDue() {
		s.unmarked = true
		return s.emitter.Heartbeat(b)
	}
	return nil
}

// readChanges returns the number of events that the server has sent.
func (s *source) readChanges(ctx context.Context, b connect.Batch) (count int, err error) {
	if s.stream == nil {
		if err := s.openStream(ctx); err != nil {
			return 0, err
		}
	}
	for count == 0 || (count < s.config.BatchSize && s.stream.Buffered() > 0) {
		event, err := s.stream.Next(ctx)
		if err != nil {
			return count, streamError{explainOversize(err)}
		}
		if event == nil {
			break
		}
		count++
		if err := s.handle(b, event); err != nil {
			return count, err
		}
	}
	if token := s.stream.Token(); count > 0 || string(token) != string(s.position.token) {
		s.position.advance(token)
		s.position.origin = s.stream.Origin()
		s.unmarked = true
	}
	if count > 0 {
		s.task.Gauge("milliseconds_behind_source", float64(max(0, time.Since(time.Unix(int64(s.position.time.T), 0)).Milliseconds())))
		return count, nil
	}
	s.task.Gauge("milliseconds_behind_source", 0)
	open := s.emitter.OpenTransaction()
	err = s.events.endTransactionBefore(b, s.position.reached())
	s.unmarked = s.unmarked || open != s.emitter.OpenTransaction()
	return 0, err
}

func (s *source) handle(b connect.Batch, event []byte) error {
	from := &s.change
	if err := from.decode(event); err != nil {
		return connect.Fatal(err)
	}
	s.position.cover(from.clusterTime)
	op := from.op()
	if op == "" {
		return s.handleCollectionEvent(b, from)
	}
	c, err := s.events.byNamespace(from.namespace)
	if c == nil {
		return err
	}
	if err := s.followChange(c); err != nil {
		return err
	}
	if c.hasSignals && op == "c" {
		s.receiveSignal(from.after)
	}
	if s.config.Skips(op) {
		return nil
	}
	if s.incremental.WindowOpen() {
		if err := s.reconcileWindow(b, c, from); err != nil {
			return err
		}
	}
	s.noteMissingImage(c, from)
	return s.events.change(b, c, from)
}

// noteMissingImage counts an event that lacks a stored image which the configuration asks for.
func (s *source) noteMissingImage(c *collection, from *change) {
	var field string
	switch mode := s.config.captureMode; {
	case from.op() == "c":
		return
	case from.after == nil && from.op() == "u" && s.config.updateType == "post_image" && strings.Contains(mode, "update_full"):
		field = "after"
	case from.before == nil && strings.HasSuffix(mode, "with_pre_image"):
		field = "before"
	default:
		return
	}
	s.task.NoteAltered(nil, c.name+": the field "+field+" is null, because the server has no stored image for a change; "+
		"enable changeStreamPreAndPostImages on the collection, and check that images do not expire too early")
}

// handleCollectionEvent deals with documents that appear or disappear without events of their own.
func (s *source) handleCollectionEvent(b connect.Batch, from *change) error {
	operation := string(from.operation)
	if operation != "drop" && operation != "rename" {
		return nil
	}
	old, err := s.events.byNamespace(from.namespace)
	if old != nil {
		err = s.truncate(b, old, from)
	}
	if err != nil || from.destination == nil {
		return err
	}
	renamed, err := s.events.byNamespace(from.destination)
	if renamed != nil {
		s.incremental.DiscardWindow()
		s.log.Warn("a collection has been renamed to a captured name; its documents reach that topic only through a snapshot by signal", "collection", renamed.name)
	}
	return err
}

// truncate emits a truncation for a collection that has been dropped or renamed, so that no copy keeps its documents
// without a decision.
func (s *source) truncate(b connect.Batch, c *collection, from *change) error {
	s.incremental.DiscardWindow()
	s.log.Warn("a captured collection has been dropped or renamed; its topic gets no delete events for its documents", "collection", c.name, "operation", string(from.operation))
	if s.config.Skips("t") {
		return nil
	}
	return s.events.change(b, c, from)
}

// receiveSignal takes the fields type and data by their names or else, as Debezium does, the last two of three.
func (s *source) receiveSignal(document []byte) {
	values := []bsoncore.Value{lookup(document, "_id"), lookup(document, "type"), lookup(document, "data")}
	if values[1].Type == 0 || values[2].Type == 0 {
		var all []bsoncore.Value
		for e := elementsOf(document); len(all) <= 3 && e.next(); {
			all = append(all, e.value)
		}
		if len(all) == 3 {
			values = all
		}
	}
	s.incremental.Receive(signalText(values[0]), signalText(values[1]), signalText(values[2]))
}

// windowIsDue reports whether the stream has had the changes that the open chunk can show.
func (s *source) windowIsDue() bool {
	return s.incremental.WindowOpen() && !s.position.reached().Before(s.windowEnd)
}

// reconcileWindow keeps invariant 7. An update without the whole document cannot replace the
// chunk's, and may be newer, so the chunk is emitted first.
func (s *source) reconcileWindow(b connect.Batch, c *collection, from *change) error {
	if from.id.Type == 0 {
		return s.closeWindow(b)
	}
	s.changedID = appendIDDocument(reuse(s.changedID), from.id)
	row := []connect.Value{connect.BytesValue(s.changedID)}
	if from.after != nil || from.op() == "d" {
		s.incremental.Supersede(c.table, row)
	} else if s.incremental.Holds(c.table, row) {
		return s.closeWindow(b)
	}
	return nil
}

func (s *source) closeWindow(b connect.Batch) error {
	var c *collection
	return s.incremental.CloseWindowWith(func(t *cdc.Table, row []connect.Value) (err error) {
		if c == nil {
			c, err = s.events.byID(t.ID)
		}
		if err != nil {
			return err
		}
		return s.events.read(b, c, row[1].Bytes(), "incremental")
	})
}
