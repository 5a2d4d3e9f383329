package reader

import (
	"errors"
	"fmt"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// span is the part of a segment that serves a history from an offset on (invariant 3).
type span struct {
	meta      remotelog.Segment
	from, end kafka.Offset
}

// spanAt returns the span that begins at an offset.
func (r *Reader) spanAt(h remotelog.History, o kafka.Offset) (span, error) {
	meta, err := r.catalog.Find(h, o)
	if err != nil {
		return span{}, err
	}
	s := span{meta: meta, from: o, end: h.SharedEnd(meta)}
	if o < meta.Start || o >= s.end {
		return span{}, remotelog.ErrNoSegment
	}
	return s, nil
}

// needSpanAt is spanAt for a caller that cannot continue without the offset. It logs a missing segment.
func (r *Reader) needSpanAt(h remotelog.History, o kafka.Offset) (span, error) {
	s, err := r.spanAt(h, o)
	if errors.Is(err, remotelog.ErrNoSegment) {
		partition := h.Partition.TopicPartition().String()
		if r.logged.Allow(partition, r.clock.Now(), logInterval, maxLogKinds) {
			r.log.Warn("no remote segment holds an offset below the local log start; if this lasts, run barnabas cluster verify-remote",
				"partition", partition, "offset", o, "log_start", h.LogStart, "local_log_start", h.LocalStart)
		}
		return s, fmt.Errorf("offset %d: %w", o, err)
	}
	return s, err
}

// Read implements remotelog.Reads.
func (r *Reader) Read(h remotelog.History, q remotelog.Read, w remotelog.Waiter) (remotelog.Records, error) {
	records, err := r.read(h, q, w)
	if records.Length > 0 {
		r.countRead(h.Partition.Topic, records.Length)
	}
	return records, err
}

// read is Read without its counters.
func (r *Reader) read(h remotelog.History, q remotelog.Read, w remotelog.Waiter) (remotelog.Records, error) {
	for q.From < min(h.LocalStart, q.UpTo) {
		in, err := r.needSpanAt(h, q.From)
		if err != nil {
			return remotelog.Records{}, err
		}
		records, err := r.readSpan(h, &in, q, w)
		if err != nil || records.Length > 0 || records.Next == q.From {
			return records, err
		}
		q.From = records.Next
	}
	return remotelog.Records{Next: q.From, AbortsFrom: kafka.NoOffset}, nil
}

// readSpan reads from one block.
func (r *Reader) readSpan(h remotelog.History, in *span, q remotelog.Read, w remotelog.Waiter) (remotelog.Records, error) {
	var known aborts
	r.lock()
	s := r.segmentLocked(&in.meta)
	if q.From >= s.emptyFrom {
		r.unlock()
		return remotelog.Records{Next: in.end, AbortsFrom: kafka.NoOffset}, nil
	}
	b, err := r.blockLocked(s, q, w)
	for err == nil && q.Committed && b.transactional && known.upTo < min(b.next, in.end) {
		upTo := min(b.next, in.end)
		r.unlock()
		known, err = r.abortsOf(h, in, upTo, w)
		r.lock()
		if err == nil {
			s = r.segmentLocked(&in.meta)
			b, err = r.blockLocked(s, q, w)
		}
	}
	if err == nil && q.Committed {
		err = r.compareOutcomesLocked(b, in, &known)
	}
	if err != nil {
		r.unlock()
		return remotelog.Records{}, err
	}
	records, finished := r.sliceLocked(b, in, q)
	var rest window
	if records.Length > 0 {
		rest = r.readAheadLocked(b, in, h, &records)
	}
	if finished {
		r.spendLocked(b)
	}
	r.unlock()
	r.readAheadAfter(h, in, rest)
	known.addTo(&records, q.From)
	return records, nil
}

// sliceLocked lends the batches that a read asks for. finished says that nothing of the block is left
// for the reader.
func (r *Reader) sliceLocked(b *block, in *span, q remotelog.Read) (records remotelog.Records, finished bool) {
	records = remotelog.Records{Next: q.From, AbortsFrom: kafka.NoOffset}
	first := b.find(q.From)
	h := mustHeader(b.data[first:])
	upTo := min(q.UpTo, in.end)
	switch {
	case h.BaseOffset >= in.end:
		records.Next = in.end
		return records, true
	case h.LastOffset() >= upTo:
		return records, false
	case h.Size > q.MaxBytes && !q.WholeFirst:
		records.FirstSize = h.Size
		return records, false
	}
	limit := len(b.data)
	if upTo < b.next {
		limit = b.find(upTo)
	}
	end, next := b.cut(first, min(limit, first+max(min(q.MaxBytes, limit), h.Size)))
	r.useLocked(b)
	records.File = r.lendLocked(b, b.data[first:end])
	records.Length = int64(end - first)
	records.Next = next
	return records, end == len(b.data) || next >= in.end
}

// blockLocked returns the block that serves the offset of a read, or has it downloaded.
func (r *Reader) blockLocked(s *segment, q remotelog.Read, w remotelog.Waiter) (*block, error) {
	if r.closed {
		return nil, remotelog.ErrClosed
	}
	if b := s.serving(q.From); b != nil {
		return b, nil
	}
	at := s.confirmedStart(q.From)
	size := r.blockSizeLocked(s, max(int64(q.UsualBytes), at.stream.blockBytes()))
	var index offsetIndex
	if s.size() > size {
		value, err := r.partLocked(s, offsetPart, w)
		if err != nil {
			return nil, err
		}
		index = value.(offsetIndex)
		at = s.startFor(q.From, index)
	}
	r.passLocked(s, at)
	switch b := s.holding(at.position); {
	case b == nil:
	case b.download != nil:
		return nil, s.errorOr(at, r.awaitLocked(b.download, w))
	case b.start.position != at.position:
		// The index entry contradicts the block, as the download from there will show.
	case !at.hinted && at.offset <= b.from && q.From < b.from:
		b.from = at.offset // compaction has left a gap between two blocks
		return b, nil
	default:
		r.evictLocked(b) // it began at an index entry, and contradicts the batches before it
	}
	return nil, s.errorOr(at, r.demandLocked(s, at, demand{offset: q.From, size: size, index: index}, w))
}

// passLocked gives up the block before a start if it only led there, as blocks do where the index has
// no entry. Otherwise a reader on its way to an offset would fill the memory with them.
func (r *Reader) passLocked(s *segment, at start) {
	for _, b := range s.blocks {
		if b.end == at.position && b.list == &r.memory.fresh && !b.lent {
			b.stream.served += int64(len(b.data))
			r.spendLocked(b)
			return
		}
	}
}

// demand is what a reader waits for: a block of about size bytes that includes an offset.
type demand struct {
	offset kafka.Offset
	size   int64
	index  offsetIndex
}

// demandLocked puts a block in line, unless its last download has just failed.
func (r *Reader) demandLocked(s *segment, at start, d demand, w remotelog.Waiter) error {
	if f := s.failureAt(place{part: logPart, position: at.position}); f != nil && r.now.Before(f.retry) {
		return f.err
	}
	if r.downloads.inLine() >= maxLine {
		return errBusy
	}
	if err := r.checkNeedLocked(s, at); err != nil {
		return err
	}
	limit := r.memory.blockLimit()
	if reach := d.index.after(d.offset, s.size()) - at.position; at.offset < d.offset && reach <= limit {
		d.size = max(d.size, reach)
	}
	if at.stream == nil {
		at.stream = new(stream)
	}
	b := r.newBlock(s, at, s.endFor(at, d.size, limit, d.index), d.index)
	r.addLocked(b)
	r.downloads.blockLine = append(r.downloads.blockLine, b.download)
	return r.awaitLocked(b.download, w)
}
