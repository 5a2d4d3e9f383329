package sink

import (
	"strings"

	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	"barnabas/client"
	"barnabas/connect"
)

const (
	// queueBytes is the size from which the queue is written before another record is taken. It also limits
	// a command of several statements.
	queueBytes = 4 << 20
	// maxWindow is the most statements that MongoDB accepts in a command.
	maxWindow = 100_000
)

// queue holds records with their statements until the worker has delivered them. A write that is repeated
// therefore has the same generated ids, and leaves out what a command has stored before it failed.
type queue struct {
	records []connect.Record
	// slots runs parallel to records, and positions finds both.
	slots     []slot
	positions map[*client.Record]int
	entries   []entry
	bodies    []byte
	// batched is the buffer of the last batch.
	batched []entry
}

// slot is the state of a record.
type slot struct {
	// The entries from next to end are not acknowledged. The record's first is at start.
	start, next, end int
	// refusal is set from a write error until the worker has been given it for the record alone.
	refusal *connect.Refusal
}

type entry struct {
	verb      verb
	topic     *topic
	namespace namespace
	// replayable is set for an update of some paths, which may meet a later state of its document.
	replayable bool
	// adds is set for a statement that can only add a document: an insert, or a write with a generated id.
	adds bool
	// isOwnInsert is set for an insert with the record's ObjectId, which no other record has.
	isOwnInsert bool
	// record is a position in queue.records.
	record     int
	start, end int // in queue.bodies
}

func (e *entry) sameTarget(other *entry) bool {
	return e.topic == other.topic && e.namespace == other.namespace
}

// add copies the statements of a draft and their namespace.
func (q *queue) add(d *draft, t *topic, n namespace) {
	if len(d.statements) == 0 {
		return
	}
	if last := len(q.entries) - 1; last >= 0 && q.entries[last].namespace == n {
		n = q.entries[last].namespace
	} else {
		n = namespace{database: strings.Clone(n.database), collection: strings.Clone(n.collection)}
	}
	if q.positions == nil {
		q.positions = map[*client.Record]int{}
	}
	position := len(q.records)
	q.positions[d.record.Origin] = position
	q.records = append(q.records, *d.record)
	first := len(q.entries)
	q.slots = append(q.slots, slot{start: first, next: first, end: first + len(d.statements)})
	for _, s := range d.statements {
		start := len(q.bodies)
		q.bodies = append(q.bodies, s.body...)
		q.entries = append(q.entries, entry{verb: s.verb, topic: t, namespace: n, replayable: d.replayable,
			adds:        s.verb == insertVerb || d.idSource == objectID || d.idSource == randomUUID || d.idSource == kafkaMetadataID,
			isOwnInsert: s.verb == insertVerb && d.hasObjectID,
			record:      position, start: start, end: len(q.bodies)})
	}
}

func (q *queue) full() bool { return len(q.bodies) >= queueBytes }

func (q *queue) has(r *connect.Record) bool {
	_, found := q.positions[r.Origin]
	return found
}

func (q *queue) slotOf(r *connect.Record) *slot { return &q.slots[q.positions[r.Origin]] }

func (q *queue) body(e *entry) document { return q.bodies[e.start:e.end] }

// documentKey names the document that an entry changes.
func (q *queue) documentKey(e *entry) string {
	filter := q.body(e).get("q").document()
	if e.verb == insertVerb {
		filter = new(builder).single(idField, q.body(e).get(idField))
	}
	return e.namespace.database + "\x00" + e.namespace.collection + "\x00" + string(filter)
}

func (q *queue) reset() {
	clear(q.records)
	clear(q.positions)
	q.records = q.records[:0]
	q.slots = q.slots[:0]
	q.entries = q.entries[:0]
	q.bodies = reuse(q.bodies)
}

// batch returns the first waiting entries of the records that fit one command, at most limit. The first record must
// have one, and no refusal. Next is the entry that follows, if any. Both are valid until the next call.
func (q *queue) batch(records []connect.Record, limit int) (batch []entry, next *entry) {
	first := &q.entries[q.slotOf(&records[0]).next]
	if first.topic.maxBatch > 0 {
		limit = min(limit, first.topic.maxBatch)
	}
	q.batched = q.batched[:0]
	size := 0
	for i := range records {
		s := q.slotOf(&records[i])
		for at := s.next; at < s.end; at++ {
			e := &q.entries[at]
			size += e.end - e.start
			if e != first && (s.refusal != nil || len(q.batched) >= limit || e.verb != first.verb || !e.sameTarget(first) || size > queueBytes) {
				return q.batched, e
			}
			q.batched = append(q.batched, *e)
		}
	}
	return q.batched, nil
}

// finish notes entries as acknowledged. A refused record stays at its refused statement.
func (q *queue) finish(entries []entry) {
	for i := range entries {
		if s := &q.slots[entries[i].record]; s.refusal == nil {
			s.next++
		}
	}
}

// command returns the command with a number of statements like the first. It is valid until the builder's next use.
func (b *builder) command(first *entry, writeConcern document, count int, statement func(i int) document) document {
	list := "documents"
	if first.verb != insertVerb {
		list = string(first.verb) + "s"
	}
	b.buf = reuse(b.buf)
	start := b.open()
	b.buf = bsoncore.AppendStringElement(b.buf, string(first.verb), first.namespace.collection)
	b.buf = bsoncore.AppendBooleanElement(b.buf, "ordered", first.topic.ordered)
	b.field("writeConcern", writeConcern.value())
	array := b.openArray(list)
	for i := range count {
		b.index(bsoncore.TypeEmbeddedDocument, i)
		b.buf = append(b.buf, statement(i)...)
	}
	b.close(array)
	return b.close(start)
}
