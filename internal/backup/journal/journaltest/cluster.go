// Package journaltest makes histories for the tests of a journal, and knows what each point must restore.
//
// # Terms
//
//   - Cluster: a model of both the partitions and the backup that copies them. Package journal defines the other
//     terms.
//   - Plain: a batch outside a transaction.
//   - Recopy: a new copy of a compacted partition, which replaces the older copies when it is finished.
//
// # Files
//
//	cluster.go  a model of partitions, and the runs and states that a backup would take from them
//	random.go   random changes of the model
//	check.go    compares a journal with the model
package journaltest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// Plain is the producer of batches outside transactions.
const Plain kafka.ProducerID = 0

type batch struct {
	first, last kafka.Offset
	producer    kafka.ProducerID
	marker      *record.EndTxnMarker
	value       string
	isEmpty     bool
}

// log is a partition. Its slices are replaced or clipped before they change, so clones can share them.
type log struct {
	batches    []batch
	start, end kafka.Offset
	extents    []state.Extent
	// behind is the number of batches that the next point has copied, but does not include.
	behind int
	// recopy has Copy 0 unless one is under way. It began at recopyFrom, and has copied recopied.
	recopy     state.Recopy
	recopyFrom kafka.Offset
	recopied   []batch
}

// Cluster is a model of a cluster, and of the backup that copies it.
type Cluster struct {
	// Now is the time of the next point, and Lacks what it lacks.
	Now   time.Time
	Lacks []string
	// Padding is added to the value of each batch.
	Padding int
	// Other has the state apart from partitions.
	Other *state.State

	logs map[state.PartitionID]log
	runs []journal.Run
}

// NewCluster returns a cluster without topics.
func NewCluster() *Cluster {
	c := &Cluster{Now: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC), Other: state.New(), logs: map[state.PartitionID]log{}}
	c.Other.Cluster.ID = "MkU3OEVBNTcwNTJENDM2Qg"
	return c
}

// Clone returns a cluster that continues independently.
func (c *Cluster) Clone() *Cluster {
	clone := *c
	clone.Other = c.Other.Clone()
	clone.logs = maps.Clone(c.logs)
	clone.runs = slices.Clone(c.runs)
	return &clone
}

func (c *Cluster) newCopy() state.Copy {
	c.Other.Cluster.LastCopy++
	return c.Other.Cluster.LastCopy
}

// CreateTopic adds a copied topic, and returns its partitions.
func (c *Cluster) CreateTopic(name string, partitions int32) (ids []state.PartitionID) {
	first := c.newCopy()
	topic := state.ID{0: 1, 14: byte(first >> 8), 15: byte(first)}
	c.Other.Topics[topic] = state.Topic{Name: name, Partitions: partitions, Replicas: 3, Kind: state.Copied}
	for i := range partitions {
		id := state.PartitionID{Topic: topic, Partition: i}
		c.logs[id] = log{extents: []state.Extent{{Copy: first}}}
		ids = append(ids, id)
	}
	return ids
}

// DeleteTopic removes a topic.
func (c *Cluster) DeleteTopic(topic state.ID) {
	c.Other.Deleted[topic] = state.Deleted{Name: c.Other.Topics[topic].Name, Noticed: c.Now}
	delete(c.Other.Topics, topic)
	maps.DeleteFunc(c.logs, func(id state.PartitionID, _ log) bool { return id.Topic == topic })
}

// End returns the end of a partition.
func (c *Cluster) End(id state.PartitionID) kafka.Offset { return c.logs[id].end }

// Append adds a batch of two offsets. A producer other than Plain writes it in a transaction.
func (c *Cluster) Append(id state.PartitionID, producer kafka.ProducerID) {
	l := c.logs[id]
	value := fmt.Sprintf("%d of copy %d%s", l.end, l.lastCopy(), strings.Repeat(".", c.Padding))
	c.append(id, batch{first: l.end, last: l.end + 1, producer: producer, value: value})
}

// AppendEmpty adds a batch without records, as a restore does for unused offsets.
func (c *Cluster) AppendEmpty(id state.PartitionID, offsets kafka.Offset) {
	end := c.End(id)
	c.append(id, batch{first: end, last: end + offsets - 1, isEmpty: true})
}

// EndTransaction adds a marker.
func (c *Cluster) EndTransaction(id state.PartitionID, producer kafka.ProducerID, marker record.EndTxnMarker) {
	end := c.End(id)
	c.append(id, batch{first: end, last: end, producer: producer, marker: &marker})
}

func (l log) lastCopy() state.Copy { return l.extents[len(l.extents)-1].Copy }

func (c *Cluster) append(id state.PartitionID, b batch) {
	l := c.logs[id]
	c.runs = append(c.runs, runOf(journal.Run{Partition: id, Copy: l.lastCopy(), From: l.end}, l.batches, b))
	l.batches = append(slices.Clip(l.batches), b)
	l.end = b.last + 1
	c.logs[id] = l
}

// runOf completes a run with one batch, which follows others.
func runOf(r journal.Run, before []batch, b batch) journal.Run {
	r.To = b.last + 1
	r.Batches = b.encode()
	if b.marker != nil && !b.marker.Commit {
		if first, open := openTransactions(before)[b.producer]; open {
			r.Aborted = []journal.Aborted{{Producer: b.producer, First: first, Marker: b.last}}
		}
	}
	return r
}

func (b batch) encode() []byte {
	if b.isEmpty {
		return record.AppendEmpty(nil, b.first, b.last, 0)
	}
	options := record.BatchOptions{BaseOffset: b.first, LastOffset: b.last, Control: b.marker != nil}
	if b.producer != Plain {
		options.Producer = &record.Producer{ID: b.producer}
		options.Transactional = true
	}
	builder := record.NewBuilder(options)
	if b.marker != nil {
		builder.Append(b.marker.Record(0))
	} else {
		builder.Append(record.Record{Value: []byte(b.value)})
	}
	encoded, err := builder.Build()
	if err != nil {
		panic("BUG: " + err.Error())
	}
	return encoded
}

// openTransactions returns the first offsets of the transactions that are open after batches.
func openTransactions(batches []batch) map[kafka.ProducerID]kafka.Offset {
	open := map[kafka.ProducerID]kafka.Offset{}
	for _, b := range batches {
		_, begun := open[b.producer]
		if b.marker != nil {
			delete(open, b.producer)
		} else if b.producer != Plain && !begun {
			open[b.producer] = b.first
		}
	}
	return open
}

// Skip adds offsets whose batches compaction has removed.
func (c *Cluster) Skip(id state.PartitionID, offsets kafka.Offset) {
	l := c.logs[id]
	c.runs = append(c.runs, journal.Run{Partition: id, Copy: l.lastCopy(), From: l.end, To: l.end + offsets})
	l.end += offsets
	c.logs[id] = l
}

func below(batches []batch, end kafka.Offset) []batch {
	if i := slices.IndexFunc(batches, func(b batch) bool { return b.last >= end }); i >= 0 {
		return batches[:i:i]
	}
	return slices.Clip(batches)
}

// Truncate cuts a partition at the beginning of a batch. A new copy continues there.
func (c *Cluster) Truncate(id state.PartitionID, end kafka.Offset) {
	l := c.logs[id]
	extents := slices.DeleteFunc(slices.Clone(l.extents), func(e state.Extent) bool { return e.From >= end })
	extents = append(extents, state.Extent{Copy: c.newCopy(), From: end})
	c.logs[id] = log{batches: below(l.batches, end), start: l.start, end: end, extents: extents}
}

// DeleteRecords raises the start of a partition.
func (c *Cluster) DeleteRecords(id state.PartitionID, start kafka.Offset) {
	l := c.logs[id]
	l.start = start
	for len(l.extents) > 1 && l.extents[1].From <= start {
		l.extents = l.extents[1:]
	}
	if l.recopy.Next < start {
		l.recopy = state.Recopy{}
	}
	c.logs[id] = l
}

// Recopy begins or continues a new copy of a partition, by up to some batches. It has only every
// other plain batch, and those have other values.
func (c *Cluster) Recopy(id state.PartitionID, batches int) {
	l := c.logs[id]
	if l.recopy.Copy == 0 {
		l.recopy = state.Recopy{Copy: c.newCopy(), Next: l.start, Until: l.end}
		l.recopyFrom = l.start
		l.recopied = nil
	}
	old := below(l.batches, l.recopy.Until)
	rest := old[len(below(old, l.recopy.Next)):]
	for i, b := range rest[:min(batches, len(rest))] {
		if b.producer == Plain && i%2 == 1 {
			continue
		}
		b.value += " compacted"
		r := runOf(journal.Run{Partition: id, Copy: l.recopy.Copy, From: l.recopy.Next}, l.recopied, b)
		c.runs = append(c.runs, r)
		l.recopied = append(slices.Clip(l.recopied), b)
		l.recopy.Next = r.To
	}
	c.logs[id] = l
	if batches >= len(rest) {
		c.finishRecopy(id)
	}
}

func (c *Cluster) finishRecopy(id state.PartitionID) {
	l := c.logs[id]
	until := l.recopy.Until
	c.runs = append(c.runs, journal.Run{Partition: id, Copy: l.recopy.Copy, From: l.recopy.Next, To: until})
	l.batches = slices.Concat(l.recopied, l.batches[len(below(l.batches, until)):])
	for len(l.extents) > 1 && l.extents[1].From <= until {
		l.extents = l.extents[1:]
	}
	replacing := []state.Extent{{Copy: l.recopy.Copy, From: l.recopyFrom}, {Copy: l.extents[0].Copy, From: until}}
	l.extents = append(replacing, l.extents[1:]...)
	l.recopy = state.Recopy{}
	c.logs[id] = l
}

// HoldBack ends the points of a partition some batches before what has been copied, as an incomplete round does.
func (c *Cluster) HoldBack(id state.PartitionID, batches int) {
	l := c.logs[id]
	l.behind = batches
	c.logs[id] = l
}

// pointEnd returns the end of the next point.
func (l log) pointEnd() kafka.Offset {
	if l.behind == 0 || l.behind > len(l.batches) {
		return l.end
	}
	return max(l.start, l.batches[len(l.batches)-l.behind].first)
}

// State returns the state of the next point.
func (c *Cluster) State() *state.State {
	s := c.Other.Clone()
	for id, l := range c.logs {
		p := state.Partition{Start: l.start, End: l.pointEnd(), Wanted: l.end, Extents: l.extents}
		p.Progress.Copied = l.end
		if l.recopy.Copy != 0 {
			p.Progress.Recopy = &l.recopy
		}
		open := openTransactions(below(l.batches, p.End))
		for _, producer := range slices.Sorted(maps.Keys(open)) {
			p.Transactions = append(p.Transactions, state.Transaction{Producer: producer, First: open[producer]})
		}
		s.Partitions[id] = p
	}
	return s
}

// Flush adds the runs since the last call to a writer.
func (c *Cluster) Flush(ctx context.Context, w *journal.Writer) error {
	for len(c.runs) > 0 {
		if err := w.Add(ctx, c.runs[0]); err != nil {
			return err
		}
		c.runs = c.runs[1:]
	}
	return nil
}

// Commit flushes, and commits the next point.
func (c *Cluster) Commit(ctx context.Context, w *journal.Writer) (h state.Header, written bool, err error) {
	if err := c.Flush(ctx, w); err != nil {
		return h, false, err
	}
	return w.Commit(ctx, state.Header{Began: c.Now.Add(-time.Second), Ended: c.Now, Lacks: c.Lacks}, c.State())
}

// Committed returns the cluster as it is after a Commit.
func (c *Cluster) Committed() *Cluster {
	clone := c.Clone()
	clone.runs = nil
	return clone
}
