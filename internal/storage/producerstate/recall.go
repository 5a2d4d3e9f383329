package producerstate

import (
	"cmp"
	"math"
	"slices"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// firstRecallWindow is how many offsets a search covers first. Each step doubles it.
const firstRecallWindow = 64

// MayBeForgotten reports whether a batch can be the retry of one that the snapshot left out.
func (p *Producer) MayBeForgotten(h *record.Header) bool {
	if !p.partial {
		return false
	}
	_, precedes := p.Precedes(h)
	return precedes
}

// Precedes reports whether a batch can be one of the producer's last five although it is not remembered,
// because fewer are, and its sequence is not after theirs. oldest is the first offset of those.
func (p *Producer) Precedes(h *record.Header) (oldest kafka.Offset, precedes bool) {
	hasRoom := p.count > 0 && p.count < KeptBatches
	if h.ProducerEpoch != p.epoch || !hasRoom || p.inSequence(h) {
		return kafka.NoOffset, false
	}
	// Sequences wrap around, so "not after" means less than half of their range before.
	distance := (p.batches[0].firstSequence() - h.BaseSequence) & math.MaxInt32
	return p.batches[0].FirstOffset(), distance < math.MaxInt32/2
}

// Search returns the batches of one producer and epoch that hold offsets in [from, to), oldest
// first. more is false if it must not be called again.
type Search func(from, to kafka.Offset) (found []Batch, more bool, err error)

// Recall adds earlier batches to the state of h's producer, until it has the one that h
// repeats. A search that finds nothing is not repeated.
func (ps *Table) Recall(h *record.Header, logStart kafka.Offset, search Search) error {
	p := ps.Get(h.ProducerID)
	if !p.MayBeForgotten(h) {
		return nil
	}
	if err := p.Recall(h, logStart, search); err != nil {
		return err
	}
	ps.put(&p)
	return nil
}

// Recall is Table.Recall for a result of Table.Previous.
func (p *Producer) Recall(h *record.Header, logStart kafka.Offset, search Search) error {
	if !p.MayBeForgotten(h) {
		return nil
	}
	found := false
	more := true
	for to, window := p.batches[0].FirstOffset(), kafka.Offset(firstRecallWindow); !found && p.count < KeptBatches && to > logStart && more; window *= 2 {
		from := max(logStart, to-window)
		var earlier []Batch
		var err error
		earlier, more, err = search(from, to)
		if err != nil {
			return err
		}
		p.prepend(earlier)
		_, found = p.Duplicate(h)
		to = from
	}
	p.partial = found
	return nil
}

// RecallAll adds the earlier batches that lie at or above from to the state of every producer, before
// they leave the log. It begins with the producers that have been idle longest, whose batches leave
// first, and stops when a search says so. searchOf returns the search for a producer and epoch.
func (ps *Table) RecallAll(from kafka.Offset, searchOf func(kafka.ProducerID, kafka.ProducerEpoch) Search) error {
	var incomplete []Producer
	for i := range ps.list {
		if p := &ps.list[i]; p.partial && p.count > 0 && p.count < KeptBatches && p.batches[0].FirstOffset() > from {
			incomplete = append(incomplete, *p)
		}
	}
	slices.SortFunc(incomplete, func(a, b Producer) int { return cmp.Compare(a.batches[0].LastOffset, b.batches[0].LastOffset) })
	for _, p := range incomplete {
		more, err := p.recallFrom(from, searchOf(p.id, p.epoch))
		ps.put(&p)
		if err != nil || !more {
			return err
		}
	}
	return nil
}

// recallFrom searches backward until the state is full or the search has reached an offset.
func (p *Producer) recallFrom(start kafka.Offset, search Search) (more bool, err error) {
	to := p.batches[0].FirstOffset()
	for window := kafka.Offset(firstRecallWindow); p.count < KeptBatches && to > start; window *= 2 {
		from := max(start, to-window)
		earlier, more, err := search(from, to)
		if err != nil || !more {
			return false, err
		}
		p.prepend(earlier)
		to = from
	}
	p.partial = false
	return true, nil
}

// prepend remembers as many of the earlier batches as fit, starting with the newest.
func (p *Producer) prepend(earlier []Batch) {
	for _, m := range slices.Backward(earlier) {
		if p.count < KeptBatches && m.LastOffset < p.batches[0].FirstOffset() {
			copy(p.batches[1:], p.batches[:p.count])
			p.batches[0] = m
			p.count++
		}
	}
}
