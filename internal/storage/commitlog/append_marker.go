package commitlog

import (
	"slices"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// AppendMarkers appends transaction markers, in order, with one write where it can. They
// are written even if no transaction is open, as Apache does: a marker carries the new
// epoch. timestamps is the topic's message.timestamp.type. out, as long as markers, is
// filled; an error is one of the disk, as with AppendLeader.
func (l *Log) AppendMarkers(epoch kafka.LeaderEpoch, now kafka.TimestampMs, timestamps record.TimestampType, markers []kafka.Marker, out []Appended) error {
	for i := range out {
		out[i] = Appended{Err: kafka.ErrKafkaStorageError, Base: kafka.NoOffset, Last: kafka.NoOffset}
	}
	if err := l.prepareAppend(epoch); err != nil {
		return err
	}
	defer l.publish()
	for len(markers) > 0 {
		run := markerRun{l: l, epoch: epoch, now: now, timestamps: timestamps}
		n, err := run.append(markers, out)
		if err != nil {
			return err
		}
		markers, out = markers[n:], out[n:]
	}
	return nil
}

// maxMarkerRun bounds how many markers are written with one call.
const maxMarkerRun = 64

// markerRun is a number of markers of different producers that are written by one call.
type markerRun struct {
	l          *Log
	epoch      kafka.LeaderEpoch
	now        kafka.TimestampMs
	timestamps record.TimestampType

	iov     [][]byte
	headers []record.Header
	at      []int // in the list of markers
	aborts  int   // how many of them abort a transaction that is open
}

// append writes as many of the first markers as belong in one run, at least one, and
// says how many it is through with.
func (r *markerRun) append(markers []kafka.Marker, out []Appended) (n int, err error) {
	l := r.l
	before, end := l.act, l.end
	for ; n < min(len(markers), maxMarkerRun); n++ {
		m := markers[n]
		if slices.ContainsFunc(r.at, func(i int) bool { return markers[i].ProducerID == m.ProducerID }) {
			break // it is judged by what the one before has done
		}
		p := l.producers.Get(m.ProducerID)
		if code := p.CheckMarker(m); code != kafka.ErrNone {
			out[n].Err = code
			continue
		}
		b, err := markerBatch(m, r.now, r.timestamps)
		if err != nil {
			l.act, l.end = before, end
			return 0, err
		}
		if l.end < l.nextOffset() {
			if err := l.fillGap(r.epoch, r.now, r.now); err != nil {
				return 0, err
			}
			before = l.act
			end = l.end
		}
		b.SetBaseOffset(l.end)
		b.SetLeaderEpoch(r.epoch)
		h := b.Header()
		if l.act.mustRoll(l.config.Load(), l.active().base, factsOfHeader(&h), r.now) {
			if len(r.iov) > 0 {
				break
			}
			if err := l.rollAt(l.end, r.now); err != nil {
				return 0, err
			}
			before = l.act
		}
		l.act.grow(l.config.Load(), l.active().base, factsOfHeader(&h))
		l.end = h.NextOffset()
		r.iov, r.headers, r.at = append(r.iov, b), append(r.headers, h), append(r.at, n)
		if p.HasOpenTxn() && !m.Commit {
			r.aborts++
		}
	}
	if len(r.iov) == 0 {
		return n, nil
	}
	err = l.reserveAborted(r.aborts)
	if err == nil {
		err = l.write(r.iov, &before)
	}
	if err != nil {
		l.act, l.end = before, end
		return 0, err
	}
	return n, r.follow(markers, out)
}

// follow takes over what the markers that are written mean.
func (r *markerRun) follow(markers []kafka.Marker, out []Appended) error {
	for i, at := range r.at {
		m, h := markers[at], &r.headers[i]
		err := r.l.follow(h, &record.EndTxnMarker{Commit: m.Commit, CoordinatorEpoch: m.CoordinatorEpoch})
		r.l.producers.VoidBy(m)
		if err != nil {
			return err
		}
		out[at] = Appended{Base: h.BaseOffset, Last: h.BaseOffset}
	}
	return nil
}

func markerBatch(m kafka.Marker, now kafka.TimestampMs, timestamps record.TimestampType) (record.Batch, error) {
	b := record.NewBuilder(record.BatchOptions{
		Producer:      &record.Producer{ID: m.ProducerID, Epoch: m.ProducerEpoch, BaseSequence: record.NoSequence},
		Transactional: true,
		Control:       true,
		TimestampType: timestamps,
		AppendTime:    now,
	})
	b.Append(record.EndTxnMarker{Commit: m.Commit, CoordinatorEpoch: m.CoordinatorEpoch}.Record(now))
	return b.Build()
}

func factsOfHeader(h *record.Header) batchFacts {
	return batchFacts{base: h.BaseOffset, last: h.LastOffset(), size: h.Size, maxTimestamp: h.MaxTimestamp}
}

// follow takes over what a batch in the log says of producers and transactions.
// An aborted transaction goes into the index before any reader can see its
// marker. If that fails, the bytes are in the log and what they mean is not: the
// log takes no more, and recovery will put it right.
func (l *Log) follow(h *record.Header, marker *record.EndTxnMarker) error {
	aborted := l.producers.Replicate(h, marker)
	if aborted == nil {
		return nil
	}
	if err := l.addAborted(*aborted); err != nil {
		return l.fail(err)
	}
	return nil
}
