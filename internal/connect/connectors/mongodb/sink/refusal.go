package sink

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	"barnabas/connect"
	"barnabas/internal/base/retry"
	"barnabas/internal/connect/drivers/mongoconn"
)

// Codes of write errors.
const (
	badValue         = 2
	illegalOperation = 20
	pathNotViable    = 28
	invalidOptions   = 72
	duplicateKey     = 11000
)

// refusalRetries is how often a record is sent again if its refusal is in doubt, after waits of 1, 2 and 4 seconds.
const refusalRetries = 3

func refusalBackoff(n int) time.Duration { return retry.Delay(n, time.Second, 16*time.Second) }

// blame says whose fault a write error is.
type blame int

const (
	onServer blame = iota
	// inDoubt depends on the validator, the indexes or the documents of the collection.
	inDoubt
	onRecord
)

// blameFor classifies the code of a write error. The server reports elections, time limits and full disks in the
// same way, so an unknown code is never the record's fault.
func blameFor(code int) blame {
	switch code {
	case 9, 22, // FailedToParse, InvalidBSON
		15, 10334, 17280, 17419, 17420, // the document or a key is too deep or too large
		40, 54, // the paths of an update do not fit each other
		52, 53, 55, 56, 57: // invalid names, _id or DBRef
		return onRecord
	case badValue, 14, pathNotViable, // 14 is TypeMismatch
		66,                                     // ImmutableField
		121,                                    // DocumentValidationFailure
		171, 16746, 16755, 16766, 17261, 17262, // an index cannot hold the document
		13026, 13027, 13067, 13068, 16804, // nor can a 2d index
		duplicateKey:
		return inDoubt
	}
	return onServer
}

func serverFault(n namespace, failure mongo.WriteError) error {
	err := fmt.Errorf("writing to %v: error %d: %w", n, failure.Code, failure)
	if mongoconn.Classify(mongo.CommandError{Code: int32(failure.Code)}) == mongoconn.Fatal {
		return connect.Fatal(err)
	}
	return connect.Retry(err)
}

// judge returns the refusal for a write error, or nil if the statement is done after all (invariant 3).
func (s *sink) judge(ctx context.Context, q *queue, e *entry, failure mongo.WriteError) (*connect.Refusal, error) {
	blamed := blameFor(failure.Code)
	if blamed == onServer {
		return nil, serverFault(e.namespace, failure)
	}
	// The stored document may differ, as by the time at which a transform ran.
	if e.isOwnInsert && failure.Code == duplicateKey && strings.Contains(failure.Message, " index: _id_ ") {
		return nil, nil
	}
	if e.verb == insertVerb && failure.Code == duplicateKey {
		if stored, err := s.isStored(ctx, e.namespace, q.body(e)); stored || err != nil {
			return nil, err
		}
	}
	if e.adds && failure.Code == duplicateKey { // Such a sink never removes the other document, so waiting would not help.
		blamed = onRecord
	}
	cause := fmt.Errorf("%v refuses the write with error %d: %.2000s", e.namespace, failure.Code, failure.Error())
	return &connect.Refusal{Cause: s.advise(e.topic.plan, cause), Record: &q.records[e.record], Retries: refusalRetries, Backoff: refusalBackoff,
		Certain: blamed == onRecord || s.skipsAtOnce(e.topic.plan), ByContent: failure.Code != badValue}, nil
}

// isOvertaken reports whether an unordered command has stored a later statement with the key of a refused one. That
// one cannot be sent again (invariant 2), and the later write shows that the collection works.
func (q *queue) isOvertaken(batch []entry, failures []mongo.WriteError) bool {
	refused := &batch[failures[0].Index]
	origin := q.records[refused.record].Origin
	key := q.documentKey(refused)
	for i := failures[0].Index + 1; i < len(batch); i++ {
		later := q.records[batch[i].record].Origin
		_, failed := slices.BinarySearchFunc(failures, i, func(f mongo.WriteError, index int) int { return f.Index - index })
		if failed || later == origin {
			continue
		}
		if (len(origin.Key) > 0 && later.Topic == origin.Topic && bytes.Equal(later.Key, origin.Key)) || q.documentKey(&batch[i]) == key {
			return true
		}
	}
	return false
}

// isStored reports whether the collection has exactly the document of an insert, from an earlier attempt.
func (s *sink) isStored(ctx context.Context, n namespace, doc document) (bool, error) {
	var b builder
	id := b.single(idField, doc.get(idField))
	start := b.open()
	b.buf = bsoncore.AppendStringElement(b.buf, "find", n.collection)
	b.buf = bsoncore.AppendBooleanElement(b.buf, "singleBatch", true)
	if b.appendFilter("filter", id) != nil { // such an _id cannot be searched for
		return false, nil
	}
	reply, err := s.server.run(ctx, n.database, b.close(start))
	if mongoconn.Classify(err) == mongoconn.Fatal { // without the privilege find, the duplicate key is all that is known
		return false, nil
	}
	if err != nil {
		return false, retryUnlessFatal(fmt.Errorf("reading a duplicate from %v: %w", n, err))
	}
	stored := firstResult(reply)
	return stored != nil && b.without(stored, idField).value().equal(b.without(doc, idField).value()), nil // the server moves _id to the front
}

// firstResult returns the first document in the reply to a query, or nil.
func firstResult(reply document) document {
	return lookUp(reply, "cursor.firstBatch").array().get("0").document()
}
