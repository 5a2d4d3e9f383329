package reader

import (
	"container/list"
	"context"
	"errors"
	"math/bits"
	"time"

	"barnabas/internal/base/bufpool"
	"barnabas/internal/protocol/record"
)

// The sizes of blocks. A block is larger if a batch or the distance between index entries is.
const (
	minBlock = 64 << 10
	maxBlock = 4 << 20
)

// block is a range of a segment's log object. It is guarded by Reader.mu.
type block struct {
	segment *segment
	start   start
	// end is the planned end, and after the download that of the last good batch.
	end int64
	// length is the size of the download: the planned range, and the header that follows it.
	length int64
	// index is what the download is compared with. It is dropped afterwards.
	index offsetIndex
	// download is nil once the block has its batches.
	download *download
	buffer   *bufpool.Buffer
	batches

	stream  *stream
	active  bool  // counted in stream.blocks
	lent    bool  // some of it has been served
	charge  int64 // taken from the budget
	holds   int   // of the segment and of loans
	used    time.Time
	list    *blockList
	element *list.Element
}

// successor is where the block after a downloaded one begins.
func (b *block) successor() start {
	return start{position: b.end, offset: b.next, need: b.nextSize, stream: b.stream}
}

// blockSizeLocked is the size for a reader that wants so many bytes at once. It is a power of two,
// as the buffers are. A block of a compressed segment spans several chunks if memory allows, because
// the chunks at its ends are downloaded twice.
func (r *Reader) blockSizeLocked(s *segment, wanted int64) int64 {
	m := &r.memory
	up := int64(1) << bits.Len64(uint64(max(wanted, minBlock)-1))
	share := int64(1) << (bits.Len64(uint64(max(m.share(), minBlock))) - 1)
	if chunk := r.chunkBytesLocked(s); chunk > 0 {
		return min(max(min(up, maxBlock), 4*chunk), max(share, chunk), m.blockLimit())
	}
	return min(up, share, maxBlock)
}

// blockLimit is how far a block may be extended to end at an index entry.
func (m *memory) blockLimit() int64 { return max(m.budget/8, minBlock) }

// newBlock returns a block that is in no segment and no line yet.
func (r *Reader) newBlock(s *segment, at start, end int64, index offsetIndex) *block {
	b := &block{segment: s, start: at, end: end, index: index, stream: at.stream, holds: 1}
	b.length = min(end+record.HeaderSize, s.size()) - at.position
	b.download = &download{
		block:         b,
		run:           func(ctx context.Context) func() { return r.downloadBlock(ctx, b, end, index) },
		abandonLocked: func() { r.evictLocked(b) },
	}
	return b
}

func (r *Reader) addLocked(b *block) {
	b.segment.blocks = append(b.segment.blocks, b)
	r.memory.setActive(b, true)
}

// downloadBlock runs without the lock, and reads only the fields of b that never change.
func (r *Reader) downloadBlock(ctx context.Context, b *block, end int64, index offsetIndex) (finishLocked func()) {
	meta := &b.segment.meta
	buffer := r.buffers.Get(int(b.length))
	data := buffer.Bytes()[:b.length]
	var found batches
	err := r.readLog(ctx, meta, b.start.position, data)
	if err == nil {
		found, err = checkBatches(meta, b.start, data, int(end-b.start.position))
		err = r.inObject(meta, logPart, err)
	}
	if err == nil && len(found.data) > 0 {
		err = r.checkIdentity(ctx, meta, downloaded{position: b.start.position, data: data, good: &found}, index)
	}
	return func() {
		b.buffer = buffer
		r.finishBlockLocked(b, found, err)
	}
}

func (r *Reader) finishBlockLocked(b *block, found batches, err error) {
	s := b.segment
	switch {
	case errors.Is(err, errBadHint):
		// Either the index or the batch is damaged. Reading up to it from an earlier entry shows which.
		s.badHints = append(s.badHints, b.start.position)
		r.logLocked(s, "an entry of a remote offset index does not match its segment; reading from an earlier one", err)
		r.evictLocked(b)
	case err != nil:
		r.failLocked(s, place{part: logPart, position: b.start.position}, err)
		r.evictLocked(b)
	case len(found.data) == 0:
		r.evictLocked(b)
		r.enlargeLocked(b, found.nextSize)
	default:
		s.recover(place{part: logPart, position: b.start.position})
		b.download = nil
		b.index = offsetIndex{}
		b.batches = found
		b.end = b.start.position + int64(len(found.data))
		r.unreadable.passed(s, place{part: logPart, position: b.start.position}, b.end)
		if found.final {
			s.emptyFrom = found.next
		}
		r.useLocked(b)
	}
}

// enlargeLocked replaces a block that was smaller than its first batch.
func (r *Reader) enlargeLocked(small *block, need int64) {
	s := small.segment
	at := small.start
	at.need = need
	if err := r.checkNeedLocked(s, at); err != nil || r.closed {
		return
	}
	b := r.newBlock(s, at, at.position+need, small.index)
	b.download.wanted = r.now
	r.addLocked(b)
	r.downloads.blockLine = append(r.downloads.blockLine, b.download)
}

// checkNeedLocked refuses a batch larger than any block if the index has an entry inside it. No
// checksum covers the length, and a damaged one must not take the memory of all readers.
func (r *Reader) checkNeedLocked(s *segment, at start) error {
	if at.need <= maxBlock {
		return nil
	}
	index, _ := r.cache.peek(s, offsetPart).(offsetIndex)
	_, after := index.around(at.position, s.size())
	if after >= at.position+at.need || !s.trusts(after) {
		return nil
	}
	err := r.inObject(&s.meta, logPart, badBatch(at.position, errSpansEntry))
	where := place{part: logPart, position: at.position}
	r.failLocked(s, where, err)
	return s.failureAt(where).err
}
