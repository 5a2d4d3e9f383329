package cut

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// Log has the transactions of one partition that are open, or committed and in no cut yet. The zero
// value is a log without any.
type Log struct {
	// FirstEnd is the partition's first end in the current round, and End the one up to which it is followed.
	FirstEnd, End kafka.Offset
	// LaterEnds are those of the readings between the two. They are empty if the partition took no part in them.
	LaterEnds []kafka.Offset
	// Since is a time before which the next batches for Follow had not been acknowledged, or zero.
	Since time.Time
	// HoldsPositions is set if the partition's records are positions, as in Connect's offset topics. In
	// __consumer_offsets, whose records Follow decodes, IsOffsetsTopic is set too.
	HoldsPositions, IsOffsetsTopic bool
	// HoldsSchemas is set in a registry's topic. A transaction there is in every cut that has its marker (invariant
	// 5), because a record with the new schema's id can be written right after the commit.
	HoldsSchemas bool

	// parts has the parts of each producer, in order. Only the last can be open.
	parts map[kafka.ProducerID][]*part
	// commits are those that belong to the next cut.
	commits commits
}

// part is the part of a transaction in one partition. Its commits are kept in the map, and Transaction.Commits is nil.
type part struct {
	state.Transaction
	commits commits
}

// Aborted is a transaction's part that a marker has aborted.
type Aborted struct {
	Producer      kafka.ProducerID
	First, Marker kafka.Offset
}

// Resume returns the log whose Transactions are the given ones.
func Resume(transactions []state.Transaction) Log {
	var l Log
	for _, t := range transactions {
		p := &part{Transaction: t}
		p.Commits = nil
		for _, c := range t.Commits {
			p.commits.add(c)
		}
		l.add(p)
	}
	return l
}

func (l *Log) add(p *part) {
	if l.parts == nil {
		l.parts = map[kafka.ProducerID][]*part{}
	}
	l.parts[p.Producer] = append(l.parts[p.Producer], p)
}

// Transactions returns the parts in the order of their first offsets.
func (l *Log) Transactions() []state.Transaction {
	var all []state.Transaction
	for p := range l.all {
		t := p.Transaction
		t.Commits = slices.SortedFunc(maps.Values(p.commits), func(a, b state.Commit) int { return cmp.Compare(a.At, b.At) })
		all = append(all, t)
	}
	slices.SortFunc(all, func(a, b state.Transaction) int { return cmp.Compare(a.First, b.First) })
	return all
}

func (l *Log) all(yield func(*part) bool) {
	for _, parts := range l.parts {
		for _, p := range parts {
			if !yield(p) {
				return
			}
		}
	}
}

// Empty reports whether the log has no transaction, so that Choose does not need it.
func (l *Log) Empty() bool { return len(l.parts) == 0 }

// FirstCommitted returns the first offset of the committed transactions that are in no cut yet.
func (l *Log) FirstCommitted() (first kafka.Offset, found bool) {
	for p := range l.all {
		leftOut := p.Committed && !p.Included
		if leftOut && (!found || p.First < first) {
			first = p.First
			found = true
		}
	}
	return first, found
}

// Forget drops the parts whose records are all below a log start.
func (l *Log) Forget(start kafka.Offset) {
	l.drop(func(p *part) bool { return p.Last < start })
}

func (l *Log) drop(dropped func(*part) bool) {
	for producer, parts := range l.parts {
		l.keep(producer, slices.DeleteFunc(parts, dropped))
	}
}

func (l *Log) keep(producer kafka.ProducerID, parts []*part) {
	l.parts[producer] = parts
	if len(parts) == 0 {
		delete(l.parts, producer)
	}
}

// Follow takes the next whole batches of the partition, and returns the transactions that they abort.
// It decompresses only in __consumer_offsets. After an error the log must not be used.
func (l *Log) Follow(batches []byte) (aborted []Aborted, err error) {
	var records record.Iterator
	defer records.Close()
	for len(batches) > 0 {
		h, err := record.ParseHeader(batches)
		if err != nil {
			return nil, err
		}
		batch := batches[:h.Size]
		batches = batches[h.Size:]
		switch {
		case h.Count == 0: // Compaction has left only its header.
		case h.Attributes.IsControl():
			records.Reset(batch)
			aborted, err = l.applyMarker(h, &records, aborted)
		case l.IsOffsetsTopic:
			records.Reset(batch)
			err = l.commitsOf(h).read(&records)
		case h.Attributes.IsTransactional():
			l.extend(h)
		}
		if err != nil {
			return nil, fmt.Errorf("the batch at offset %d: %w", h.BaseOffset, err)
		}
	}
	return aborted, nil
}

func (l *Log) commitsOf(h record.Header) *commits {
	if h.Attributes.IsTransactional() {
		return &l.extend(h).commits
	}
	return &l.commits
}

func (l *Log) lastOf(producer kafka.ProducerID) *part {
	parts := l.parts[producer]
	if len(parts) == 0 {
		return nil
	}
	return parts[len(parts)-1]
}

// extend adds a batch to its producer's open part.
func (l *Log) extend(h record.Header) *part {
	p := l.lastOf(h.ProducerID)
	if p != nil && p.Committed {
		p.ProducerWroteAgain = true
		l.merge(h.ProducerID)
	}
	if p == nil || p.Committed {
		p = &part{Producer: h.ProducerID, First: h.BaseOffset, Since: l.Since}
		l.add(p)
	}
	// The epoch of an open part changes if its marker was lost. The next marker then decides all of it.
	p.Included = p.Included && p.Epoch == h.ProducerEpoch
	p.Epoch = h.ProducerEpoch
	p.Last = h.LastOffset()
	return p
}

// merge joins a producer's committed parts into one if the last marker is below the first end, so that the next cut
// will have them all. A backlog then takes memory for each producer, and not for each transaction.
func (l *Log) merge(producer kafka.ProducerID) {
	parts := l.parts[producer]
	last := parts[len(parts)-1]
	if len(parts) == 1 || last.Marker >= l.FirstEnd {
		return
	}
	merged := parts[0]
	for _, p := range parts[1:] {
		merged.commits.addAll(p.commits)
	}
	last.First = merged.First
	last.Since = merged.Since
	merged.Transaction = last.Transaction
	l.parts[producer] = parts[:1]
}

// applyMarker ends a producer's open part with a control batch. A committed part stays in the log until a cut includes
// it. It is dropped at once if a cut has already included it, or if it holds schemas.
func (l *Log) applyMarker(h record.Header, records *record.Iterator, aborted []Aborted) ([]Aborted, error) {
	p := l.lastOf(h.ProducerID)
	if p == nil || p.Committed || !records.Next() {
		return aborted, records.Err()
	}
	kind, err := record.ParseControlKey(records.Record().Key)
	if err != nil || (kind != record.ControlCommit && kind != record.ControlAbort) {
		return aborted, err
	}
	if kind == record.ControlAbort || p.Included || l.HoldsSchemas {
		parts := l.parts[p.Producer]
		l.keep(p.Producer, parts[:len(parts)-1])
	}
	if kind == record.ControlAbort {
		return append(aborted, Aborted{Producer: p.Producer, First: p.First, Marker: h.BaseOffset}), nil
	}
	p.Committed = true
	p.Marker = h.BaseOffset
	// With version 2, the coordinator raises the producer's epoch for each marker.
	p.Version2 = h.ProducerEpoch > p.Epoch
	return aborted, nil
}
