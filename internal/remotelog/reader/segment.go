package reader

import (
	"container/list"
	"slices"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

const (
	// maxSegments is the number of segments above which those without blocks are forgotten early.
	maxSegments = 4096
	// maxBookmarks is the number of places in a segment at which readers are expected to continue.
	maxBookmarks = 1024
	// maxBadHints is the number of wrong entries after which a segment's offset index is ignored.
	maxBadHints = 8
)

// segmentKey names an upload. A restore copies a segment to another topic.
type segmentKey struct {
	topic, id kafka.UUID
	partition int32
}

func keyOf(s *remotelog.Segment) segmentKey {
	return segmentKey{topic: s.Partition.ID, id: s.ID, partition: s.Partition.Partition}
}

// segment is a remote segment that is being read. All but meta is guarded by Reader.mu.
type segment struct {
	meta    remotelog.Segment
	element *list.Element // in Reader.recent
	used    time.Time

	blocks    []*block
	bookmarks []start // the ends of evicted blocks, the oldest first
	badHints  []int64 // the positions of index entries that were wrong
	loading   [parts]*download
	failures  []failure
	later     *laterAborts
	// emptyFrom is the offset after the last batch, once that has been downloaded. Compaction can leave
	// a gap there, which readers then pass without the last block.
	emptyFrom kafka.Offset
}

// start is a place where a block can begin.
type start struct {
	position int64
	// hinted says that only the offset index claims a batch here, and that offset is its last.
	// Otherwise all batches before the position end below offset.
	hinted bool
	offset kafka.Offset
	// need is the size of the batch at the position, or 0 if that is unknown.
	need int64
	// stream is the one that has come this far, or nil.
	stream *stream
}

// segmentLocked returns the state of a segment, and notes its use.
func (r *Reader) segmentLocked(meta *remotelog.Segment) *segment {
	s := r.segments[keyOf(meta)]
	if s == nil {
		s = &segment{meta: *meta, emptyFrom: meta.Last + 1}
		if meta.Size == 0 {
			s.emptyFrom = meta.Start // compaction has removed every batch
		}
		s.element = r.recent.PushBack(s)
		r.segments[keyOf(meta)] = s
	}
	s.used = r.now
	r.recent.MoveToBack(s.element)
	return s
}

// forgetSegmentsLocked forgets segments that are idle or too many, unless they have blocks or downloads.
func (r *Reader) forgetSegmentsLocked() {
	for e := r.recent.Front(); e != nil; {
		s := e.Value.(*segment)
		if r.now.Sub(s.used) < idleTime && r.recent.Len() <= maxSegments {
			return
		}
		e = e.Next()
		if len(s.blocks) == 0 && s.loading == [parts]*download{} {
			r.recent.Remove(s.element)
			delete(r.segments, keyOf(&s.meta))
		}
	}
}

func (s *segment) size() int64 { return int64(s.meta.Size) }

// serving returns the downloaded block that serves an offset, or nil.
func (s *segment) serving(o kafka.Offset) *block {
	for _, b := range s.blocks {
		if b.download == nil && b.from <= o && o < b.next {
			return b
		}
	}
	return nil
}

// holding returns a block whose range includes a position, or nil. It prefers one that begins there.
func (s *segment) holding(position int64) *block {
	var found *block
	for _, b := range s.blocks {
		if b.start.position == position {
			return b
		}
		if b.start.position < position && position < b.end {
			found = b
		}
	}
	return found
}

// confirmedStart returns the last place not after an offset that is known without the index.
func (s *segment) confirmedStart(o kafka.Offset) start {
	best := start{offset: s.meta.Start}
	for _, at := range s.bookmarks {
		if at.offset <= o && at.position >= best.position {
			best = at
		}
	}
	for _, b := range s.blocks {
		if b.download == nil && b.next <= o && b.end >= best.position {
			best = b.successor()
		}
	}
	return best
}

// startFor returns the best place from which to read an offset.
func (s *segment) startFor(o kafka.Offset, index offsetIndex) start {
	best := s.confirmedStart(o)
	for i := index.floor(o); i >= 0 && index.position(i) > best.position; i-- {
		if s.trusts(index.position(i)) {
			return index.start(i)
		}
	}
	return best
}

// trusts reports whether the index entry for a position may be used.
func (s *segment) trusts(position int64) bool {
	return len(s.badHints) < maxBadHints && !slices.Contains(s.badHints, position)
}

// remember keeps a place at which a reader will continue.
func (s *segment) remember(at start) {
	if at.position >= s.size() {
		return
	}
	s.bookmarks = slices.DeleteFunc(s.bookmarks, func(old start) bool { return old.position == at.position })
	if len(s.bookmarks) == maxBookmarks {
		s.bookmarks = slices.Delete(s.bookmarks, 0, 1)
	}
	s.bookmarks = append(s.bookmarks, at)
}

func (s *segment) remove(b *block) {
	s.blocks = slices.DeleteFunc(s.blocks, func(other *block) bool { return other == b })
}

// endFor returns where a block of about size bytes ends. That is at an index entry if there is one
// within limit bytes, so that the next block can be downloaded at the same time.
func (s *segment) endFor(at start, size, limit int64, index offsetIndex) int64 {
	least := at.position + max(at.need, 1)
	end := at.position + size
	if end < s.size() {
		before, after := index.around(end, s.size())
		switch {
		case before >= least && after-at.position > limit, before >= max(least, at.position+size/2):
			end = before
		case after-at.position <= limit:
			end = after
		}
	}
	for _, b := range s.blocks {
		if b.start.position > at.position {
			end = min(end, b.start.position)
		}
	}
	return min(max(end, least), s.size())
}
