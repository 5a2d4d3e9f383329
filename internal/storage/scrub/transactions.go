package scrub

import (
	"maps"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/producerstate"
)

// AbortMarker is a marker that may have an entry in the transaction index. AbortedTxn is that
// entry as far as the batches that are left tell it.
type AbortMarker struct {
	producerstate.AbortedTxn
	hasRecords bool         // so it needs an entry
	previous   kafka.Offset // the producer's marker before it, or -1
	wholeFrom  kafka.Offset // batches below it may have been deleted or compacted away
	// served is the entry without the batches below the log start, which a producer state that
	// was loaded from the log has not seen.
	served producerstate.AbortedTxn
}

// NeedsEntry reports whether readers depend on an index entry for the marker.
func (m *AbortMarker) NeedsEntry() bool { return m.served.FirstOffset < m.LastOffset && m.hasRecords }

// Allows reports whether t can be the index entry of the marker.
func (m *AbortMarker) Allows(t producerstate.AbortedTxn) bool {
	fits := func(stored, replayed, served kafka.Offset) bool {
		return (replayed <= stored && stored <= served) || (stored >= 0 && stored < min(replayed, m.wholeFrom))
	}
	return t.ProducerID == m.ProducerID && t.FirstOffset > m.previous && fits(t.LastStableOffset, m.LastStableOffset, m.served.LastStableOffset) &&
		fits(t.FirstOffset, m.FirstOffset, m.served.FirstOffset) && (m.hasRecords || t.FirstOffset < m.wholeFrom)
}

// TxnReplay follows the transactions of a log from its first batch on. Unlike producerstate.Table it
// ignores batches that compaction has emptied, whose markers may be gone.
type TxnReplay struct {
	next, wholeFrom kafka.Offset
	logStart        kafka.Offset
	// open has the first offset of each transaction, and served the first one from logStart on.
	open, served map[kafka.ProducerID]kafka.Offset
	ended        map[kafka.ProducerID]kafka.Offset
	aborted      []AbortMarker
}

// NewTxnReplay begins at the base offset of the first segment.
func NewTxnReplay(start kafka.Offset) TxnReplay { return TxnReplay{next: start, wholeFrom: start} }

// Next is the offset after the last batch that was visited.
func (r *TxnReplay) Next() kafka.Offset { return r.next }

// Aborted returns the abort markers since ForgetAborted. They are valid until its next call.
func (r *TxnReplay) Aborted() []AbortMarker { return r.aborted }

// ForgetAborted begins a new list of abort markers, as for the next segment.
func (r *TxnReplay) ForgetAborted() { r.aborted = r.aborted[:0] }

// RaiseLogStart follows a log start that may rise during a check. The producer state can have been
// loaded again since, without the transactions that began below it.
func (r *TxnReplay) RaiseLogStart(start kafka.Offset) {
	if start > r.logStart {
		r.logStart = start
		maps.DeleteFunc(r.served, func(_ kafka.ProducerID, first kafka.Offset) bool { return first < start })
	}
}

// Resume adds a transaction that is open at the first batch, because it began in remote storage.
func (r *TxnReplay) Resume(id kafka.ProducerID, first kafka.Offset) {
	r.makeMaps()
	r.open[id] = first
	r.served[id] = first
}

func (r *TxnReplay) makeMaps() {
	if r.open == nil {
		r.open = map[kafka.ProducerID]kafka.Offset{}
		r.served = map[kafka.ProducerID]kafka.Offset{}
		r.ended = map[kafka.ProducerID]kafka.Offset{}
	}
}

// Visit takes in the next good batch. marker is set if the batch ends a transaction.
func (r *TxnReplay) Visit(h *record.Header, marker *record.EndTxnMarker) {
	if h.BaseOffset > r.next {
		r.wholeFrom = h.BaseOffset
	}
	r.next = h.NextOffset()
	if h.Count == 0 {
		r.wholeFrom = r.next
	}
	if !h.Attributes.IsTransactional() || !h.HasProducer() {
		return
	}
	r.makeMaps()
	first, open := r.open[h.ProducerID]
	firstServed, served := r.served[h.ProducerID]
	if !h.Attributes.IsControl() {
		if !served && h.Count > 0 && h.LastOffset() >= r.logStart {
			r.served[h.ProducerID] = h.BaseOffset
		}
		if !open && h.Count > 0 {
			r.open[h.ProducerID] = h.BaseOffset
		}
		return
	}
	delete(r.open, h.ProducerID)
	delete(r.served, h.ProducerID)
	if marker == nil || !marker.Commit {
		m := AbortMarker{hasRecords: open && marker != nil, previous: kafka.NoOffset, wholeFrom: r.wholeFrom}
		if !open {
			first = h.BaseOffset
		}
		if o, ok := r.ended[h.ProducerID]; ok {
			m.previous = o
		}
		m.AbortedTxn = producerstate.AbortedTxn{ProducerID: h.ProducerID, FirstOffset: first, LastOffset: h.BaseOffset, LastStableOffset: r.next}
		m.served = m.AbortedTxn
		if !served {
			firstServed = h.BaseOffset
		}
		m.served.FirstOffset = firstServed
		for _, o := range r.served {
			m.served.LastStableOffset = min(m.served.LastStableOffset, o)
		}
		for _, o := range r.open {
			m.LastStableOffset = min(m.LastStableOffset, o)
		}
		r.aborted = append(r.aborted, m)
	}
	if len(r.ended) >= producerstate.MaxProducers {
		clear(r.ended) // only makes the comparison more lenient
	}
	r.ended[h.ProducerID] = h.BaseOffset
}

// Entries returns the transaction index for the markers of Aborted.
func (r *TxnReplay) Entries() (out []producerstate.AbortedTxn) {
	for i := range r.aborted {
		if r.aborted[i].hasRecords {
			out = append(out, r.aborted[i].AbortedTxn)
		}
	}
	return out
}
