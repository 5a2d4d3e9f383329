package reader

import (
	"errors"
	"fmt"
	"math"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
)

// searchBytes is the size of the first block of a search.
const searchBytes = 256 << 10

// scan looks through a span for the first record whose timestamp is at least target. It keeps its
// place between steps, and holds no memory.
type scan struct {
	span
	target kafka.TimestampMs
	// exhaustive has the scan ignore the time index and find best.
	exhaustive bool

	next    kafka.Offset // where it continues
	started bool
	// entry of the time index is where the scan has jumped to. It has not been confirmed yet.
	entry *timeEntry
	done  bool
	// best is the first record with the largest timestamp so far, if exhaustive, or the match.
	best    remotelog.Match
	hasBest bool
}

// advance continues a scan to its end, unless it has to wait.
func (r *Reader) advance(h remotelog.History, s *scan, w remotelog.Waiter) error {
	if !s.started {
		if err := r.begin(s, w); err != nil {
			return err
		}
	}
	for !s.done {
		in := span{meta: s.meta, from: s.next, end: s.end}
		q := remotelog.Read{From: s.next, UpTo: s.end, MaxBytes: maxBlock, UsualBytes: searchBytes, WholeFirst: true}
		records, err := r.readSpan(h, &in, q, w)
		if err != nil {
			return err
		}
		if err := s.take(records); err != nil {
			return r.unsearchable(&s.meta, err)
		}
	}
	return nil
}

// begin skips the records that the time index says are too early.
func (r *Reader) begin(s *scan, w remotelog.Waiter) error {
	s.next = s.from
	if !s.exhaustive && s.meta.Size > searchBytes {
		value, err := r.part(&s.meta, timePart, w)
		if err != nil {
			return err
		}
		if e, found := value.(timeIndex).before(s.target); found && e.offset > s.from && e.offset < s.end {
			s.entry = &e
			s.next = e.offset
		}
	}
	s.started = true
	return nil
}

// take looks at what a read from s.next has returned, and releases it.
func (s *scan) take(records remotelog.Records) error {
	var data []byte
	if records.File != nil {
		defer records.File.Release()
		data = records.File.File.(vfs.Loan).Bytes()
	}
	if e := s.entry; e != nil {
		s.entry = nil
		if len(data) == 0 || !e.matches(mustHeader(data)) {
			s.next = s.from // the index is only a hint
			return nil
		}
	}
	if records.Next <= s.next {
		return fmt.Errorf("a batch reaches beyond offset %d, where its leader epoch ends", s.end)
	}
	for len(data) > 0 && !s.done {
		h := mustHeader(data)
		if err := s.look(data[:h.Size], &h); err != nil {
			return fmt.Errorf("batch at offset %d: %w", h.BaseOffset, err)
		}
		data = data[h.Size:]
	}
	s.next = records.Next
	s.done = s.done || s.next >= s.end
	return nil
}

func (e *timeEntry) matches(h record.Header) bool {
	return h.MaxTimestamp == e.timestamp && (h.BaseOffset <= e.offset || h.Magic < record.MagicV2)
}

func (s *scan) look(batch []byte, h *record.Header) error {
	if h.MaxTimestamp < s.target {
		return nil
	}
	var w record.Walker
	defer w.Close()
	for w.Reset(batch); w.Next(); {
		if w.Offset() < s.from || w.Timestamp() < s.target {
			continue
		}
		s.best = remotelog.Match{Timestamp: w.Timestamp(), Offset: w.Offset(), LeaderEpoch: h.LeaderEpoch}
		s.hasBest = true
		if !s.exhaustive || w.Timestamp() == math.MaxInt64 {
			s.done = true
			return nil
		}
		s.target = w.Timestamp() + 1
	}
	return w.Err()
}

// unsearchable reports records that passed their checksum and still cannot be read.
func (r *Reader) unsearchable(meta *remotelog.Segment, err error) error {
	err = r.inObject(meta, logPart, err)
	r.lock()
	defer r.unlock()
	r.reportUnreadableLocked(r.segmentLocked(meta), place{part: logPart, position: -1}, err) // no download disproves it
	return errors.Join(remotelog.ErrUnreadable, err)
}

// progress is the scans of a search. They stay valid while the history keeps its log start and epochs.
type progress struct {
	scans map[scanKey]*scan
}

type scanKey struct {
	segment   segmentKey
	from, end kafka.Offset
}

func (s *span) key() scanKey { return scanKey{segment: keyOf(&s.meta), from: s.from, end: s.end} }

// scanOf returns the scan of a span, and begins one for a target if there is none.
func (p *progress) scanOf(in *span, target kafka.TimestampMs) *scan {
	s := p.scans[in.key()]
	if s == nil {
		s = &scan{span: *in, target: target}
		if p.scans == nil {
			p.scans = map[scanKey]*scan{}
		}
		p.scans[in.key()] = s
	}
	return s
}

// SearchTime implements remotelog.Reads.
func (r *Reader) SearchTime(timestamp kafka.TimestampMs) remotelog.Search {
	return &timeSearch{reader: r, timestamp: timestamp}
}

type timeSearch struct {
	progress
	reader    *Reader
	timestamp kafka.TimestampMs
}

// Step goes on after a segment whose late records have all been deleted, and stops at a gap between
// segments, which may have held the match.
func (t *timeSearch) Step(h remotelog.History, w remotelog.Waiter) (remotelog.Match, bool, error) {
	for o := h.LogStart; o < h.LocalStart; {
		in, err := t.reader.needSpanAt(h, o)
		if err != nil {
			return remotelog.Match{}, false, err
		}
		o = in.end
		if in.meta.MaxTimestamp < t.timestamp {
			continue
		}
		s := t.scanOf(&in, t.timestamp)
		if err := t.reader.advance(h, s, w); err != nil {
			return remotelog.Match{}, false, err
		}
		if s.hasBest {
			return s.best, true, nil
		}
	}
	return remotelog.Match{}, false, nil
}

// SearchMax implements remotelog.Reads.
func (r *Reader) SearchMax(floor kafka.TimestampMs) remotelog.Search {
	return &maxSearch{reader: r, floor: max(floor, 0)}
}

type maxSearch struct {
	progress
	reader *Reader
	floor  kafka.TimestampMs
}

// Step scans the span that promises the largest timestamp. If that record is outside the span, it
// reads the whole span for its real maximum, and compares again.
func (m *maxSearch) Step(h remotelog.History, w remotelog.Waiter) (remotelog.Match, bool, error) {
	for {
		in, found, err := m.mostPromising(h)
		if err != nil || !found {
			return remotelog.Match{}, false, err
		}
		s := m.scanOf(&in, in.meta.MaxTimestamp)
		if s.done {
			return s.best, true, nil
		}
		if err := m.reader.advance(h, s, w); err != nil {
			return remotelog.Match{}, false, err
		}
		if !s.hasBest && !s.exhaustive {
			*s = scan{span: in, target: m.floor, exhaustive: true}
		}
	}
}

// mostPromising returns the first span with the largest timestamp that is known or possible.
func (m *maxSearch) mostPromising(h remotelog.History) (best span, found bool, err error) {
	largest := m.floor - 1
	for o := h.LogStart; o < h.LocalStart; {
		in, err := m.reader.needSpanAt(h, o)
		if err != nil {
			return span{}, false, err
		}
		o = in.end
		bound := in.meta.MaxTimestamp
		if s := m.scans[in.key()]; s != nil && s.done {
			if !s.hasBest {
				continue
			}
			bound = s.best.Timestamp
		}
		if bound > largest {
			best = in
			largest = bound
		}
	}
	return best, largest >= m.floor, nil
}
