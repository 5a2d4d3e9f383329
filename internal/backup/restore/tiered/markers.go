package tiered

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/logstate"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
)

// placeholderProducerID is the producer of a marker that only takes up an offset. No cluster hands out this id.
const placeholderProducerID kafka.ProducerID = math.MaxInt64

// openTransactions has the producer epoch of each transaction.
type openTransactions = map[inspect.Transaction]kafka.ProducerEpoch

// markerSegment is a segment that a restore adds, after the last piece or in place of a gap. It has
// only abort markers, and an empty producer snapshot.
type markerSegment struct {
	segment remotelog.Segment
	log     []byte
	indexes remotelog.Indexes
}

func (m markerSegment) upload() remotelog.Upload {
	return remotelog.Upload{Log: bytes.NewReader(m.log), Indexes: m.indexes}
}

// planMarkers plans the segments that abort open transactions: one after the last piece, and one in each gap
// between pieces.
//
// A transaction that is open before a gap is aborted in the gap, unless a later segment aborts it. In that case it
// stays open across the gap, because it must not end twice. The gaps are therefore visited from the last to the
// first.
func (p *Partition) planMarkers(ctx context.Context, closingEpoch kafka.LeaderEpoch) error {
	end := p.history.LogEnd
	p.Extent.LogStart = p.history.LogStart
	p.Extent.RecordsEnd = end
	if end == 0 && p.Saved.Issued == 0 {
		return nil
	}
	epochs := append(epochsIn(p.history.Epochs, p.history.LogStart, end), kafka.EpochStart{Epoch: closingEpoch, Start: end})
	open, err := p.openAfter(ctx, len(p.pieces))
	if err != nil {
		return err
	}
	p.Extent.End = max(end+kafka.Offset(max(len(open), 1)), p.Saved.Issued)
	if err := p.addMarkers(markerPlan{epochs: epochs, after: len(p.pieces), end: p.Extent.End, abort: open, stable: math.MaxInt64}); err != nil {
		return err
	}
	abortedLater := maps.Clone(open)
	read := len(p.pieces) // abortedLater has the transaction indexes from this piece on
	for i := len(p.pieces) - 1; i > 0; i-- {
		if p.pieces[i].name.Start <= p.reached(i) {
			continue
		}
		gap := markerPlan{epochs: epochs, after: i, end: p.pieces[i].name.Start, stable: math.MaxInt64}
		gap.abort, err = p.openAfter(ctx, i)
		if err == nil && len(gap.abort) > 0 {
			err = p.collectAborted(ctx, p.pieces[i:read], abortedLater)
			read = i
		}
		if err != nil {
			return err
		}
		useEarlierFirstOffsets(gap.abort, abortedLater)
		for txn, epoch := range gap.abort {
			if _, later := abortedLater[txn]; later {
				delete(gap.abort, txn)
				gap.stable = min(gap.stable, txn.First)
			}
			abortedLater[txn] = epoch
		}
		if err := p.addMarkers(gap); err != nil {
			return err
		}
	}
	return nil
}

func (p *Partition) collectAborted(ctx context.Context, pieces []piece, aborted openTransactions) error {
	for _, piece := range pieces {
		if (piece.manifest.Segment.TxnIndexEmpty && piece.rebuilt == nil) || !piece.whole() {
			continue
		}
		end, err := p.readEnd(ctx, piece.Segment)
		if err != nil {
			return err
		}
		for _, txn := range end.Aborted {
			aborted[txn] = kafka.NoProducerEpoch
		}
	}
	return nil
}

// openAfter returns the transactions that are open after the first n pieces.
func (p *Partition) openAfter(ctx context.Context, n int) (openTransactions, error) {
	if n == 0 {
		return openTransactions{}, nil
	}
	last := p.pieces[n-1]
	if last.whole() {
		end, err := p.readEnd(ctx, last.Segment)
		return end.Open, err
	}
	// The snapshot of this segment is that of another history, so its batches are replayed.
	open := openTransactions{}
	from := last.name.Start
	if n > 1 && p.reached(n-1) >= from {
		var err error
		from = p.reached(n - 1)
		open, err = p.openAfter(ctx, n-1)
		if err != nil {
			return nil, err
		}
	}
	current := map[kafka.ProducerID]inspect.Transaction{}
	for txn := range open {
		current[txn.Producer] = txn
	}
	err := inspect.ReadBatches(ctx, p.Source, last.manifest, func(h record.Header, _ []byte) {
		txn, running := current[h.ProducerID]
		switch {
		case h.BaseOffset < from || h.BaseOffset >= last.end || !h.Attributes.IsTransactional():
		case h.Attributes.IsControl() && running:
			delete(open, txn)
			delete(current, h.ProducerID)
		case !h.Attributes.IsControl() && !running:
			txn = inspect.Transaction{Producer: h.ProducerID, First: h.BaseOffset}
			current[h.ProducerID] = txn
			open[txn] = h.ProducerEpoch
		}
	})
	return open, last.noteDefect(err)
}

// markerPlan describes a markerSegment.
type markerPlan struct {
	// epochs are those of the restored partition.
	epochs []kafka.EpochStart
	// The segment follows so many pieces, and ends at end, exclusive.
	after int
	end   kafka.Offset
	abort openTransactions
	// stable is the first offset of the transactions that stay open.
	stable kafka.Offset
}

func (p *Partition) addMarkers(plan markerPlan) error {
	start := p.reached(plan.after)
	if start+kafka.Offset(len(plan.abort)) > plan.end {
		return fmt.Errorf("%d transactions are open at offset %d, and the gap that follows is too short to abort them", len(plan.abort), start)
	}
	m := markerSegment{
		segment: remotelog.Segment{Start: start, Last: plan.end - 1, Epochs: epochsIn(plan.epochs, start, plan.end), TxnIndexEmpty: len(plan.abort) == 0},
		indexes: remotelog.Indexes{ProducerSnapshot: encodeSnapshot(nil, 0), LeaderEpochs: logstate.EncodeEpochs(epochsIn(plan.epochs, 0, plan.end))},
	}
	if plan.after > 0 {
		// With this timestamp it expires with the segment before it, and no search by time ends in it.
		m.segment.MaxTimestamp = max(0, p.pieces[plan.after-1].manifest.Segment.MaxTimestamp)
	}
	txns := oldestFirst(plan.abort)
	for i, txn := range txns {
		offset := start + kafka.Offset(i)
		stable := min(plan.stable, offset+1)
		if i+1 < len(txns) {
			stable = min(stable, txns[i+1].First)
		}
		m.indexes.Txn = appendAborted(m.indexes.Txn, txn, offset, stable)
		if err := m.appendMarker(offset, txn.Producer, plan.abort[txn]); err != nil {
			return err
		}
	}
	if start+kafka.Offset(len(txns)) < plan.end {
		if err := m.appendMarker(plan.end-1, placeholderProducerID, 0); err != nil {
			return err
		}
	}
	m.segment.Size = int32(len(m.log))
	p.markers = append(p.markers, m)
	if len(txns) > 0 {
		p.Notes = append(p.Notes, fmt.Sprintf("the transactions that are open at offset %d (%d) are aborted, because their outcome is not in the store", start, len(txns)))
	}
	return nil
}

func (m *markerSegment) appendMarker(offset kafka.Offset, producer kafka.ProducerID, epoch kafka.ProducerEpoch) error {
	builder := record.NewBuilder(record.BatchOptions{BaseOffset: offset, LeaderEpoch: lastEpoch(epochsIn(m.segment.Epochs, offset, offset+1)),
		Producer: &record.Producer{ID: producer, Epoch: epoch, BaseSequence: record.NoSequence}, Transactional: true, Control: true})
	builder.Append(record.EndTxnMarker{}.Record(m.segment.MaxTimestamp))
	batch, err := builder.Build()
	m.log = append(m.log, batch...)
	return err
}

// appendAborted appends the entry of a transaction index.
func appendAborted(index []byte, txn inspect.Transaction, marker, stable kafka.Offset) []byte {
	return logstate.AppendAbortedTxn(index, logstate.AbortedTxn{ProducerID: txn.Producer, FirstOffset: txn.First, LastOffset: marker, LastStableOffset: stable})
}

// encodeSnapshot returns a producer snapshot that has only open transactions, and no sequence numbers.
func encodeSnapshot(open openTransactions, timestamp kafka.TimestampMs) []byte {
	txns := oldestFirst(open)
	return logstate.EncodeSnapshot(len(txns), func(i int) logstate.Producer {
		return logstate.Producer{ID: txns[i].Producer, Epoch: open[txns[i]], TxnStart: txns[i].First, Timestamp: timestamp,
			LastSequence: record.NoSequence, LastOffset: kafka.NoOffset, CoordinatorEpoch: -1}
	})
}

func oldestFirst(open openTransactions) []inspect.Transaction {
	return sorting.KeysFunc(open, func(a, b inspect.Transaction) int { return cmp.Compare(a.First, b.First) })
}

// useEarlierFirstOffsets gives open transactions the first offsets that later segments have for them. If the first
// records of a transaction are not restored, a rebuilt snapshot has it at a higher first offset than the later
// segment that aborts it. The two would then be taken for different transactions.
func useEarlierFirstOffsets(open, later openTransactions) {
	for txn, epoch := range maps.Clone(open) {
		for other := range later {
			if other.Producer == txn.Producer && other.First < txn.First {
				delete(open, txn)
				open[other] = epoch
				break
			}
		}
	}
}

// epochsIn returns the epochs that have offsets in a range. None starts before the range.
func epochsIn(epochs []kafka.EpochStart, from, to kafka.Offset) []kafka.EpochStart {
	var within []kafka.EpochStart
	for i, e := range epochs {
		e.Start = max(e.Start, from)
		if e.Start < to && (i+1 == len(epochs) || epochs[i+1].Start > e.Start) {
			within = append(within, e)
		}
	}
	return within
}
