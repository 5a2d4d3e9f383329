package commitlog

import (
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/producerstate"
)

// A snapshot holds only the last batch of each producer, but a producer can have five in
// flight. After a restart or a truncation, the retry of an earlier one would be refused
// with OUT_OF_ORDER_SEQUENCE_NUMBER, and the client would write it again in a new epoch.
// So the earlier batches are read from the log when such a retry arrives.

// recallHeaders bounds the batch headers that one search reads under the append lock.
const recallHeaders = 16_384

// findRetried returns the batch that the run's current batch repeats. p is the selected producer.
func (l *Log) findRetried(r *run, p *producerstate.Producer) (m producerstate.Batch, found bool, err error) {
	h := &r.header
	if p.MayBeForgotten(h) {
		if err := l.producers.Recall(h, l.LocalStart(), l.searchFor(r)); err != nil {
			return m, false, err
		}
		p = r.producers.Select(&l.producers, h.ProducerID)
	}
	if m, found := p.Duplicate(h); found {
		return m, true, nil
	}
	previous := l.producers.Previous(p, h)
	if previous == nil {
		return m, false, nil
	}
	if err := previous.Recall(h, l.LocalStart(), l.searchFor(r)); err != nil {
		return m, false, err
	}
	m, found = previous.Duplicate(h)
	return m, found, nil
}

// remoteBelow returns Appended.RemoteBelow for a batch of p that is out of sequence.
func (l *Log) remoteBelow(h *record.Header, p *producerstate.Producer) kafka.Offset {
	oldest, precedes := p.Precedes(h)
	if previous := l.producers.Previous(p, h); previous != nil && !precedes {
		oldest, precedes = previous.Precedes(h)
	}
	if below := min(oldest, l.LocalStart()); precedes && below > l.LogStart() {
		return below
	}
	return 0
}

// searchFor returns a search for the producer of the run's current batch. It leaves out the
// batches that are only staged.
func (l *Log) searchFor(r *run) producerstate.Search {
	search := batchSearch{log: l, id: r.header.ProducerID, epoch: r.header.ProducerEpoch, written: r.before.size, headers: recallHeaders}
	return search.between
}

// recallBeforeRemoval reads the earlier batches of all producers, because a retry can come after
// its batch has left the disk for remote storage. The searches share one limit.
func (l *Log) recallBeforeRemoval() error {
	search := batchSearch{log: l, written: l.act.size, headers: recallHeaders}
	return l.producers.RecallAll(l.LocalStart(), func(id kafka.ProducerID, epoch kafka.ProducerEpoch) producerstate.Search {
		search.id = id
		search.epoch = epoch
		return search.between
	})
}

// batchSearch finds the batches of one producer and epoch.
type batchSearch struct {
	log     *Log
	id      kafka.ProducerID
	epoch   kafka.ProducerEpoch
	written int64
	headers int // how many it may still read
}

// between is a producerstate.Search. It returns no batches if it runs out of headers,
// because the newest would be missing.
func (s *batchSearch) between(from, to kafka.Offset) (found []producerstate.Batch, more bool, err error) {
	l := s.log
	for i := max(0, floorSegment(l.segments, from)); i < len(l.segments) && l.segments[i].base < to; i++ {
		v := l.viewOf(i)
		if i == len(l.segments)-1 {
			v.size = s.written
		}
		found, err = s.appendFrom(found, &v, max(from, v.segment.base), to)
		if err != nil || s.headers == 0 {
			return nil, false, err
		}
	}
	return found, true, nil
}

func (s *batchSearch) appendFrom(found []producerstate.Batch, v *view, from, to kafka.Offset) ([]producerstate.Batch, error) {
	at, ok, err := v.seek(from)
	if isBadEntry(err) || (err == nil && !ok) {
		return found, nil
	}
	if err != nil {
		return nil, err
	}
	f, err := v.hold(logSuffix)
	if err != nil {
		return nil, err
	}
	defer f.Release()
	sc := scanner{f: f, pos: at.pos, size: v.size, env: v.env}
	defer sc.close()
	for ; s.headers > 0 && sc.next() && sc.header.BaseOffset < to; s.headers-- {
		if h := &sc.header; h.ProducerID == s.id && h.ProducerEpoch == s.epoch && !h.Attributes.IsControl() {
			found = append(found, producerstate.BatchOf(h))
		}
	}
	if isBadEntry(sc.err) {
		return found, nil
	}
	return found, sc.err
}
