package mongodb

import (
	"errors"
	"fmt"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"
)

// change is an event of the change stream. Its slices refer to the event, and are nil for missing fields.
type change struct {
	operation []byte
	// namespace, and destination of a rename, are documents with the fields db and coll.
	namespace, destination []byte
	// id has the type zero if cursor.pipeline has removed the document's key.
	id                         bsoncore.Value
	before, after, description []byte
	clusterTime                bson.Timestamp
	// wallTime is in milliseconds, and zero before MongoDB 6.
	wallTime int64
	// session and transaction are set within a transaction.
	session     []byte
	transaction int64
}

func (c *change) decode(event []byte) error {
	*c = change{}
	numbered := false
	e := elementsOf(event)
	for e.next() {
		switch string(e.key) {
		case "operationType":
			c.operation = textOf(e.value)
		case "ns":
			c.namespace = documentOf(e.value)
		case "to":
			c.destination = documentOf(e.value)
		case "documentKey":
			c.id = lookup(documentOf(e.value), "_id")
		case "fullDocument":
			c.after = documentOf(e.value)
		case "fullDocumentBeforeChange":
			c.before = documentOf(e.value)
		case "updateDescription":
			c.description = documentOf(e.value)
		case "clusterTime":
			c.clusterTime.T, c.clusterTime.I, _ = e.value.TimestampOK()
		case "wallTime":
			c.wallTime, _ = e.value.DateTimeOK()
		case "lsid":
			c.session = documentOf(e.value)
		case "txnNumber":
			c.transaction, numbered = e.value.AsInt64OK()
		case "splitEvent":
			return errors.New("the change stream has a fragment of an event; remove $changeStreamSplitLargeEvent from cursor.pipeline and set cursor.oversize.handling.mode=split")
		}
	}
	if !numbered {
		c.session = nil
	}
	if e.err != nil {
		return fmt.Errorf("an event of the change stream: %w", e.err)
	}
	if c.operation == nil || (c.op() != "" && textOf(lookup(c.namespace, "coll")) == nil) {
		return errors.New("an event of the change stream lacks operationType or ns; cursor.pipeline must keep both")
	}
	return nil
}

// op returns Debezium's code of the operation, or "" if it concerns no single document.
func (c *change) op() string {
	switch string(c.operation) {
	case "insert":
		return "c"
	case "update", "replace":
		return "u"
	case "delete":
		return "d"
	}
	return ""
}
