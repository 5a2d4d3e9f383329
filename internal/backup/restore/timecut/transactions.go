package timecut

import (
	"cmp"
	"slices"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// transactionPart is the part of a transaction in one partition.
type transactionPart struct {
	state.Transaction
	// began is the timestamp of its first record, or zero. marked is that of its marker.
	began, marked kafka.TimestampMs
	// ended is set once its marker is read. linked is set if that shows version 2, where the epoch identifies
	// the transaction in all partitions.
	ended, aborted, linked bool
}

// producerCut has the transactions of one producer in one partition, on both sides of the requested time.
// A producer has one transaction at a time, so only these two parts can be of one that straddles the time.
type producerCut struct {
	// first is the first part that the base point lacks.
	first *transactionPart
	// before is the last part that committed up to the time, and after is the next one. Both may be nil.
	// leftOut reads after, so settleTransactions leaves out an earlier part by making it after.
	before, after *transactionPart
}

// resumeTransactions begins with the parts that were open at the base point, or left out of it.
func (c *partitionCut) resumeTransactions() {
	for _, saved := range c.saved.Transactions {
		part := &transactionPart{Transaction: saved, linked: saved.Version2}
		switch {
		case saved.Included && saved.Committed:
		case saved.Committed:
			part.marked = c.bounds.since
			c.producerOf(part).before = part
		default:
			c.producerOf(part).after = part
		}
	}
}

// producerOf returns the state of the producer of a new part.
func (c *partitionCut) producerOf(part *transactionPart) *producerCut {
	p := c.producers[part.Producer]
	if p == nil {
		p = &producerCut{}
		c.producers[part.Producer] = p
	}
	if p.first == nil && !part.Included {
		p.first = part
	}
	return p
}

func (c *partitionCut) openTransaction(h record.Header) {
	if p := c.producers[h.ProducerID]; p != nil && p.after != nil {
		return
	}
	part := &transactionPart{Producer: h.ProducerID, Epoch: h.ProducerEpoch, First: h.BaseOffset, began: h.BaseTimestamp}
	c.producerOf(part).after = part
}

// endTransaction applies a control batch, whose time has set the phase.
func (c *partitionCut) endTransaction(h record.Header, batch []byte) error {
	p := c.producers[h.ProducerID]
	if p == nil || p.after == nil || p.after.ended {
		return nil
	}
	return archive.EachRecord(batch, func(r *record.Record) error {
		kind, err := record.ParseControlKey(r.Key)
		isMarker := kind == record.ControlCommit || kind == record.ControlAbort
		if err != nil || p.after == nil || !isMarker {
			return err
		}
		part := p.after
		part.ended = true
		part.aborted = kind == record.ControlAbort
		part.linked = h.ProducerEpoch > part.Epoch
		part.marked = h.MaxTimestamp
		if c.phase == beforeTime && !part.aborted && !part.Included {
			p.before = part
		}
		// The journal leaves out an aborted part whose marker is in the cut.
		if c.phase == beforeTime || part.Included {
			p.after = nil
		}
		return nil
	})
}

// leftOut returns the first part of each producer that is not restored.
func (c *partitionCut) leftOut() (parts []state.Transaction) {
	for _, id := range sorting.Keys(c.producers) {
		if part := c.producers[id].after; part != nil && !part.Included && part.First < c.end {
			parts = append(parts, part.Transaction)
		}
	}
	return parts
}

// hasNewTransactions reports whether the cut has a transaction that the base point lacks.
func (c *partitionCut) hasNewTransactions() bool {
	for _, p := range c.producers {
		if p.before != nil && p.first != p.after {
			return true
		}
	}
	return false
}

// settleTransactions leaves out the transactions that have markers on both sides of the requested time.
//
// The markers of a transaction reach its partitions at slightly different times, so the cut can have the commit in
// one partition and not in another. With transactions of version 2, the producer epoch identifies the parts of one
// transaction, and all of them are left out. With version 1 nothing identifies them, so they stay as they are. The
// result is the number of producers that may have such a split transaction of version 1.
func (o *outage) settleTransactions() (uncertain int) {
	producers := map[kafka.ProducerID][]*producerCut{}
	for _, t := range o.topics {
		for _, c := range t.cuts {
			for id, p := range c.producers {
				producers[id] = append(producers[id], p)
			}
		}
	}
	for _, partitions := range producers {
		if o.isUnfinished() {
			// Any transaction may have a part that is not copied yet.
			for _, p := range partitions {
				p.after = p.first
			}
		} else if !settleProducer(partitions) {
			uncertain++
		}
	}
	return uncertain
}

// settleProducer leaves out the last transaction that a producer committed before the time, if it is of version 2
// and has a part after the time. It returns false if a transaction of version 1 may be split.
func settleProducer(partitions []*producerCut) bool {
	committed := slices.DeleteFunc(slices.Clone(partitions), func(p *producerCut) bool { return p.before == nil })
	if len(committed) == 0 {
		return true
	}
	last := slices.MaxFunc(committed, func(a, b *producerCut) int {
		return cmp.Or(cmp.Compare(a.before.Epoch, b.before.Epoch), cmp.Compare(a.before.marked, b.before.marked))
	}).before
	if !slices.ContainsFunc(partitions, func(p *producerCut) bool { return p.mayContinue(last) }) {
		return true
	}
	if !last.linked {
		return false
	}
	for _, p := range committed {
		if p.before.Epoch == last.Epoch {
			p.after = p.before
		}
	}
	return true
}

// mayContinue reports whether the part after the time can be of the producer's last transaction before it.
func (p *producerCut) mayContinue(last *transactionPart) bool {
	if p.after == nil {
		return false
	}
	isDecided := p.after.aborted || p.after.Included
	if isDecided || p.after.Epoch != last.Epoch {
		return false
	}
	// A transaction has one marker in a partition, and no record is newer than a marker of its transaction.
	hasLastMarker := p.before != nil && p.before.marked >= last.marked
	return last.linked || (!hasLastMarker && p.after.began <= last.marked)
}
