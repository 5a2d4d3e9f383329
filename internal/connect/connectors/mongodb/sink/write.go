package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/drivers/mongoconn"
)

// lease is how long a task relies on owning its partitions. It is shorter than any useful session timeout.
const lease = time.Second

const duplicateKey = 11000

// faultOfRecord reports whether the code of a write error means that the statement itself is wrong. The server
// reports elections, time limits and full disks in the same way, so an unknown code is never the record's fault.
func faultOfRecord(code int) bool {
	switch code {
	case 2, 9, 14, 22, // BadValue, FailedToParse, TypeMismatch, InvalidBSON
		15, 10334, 17280, 17419, 17420, // the document or a key is too deep or too large
		28, 40, 54, // an update has paths that do not fit the document or each other
		52, 53, 55, 56, 57, // invalid names, _id or DBRef
		66,                                     // ImmutableField
		121,                                    // DocumentValidationFailure
		171, 16746, 16755, 16766, 17261, 17262, // an index cannot hold the document
		13026, 13027, 13067, 13068, 16804, // nor can a 2d index
		duplicateKey:
		return true
	}
	return false
}

func retryUnlessFatal(err error) error {
	if connect.IsFatal(err) {
		return err
	}
	return connect.Retry(err)
}

// drain writes the queue. After an error it holds the statements that are to be sent again.
func (s *sink) drain(ctx context.Context, records []connect.Record) error {
	for len(s.queue.waiting()) > 0 {
		batch := s.queue.batch(s.window)
		if err := s.send(ctx, batch, records); err != nil {
			s.confirmed = time.Time{}
			return err
		}
		if err := s.limitRate(ctx, batch); err != nil {
			return err
		}
	}
	s.queue.reset()
	return nil
}

// send writes a batch, and moves the head of the queue past the statements that are done.
func (s *sink) send(ctx context.Context, batch []entry, records []connect.Record) error {
	first := &batch[0]
	if err := s.ensureSeries(ctx, first.namespace, &first.topic.series); err != nil {
		return err
	}
	command := s.queue.command(batch, s.server.writeConcern())
	if err := s.confirmOwnership(ctx, records[0].Origin); err != nil {
		return err
	}
	_, err := s.server.run(ctx, first.namespace.database, command)
	if err == nil {
		s.queue.head += len(batch)
		s.window = min(2*s.window, maxWindow)
		return nil
	}
	// Without the write concern, an election may undo the writes, and also the reason for a write error.
	outcome, ok := errors.AsType[mongo.WriteException](err)
	if !ok || outcome.WriteConcernError != nil || len(outcome.WriteErrors) == 0 {
		s.window = max(len(batch)/2, 1)
		return retryUnlessFatal(fmt.Errorf("writing to %v: %w", first.namespace, err))
	}
	return s.settle(ctx, batch, outcome.WriteErrors, records)
}

// settle goes through the write errors of a batch, up to the first that is not a record's fault.
func (s *sink) settle(ctx context.Context, batch []entry, failures []mongo.WriteError, records []connect.Record) error {
	base := s.queue.head
	slices.SortFunc(failures, func(a, b mongo.WriteError) int { return cmp.Compare(a.Index, b.Index) })
	if failures[0].Index < 0 || failures[len(failures)-1].Index >= len(batch) {
		return fmt.Errorf("writing to %v: the server reports an error for a statement that was not sent", batch[0].namespace)
	}
	for _, failure := range failures {
		s.queue.head = base + failure.Index
		e := &batch[failure.Index]
		if !faultOfRecord(failure.Code) {
			s.window = max(len(batch)/2, 1)
			return serverFault(e.namespace, failure)
		}
		if err := s.refused(ctx, e, failure, &records[e.record]); err != nil {
			return err
		}
		s.queue.head++
		if e.topic.ordered { // the server has not tried the rest
			s.window = 2 * (failure.Index + 1)
			return nil
		}
	}
	s.queue.head = base + len(batch)
	s.window = min(2*s.window, maxWindow)
	return nil
}

func serverFault(n namespace, failure mongo.WriteError) error {
	err := fmt.Errorf("writing to %v: error %d: %w", n, failure.Code, failure)
	if mongoconn.Classify(mongo.CommandError{Code: int32(failure.Code)}) == mongoconn.Fatal {
		return connect.Fatal(err)
	}
	return connect.Retry(err)
}

// refused rejects the record of a statement that the server has refused (invariant 3).
func (s *sink) refused(ctx context.Context, e *entry, failure mongo.WriteError, r *connect.Record) error {
	if e.record == s.lastRejected {
		return nil
	}
	if e.verb == insertVerb && failure.Code == duplicateKey {
		if stored, err := s.isStored(ctx, e); stored || err != nil {
			return err
		}
	}
	cause := fmt.Errorf("%v refuses the write with error %d: %.2000s", e.namespace, failure.Code, failure.Error())
	if err := s.reject(ctx, e.topic.plan, r, cause); err != nil {
		return err
	}
	s.lastRejected = e.record
	return nil
}

// isStored reports whether the collection has exactly the document of an insert, from an earlier attempt.
func (s *sink) isStored(ctx context.Context, e *entry) (bool, error) {
	doc := s.queue.body(e)
	var b builder
	id := b.single(idField, doc.get(idField))
	start := b.open()
	b.buf = bsoncore.AppendStringElement(b.buf, "find", e.namespace.collection)
	b.buf = bsoncore.AppendBooleanElement(b.buf, "singleBatch", true)
	if b.appendFilter("filter", id) != nil { // such an _id cannot be searched for
		return false, nil
	}
	reply, err := s.server.run(ctx, e.namespace.database, b.close(start))
	if mongoconn.Classify(err) == mongoconn.Fatal { // without the privilege find, the duplicate key is all that is known
		return false, nil
	}
	if err != nil {
		return false, retryUnlessFatal(fmt.Errorf("reading a duplicate from %v: %w", e.namespace, err))
	}
	stored := firstResult(reply)
	return stored != nil && b.without(stored, idField).value().equal(b.without(doc, idField).value()), nil // the server moves _id to the front
}

// firstResult returns the first document in the reply to a query, or nil.
func firstResult(reply document) document {
	return lookUp(reply, "cursor.firstBatch").array().get("0").document()
}

// confirmOwnership keeps a task that was frozen or cut off from overwriting what its successor has written
// (invariant 5). It commits the offset of the Put's first record, before which everything is written.
func (s *sink) confirmOwnership(ctx context.Context, first *client.Record) error {
	const attempts = 3 // a broker that is slower than the lease must not stop the task
	for range attempts {
		if s.now().Sub(s.confirmed) < lease {
			break
		}
		// Otherwise the driver could hold the command for the length of an election.
		if err := s.server.awaitPrimary(ctx); err != nil {
			return retryUnlessFatal(err)
		}
		began := s.now()
		if err := s.task.Commit(ctx, client.Offsets{{Topic: first.Topic, Partition: first.Partition}: client.At(first.Offset)}); err != nil {
			return err
		}
		s.confirmed = began
	}
	return nil
}

// limitRate pauses after every rate.limiting.every.n batches. Commands that differ only in their kind are one batch.
func (s *sink) limitRate(ctx context.Context, batch []entry) error {
	last := &batch[len(batch)-1]
	t := last.topic
	if t.pauseEvery == 0 || t.pause == 0 {
		return nil
	}
	if rest := s.queue.waiting(); t.maxBatch == 0 && len(rest) > 0 && rest[0].sameTarget(last) {
		return nil
	}
	t.batches++
	if t.batches < t.pauseEvery {
		return nil
	}
	t.batches = 0
	select {
	case <-time.After(t.pause):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
