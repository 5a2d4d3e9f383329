package reader

import (
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// windowGrowth is the size of a stream's window for each byte that it has been served.
const windowGrowth = 4

// stream is a reader that goes from one block to the next. It belongs to the blocks and not to a
// connection, so it also works for clients without fetch sessions. It is guarded by Reader.mu.
type stream struct {
	served int64
	blocks int // that are fresh or unfinished
}

// blockBytes is the size of block that the stream has earned. A nil stream has earned none.
func (s *stream) blockBytes() int64 {
	if s == nil {
		return 0
	}
	return s.served
}

// window is what remains to be read ahead for a stream.
type window struct {
	stream *stream
	bytes  int64
}

// readAheadLocked notes that records of a block were served, and downloads the blocks after it. It
// returns the part of the window that is beyond the span. The first read of a stream has no window,
// because many readers want only a few records.
func (r *Reader) readAheadLocked(b *block, in *span, h remotelog.History, served *remotelog.Records) window {
	n := served.Length
	w := window{stream: b.stream, bytes: windowGrowth * b.stream.served}
	if served.Next >= min(in.end, b.segment.emptyFrom) {
		w.bytes = max(w.bytes, n) // or a stream would end with each small segment
		// A segment takes at least minBlock of a window, so it must earn as much for the window to grow.
		b.stream.served += max(0, minBlock-b.segment.size())
	}
	w.bytes = min(w.bytes, int64(r.limits.Threads+2)*maxBlock, r.memory.share()-b.charge/2)
	b.stream.served += n
	if b.next >= min(in.end, h.LocalStart) {
		return w
	}
	return r.fillLocked(b.segment, b.successor(), min(in.end, h.LocalStart), w)
}

// readAheadAfter continues a window in the segments after a span.
func (r *Reader) readAheadAfter(h remotelog.History, in *span, w window) {
	for o := in.end; w.bytes > 0 && o < h.LocalStart; {
		next, err := r.spanAt(h, o)
		if err != nil {
			return // the reader meets the error when it gets there
		}
		r.lock()
		w = r.enterLocked(&next, min(next.end, h.LocalStart), w)
		r.unlock()
		o = next.end
	}
}

// enterLocked begins to read a span ahead.
func (r *Reader) enterLocked(in *span, upTo kafka.Offset, w window) window {
	if r.closed {
		return window{}
	}
	s := r.segmentLocked(&in.meta)
	index, _ := r.cache.peek(s, offsetPart).(offsetIndex)
	return r.fillLocked(s, s.startFor(in.from, index), upTo, w)
}

// fillLocked has a window's bytes downloaded from a start on, but no block that begins at or after
// an offset. It returns what is left of the window.
func (r *Reader) fillLocked(s *segment, at start, upTo kafka.Offset, w window) window {
	if w.bytes <= 0 {
		return window{}
	}
	size := r.blockSizeLocked(s, min(w.stream.blockBytes(), w.bytes))
	index, cached := r.cache.peek(s, offsetPart).(offsetIndex)
	if !cached && s.size() > size {
		r.prefetchLocked(s, offsetPart)
		w.bytes -= s.size() - at.position
		return w
	}
	for w.bytes > 0 && at.position < s.size() && (at.hinted || at.offset < upTo) {
		b := s.holding(at.position)
		switch {
		case b == nil:
			at.stream = w.stream
			b = r.newBlock(s, at, s.endFor(at, size, r.memory.blockLimit(), index), index)
			if !r.admitAheadLocked(b) {
				return window{}
			}
		case b.download == nil && b.list != &r.memory.spent:
			r.useLocked(b)
		}
		w.bytes -= max(b.end-at.position, minBlock)
		var known bool
		at, known = s.startAfter(b, index)
		if !known {
			return window{}
		}
		if at.hinted && index.before(at.position) >= upTo {
			break
		}
	}
	return w
}

// startAfter returns where the block after b begins. known is false if only b's download can tell.
func (s *segment) startAfter(b *block, index offsetIndex) (at start, known bool) {
	if b.download == nil {
		return b.successor(), true
	}
	if b.end == s.size() {
		return start{position: b.end}, true
	}
	i, found := index.entryAt(b.end)
	if !found || !s.trusts(b.end) {
		return start{}, false
	}
	return index.start(i), true
}

// admitAheadLocked queues a block that nobody waits for yet. It declines if that could delay a reader
// who does wait, or repeat a failed download.
func (r *Reader) admitAheadLocked(b *block) bool {
	m := &r.memory
	switch {
	case !r.idleEnoughLocked(), b.start.need > m.blockLimit():
		return false
	case b.segment.failureAt(place{part: logPart, position: b.start.position}) != nil:
		return false
	case m.used-m.spent.bytes-m.stale.bytes+m.cost(b) > m.budget/4*3 || !r.reserveLocked(b):
		return false
	}
	r.addLocked(b)
	r.queueAheadLocked(b.download)
	return true
}

func (r *Reader) idleEnoughLocked() bool {
	return r.downloads.inLine() == 0 && r.downloads.pending() < r.limits.MaxPending
}

func (r *Reader) queueAheadLocked(d *download) {
	d.ahead = true
	r.downloads.ahead = append(r.downloads.ahead, d)
}
