package deadletters

import (
	"cmp"
	"context"
	"time"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/partitioner"
)

// maxSpellings bounds the encodings of one key that are told apart.
const maxSpellings = 64

// history is what an origin has for the rows of its letters.
type history struct {
	// keys has the spellings of each letter's rowKey.text, by their bytes.
	keys map[string]map[string]*spelling
	// rows has the events whose former row is that of a letter without a key.
	rows map[tableRow]trace
	// tables is empty if no letter may be a change event.
	tables map[tableShape]*tableHistory
	// originals has nil for a letter's original offset while no record was found there.
	originals  map[position]*original
	partitions map[int32]*progress
	// err is why the origin could not be read.
	err error
}

type (
	tableRow   struct{ table, row string }
	tableShape struct{ table, shape string }
	position   struct {
		partition int32
		offset    int64
	}
)

type original struct {
	identity string
	written  time.Time
}

// progress is what has been read of a partition.
type progress struct {
	span
	followed bool
	// oldest is the time of the first record that was read.
	oldest time.Time
}

// spelling has the records whose keys have the same bytes.
type spelling struct {
	identity, table string
	records         trace
}

// tableHistory has the records that may affect a row of one table, although they do not have the row's key.
type tableHistory struct {
	truncations trace
	// unmatched are the changes of rows that cannot be identified by a key of this shape.
	unmatched trace
	// inserts and snapshots have no such key either.
	inserts, snapshots trace
}

func newHistory() *history {
	return &history{keys: map[string]map[string]*spelling{}, rows: map[tableRow]trace{}, tables: map[tableShape]*tableHistory{},
		originals: map[position]*original{}, partitions: map[int32]*progress{}}
}

// watch adds a letter to those for which follow reads.
func (t *target) watch(s *Step) {
	h := t.history
	h.originals[position{partition: s.ToPartition, offset: s.age.offset}] = nil
	if s.record.Key != nil {
		h.keys[s.key.text] = map[string]*spelling{}
	} else if s.change.after != "" {
		h.rows[tableRow{table: s.change.table, row: s.change.after}] = trace{}
	}
	if s.change.mayBeChange() && h.tables[s.tableShape()] == nil {
		h.tables[s.tableShape()] = &tableHistory{truncations: trace{}, unmatched: trace{}, inserts: trace{}, snapshots: trace{}}
	}
	for partition := range int32(len(t.Partitions)) {
		switch {
		case partition == s.ToPartition:
			h.readFrom(partition, s.age.first)
		case s.mayChangeAnywhere(), t.isHome(s.record.Key, partition):
			h.readFrom(partition, 0)
		}
	}
}

func (h *history) readFrom(partition int32, offset int64) {
	if h.partitions[partition] == nil {
		h.partitions[partition] = &progress{end: offset}
	}
	h.partitions[partition].end = min(h.partitions[partition].end, offset)
}

// isHome reports whether a key is written to a partition today, which may not be so before partitions were added.
func (t *target) isHome(key []byte, partition int32) bool {
	by, isDetected := t.placement.Detected()
	return partitioner.Java.Partition(key, len(t.Partitions)) == partition || (isDetected && by.Partition(key, len(t.Partitions)) == partition)
}

// follow reads what the origin has received since the last call.
func (t *target) follow(ctx context.Context, m *Mailbox) {
	h := t.history
	for _, partition := range sorting.Keys(h.partitions) {
		if h.err != nil {
			return
		}
		p := h.partitions[partition]
		var read span
		read, h.err = m.scan(ctx, client.TopicPartition{Topic: *t.Topic, Partition: partition}, p.end, func(r *client.Record) error {
			if p.oldest.IsZero() {
				p.oldest = r.Timestamp
			}
			t.note(ctx, r)
			return nil
		})
		if !p.followed || read.start > p.end { // what is deleted after it was read does not matter
			p.start = read.start
		}
		p.end = read.end
		p.followed = true
	}
}

func (t *target) note(ctx context.Context, r *client.Record) {
	h := t.history
	place := position{partition: r.Partition, offset: r.Offset}
	if _, wanted := h.originals[place]; wanted {
		h.originals[place] = &original{identity: string(identity(r.Key, r.Headers)), written: r.Timestamp}
	}
	var c change
	if len(h.tables) > 0 {
		c = readChange(ctx, t.decoder, r)
	}
	key := readKey(ctx, t.decoder, r)
	at := originRecord{partition: r.Partition, age: t.ageOf(r, r.Partition, r.Offset), clocks: c.clocks, isDeletion: c.meaning == deletion, isTombstone: r.Value == nil}
	if spellings := h.keys[key.text]; spellings != nil && r.Key != nil {
		spellingOf(spellings, r, c.table).records.add(at)
	}
	if replaced := h.rows[tableRow{table: c.table, row: c.before}]; replaced != nil {
		replaced.add(at)
	}
	if !c.mayBeChange() || at.isTombstone { // a tombstone names no table, and follows a delete that does
		return
	}
	for of, table := range h.tables {
		if kind := table.traceFor(of, &c, key); kind != nil {
			kind.add(at)
		}
	}
}

func spellingOf(spellings map[string]*spelling, r *client.Record, table string) *spelling {
	name := string(r.Key)
	if spellings[name] == nil && len(spellings) >= maxSpellings { // the rest share one that is of no table
		name = ""
		table = ""
	}
	if spellings[name] == nil {
		spellings[name] = &spelling{identity: string(identity(r.Key, r.Headers)), records: trace{}}
	}
	found := spellings[name]
	found.table = cmp.Or(table, found.table)
	return found
}

// traceFor returns nil for a change that is of another table, or whose key says which row it affects.
func (t *tableHistory) traceFor(of tableShape, c *change, key rowKey) trace {
	areNamed := c.table != "" && of.table != ""
	switch {
	case areNamed && c.table != of.table:
		return nil
	case c.meaning == truncation && areNamed:
		return t.truncations
	case c.meaning == truncation:
		return t.unmatched
	case key.shape != "" && key.shape == of.shape:
		return nil
	case c.op == "c":
		return t.inserts
	case c.op == "r" && key.shape == of.shape:
		return t.snapshots
	}
	return t.unmatched
}
