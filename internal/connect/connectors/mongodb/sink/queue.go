package sink

import (
	"strings"

	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"
)

const (
	// queueBytes is the size from which the queue is written before another record is taken. It also limits
	// a command of several statements.
	queueBytes = 4 << 20
	// maxWindow is the most statements that MongoDB accepts in a command.
	maxWindow = 100_000
)

// queue holds the statements that are not acknowledged yet, in the order of their records.
type queue struct {
	bodies  []byte
	entries []entry
	// head is the number of entries that are done.
	head int
	// commands is the buffer of the last command.
	commands builder
}

type entry struct {
	verb      verb
	topic     *topic
	namespace namespace
	// record is a position in the current Put.
	record     int
	start, end int // in queue.bodies
}

func (e *entry) sameTarget(other *entry) bool {
	return e.topic == other.topic && e.namespace == other.namespace
}

// add copies a statement and its namespace.
func (q *queue) add(s statement, t *topic, n namespace, record int) {
	if last := len(q.entries) - 1; last >= 0 && q.entries[last].namespace == n {
		n = q.entries[last].namespace
	} else {
		n = namespace{database: strings.Clone(n.database), collection: strings.Clone(n.collection)}
	}
	start := len(q.bodies)
	q.bodies = append(q.bodies, s.body...)
	q.entries = append(q.entries, entry{verb: s.verb, topic: t, namespace: n, record: record, start: start, end: len(q.bodies)})
}

func (q *queue) full() bool { return len(q.bodies) >= queueBytes }

func (q *queue) waiting() []entry { return q.entries[q.head:] }

func (q *queue) body(e *entry) document { return q.bodies[e.start:e.end] }

func (q *queue) reset() {
	q.bodies = reuse(q.bodies)
	q.commands.buf = reuse(q.commands.buf)
	q.entries = q.entries[:0]
	q.head = 0
}

// batch returns the first waiting entries that fit one command: at least one, and at most limit.
func (q *queue) batch(limit int) []entry {
	waiting := q.waiting()
	first := &waiting[0]
	if first.topic.maxBatch > 0 {
		limit = min(limit, first.topic.maxBatch)
	}
	n := 1
	for n < min(limit, len(waiting)) && waiting[n].verb == first.verb && waiting[n].sameTarget(first) && waiting[n].end-first.start <= queueBytes {
		n++
	}
	return waiting[:n]
}

// command returns the command for a batch. It is valid until the next call.
func (q *queue) command(batch []entry, writeConcern document) document {
	first := &batch[0]
	list := "documents"
	if first.verb != insertVerb {
		list = string(first.verb) + "s"
	}
	b := &q.commands
	b.buf = b.buf[:0]
	start := b.open()
	b.buf = bsoncore.AppendStringElement(b.buf, string(first.verb), first.namespace.collection)
	b.buf = bsoncore.AppendBooleanElement(b.buf, "ordered", first.topic.ordered)
	b.field("writeConcern", writeConcern.value())
	array := b.openArray(list)
	for i := range batch {
		b.index(bsoncore.TypeEmbeddedDocument, i)
		b.buf = append(b.buf, q.body(&batch[i])...)
	}
	b.close(array)
	return b.close(start)
}
