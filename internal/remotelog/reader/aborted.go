package reader

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// errContradiction lasts until the index agrees with the markers, and not just until it is downloaded again.
var errContradiction = errors.New("the transaction index contradicts the marker")

// aborts is what the remote transaction indexes say about the offsets of a span below upTo. The
// zero value is for records that belong to no transaction.
type aborts struct {
	upTo kafka.Offset
	// own are the entries of the span's segment, up to the end of the span.
	own txnIndex
	// later is nil if own decides every transaction that began below upTo.
	later *laterAborts
}

// laterAborts are the transactions that began before the end of a span and were aborted after it.
// An abort is indexed where its marker is, which may be many segments later. The value never changes.
type laterAborts struct {
	// The markers in [from, next) have been searched.
	from, next kafka.Offset
	// epoch is that of the offset before next. A history that agrees there agrees on all before.
	epoch   kafka.LeaderEpoch
	entries txnIndex
	decided bool
}

// txnIndexOf returns a segment's transaction index, without a download if the metadata says it has none.
func (r *Reader) txnIndexOf(meta *remotelog.Segment, w remotelog.Waiter) (txnIndex, error) {
	if meta.TxnIndexEmpty {
		return nil, nil
	}
	value, err := r.part(meta, txnPart, w)
	if err != nil {
		return nil, err
	}
	return value.(txnIndex), nil
}

func (r *Reader) abortsOf(h remotelog.History, in *span, upTo kafka.Offset, w remotelog.Waiter) (aborts, error) {
	own, err := r.txnIndexOf(&in.meta, w)
	if err != nil {
		return aborts{}, err
	}
	a := aborts{upTo: upTo, own: own.between(in.meta.Start, in.end)}
	if n := len(a.own); n > 0 && a.own[n-1].LastStableOffset >= upTo {
		return a, nil
	}
	a.later, err = r.laterAbortsOf(h, in, w)
	return a, err
}

// laterAbortsOf searches the remote segments after a span. The segment keeps how far the search has
// come, so that each later segment is looked at once and not for every fetch.
func (r *Reader) laterAbortsOf(h remotelog.History, in *span, w remotelog.Waiter) (*laterAborts, error) {
	r.lock()
	s := r.segmentLocked(&in.meta)
	known := s.later
	r.unlock()

	l := laterAborts{from: in.end, next: in.end}
	if known != nil && known.from == in.end && known.next <= h.LogEnd {
		if epoch, _ := epochAt(h.Epochs, known.next-1); epoch == known.epoch {
			l = *known
			l.entries = slices.Clip(l.entries)
		}
	}
	err := r.extend(h, &l, w)
	l.epoch, _ = epochAt(h.Epochs, l.next-1)

	r.lock()
	s.later = &l
	r.unlock()
	return &l, err
}

// extend continues a search until it is decided or has reached the local log.
func (r *Reader) extend(h remotelog.History, l *laterAborts, w remotelog.Waiter) error {
	for !l.decided && l.next < h.LocalStart {
		in, err := r.needSpanAt(h, l.next)
		if err != nil {
			return err
		}
		index, err := r.txnIndexOf(&in.meta, w)
		if err != nil {
			return err
		}
		l.entries, l.decided = index.between(l.next, in.end).collect(l.from, l.entries)
		l.next = in.end
	}
	return nil
}

// addTo lists the aborted transactions of records that were read from an offset.
func (a *aborts) addTo(records *remotelog.Records, from kafka.Offset) {
	if records.Length == 0 || a.upTo == 0 {
		return
	}
	var decided bool
	records.Aborted, decided = a.own.between(from, math.MaxInt64).collect(records.Next, nil)
	if decided || a.later == nil {
		return
	}
	records.Aborted, decided = a.later.entries.collect(records.Next, records.Aborted)
	if !decided && !a.later.decided {
		records.AbortsFrom = a.later.next
	}
}

// compareOutcomesLocked checks the transaction index, which has no checksum, against the markers of
// a block. A wrong index is downloaded again later.
func (r *Reader) compareOutcomesLocked(b *block, in *span, a *aborts) error {
	if len(b.outcomes) == 0 || in.end < b.next {
		return nil
	}
	s := b.segment
	where := place{part: txnPart}
	err := compareOutcomes(b.outcomes, a.own.between(b.from, b.next))
	if err == nil {
		b.outcomes = nil
		s.recover(where)
		r.unreadable.passed(s, where, 1)
		return nil
	}
	if f := s.failureAt(where); f == nil || !r.now.Before(f.retry) {
		r.failLocked(s, where, r.inObject(&s.meta, txnPart, err))
	}
	r.cache.remove(cacheKey{segment: keyOf(&s.meta), part: txnPart})
	return s.failureAt(where).err
}

func compareOutcomes(outcomes []outcome, index txnIndex) error {
	byProducer := map[kafka.ProducerID]txnIndex{}
	for _, t := range index {
		byProducer[t.ProducerID] = append(byProducer[t.ProducerID], t)
	}
	for _, o := range outcomes {
		x := byProducer[o.producer]
		i := sort.Search(len(x), func(i int) bool { return x[i].LastOffset >= o.offset })
		listed := i < len(x) && x[i].FirstOffset <= o.offset
		if listed != o.aborted {
			return fmt.Errorf("%w: %w of producer %d for offset %d", errDamaged, errContradiction, o.producer, o.offset)
		}
	}
	return nil
}
