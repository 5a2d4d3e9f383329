package reader

import (
	"errors"
	"fmt"
	"sort"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
)

// pointSpacing is the least distance between the points of a block.
const pointSpacing = 16 << 10

var (
	// errDamaged is wrapped by every error about the content of an object.
	errDamaged    = errors.New("damaged")
	errBadHint    = errors.New("no batch that the offset index names")
	errSpansEntry = errors.New("its length spans an entry of the offset index")
)

func badBatch(position int64, err error) error {
	return fmt.Errorf("%w: batch at position %d: %w", errDamaged, position, err)
}

// batches are the good batches at the beginning of a download.
type batches struct {
	data []byte
	// They are all that the segment has of the offsets [from, next).
	from, next kafka.Offset
	// final says that the segment ends with them.
	final bool
	// nextSize is the size of the batch after them, or 0 if that is unknown.
	nextSize int64
	// points shorten the search for a batch. The first is at position 0.
	points        []point
	transactional bool
	// outcomes have not been compared with the transaction index yet.
	outcomes []outcome
}

// point says that all batches before a position end below an offset.
type point struct {
	position int
	offset   kafka.Offset
}

// outcome is how a marker ends the transaction that has a record at an offset.
type outcome struct {
	producer kafka.ProducerID
	offset   kafka.Offset
	aborted  bool
}

// checker walks over a download.
type checker struct {
	segment *remotelog.Segment
	start   start
	data    []byte
	found   batches
	open    map[kafka.ProducerID]kafka.Offset // the last batch of each open transaction
}

// checkBatches returns the good batches within the first limit bytes of a download (invariant 1).
// data continues with the next header, unless the segment ends. It fails only if the first batch
// is bad, and returns just nextSize if that batch is longer than limit.
func checkBatches(s *remotelog.Segment, at start, data []byte, limit int) (batches, error) {
	c := checker{segment: s, start: at, data: data}
	c.found.from = at.offset
	c.found.next = at.offset
	position := 0
	var err error
	for position < len(data) {
		var h record.Header
		h, err = c.header(position)
		if err == nil && position+h.Size > limit {
			c.found.nextSize = int64(h.Size)
			break
		}
		if err == nil {
			err = c.check(position, &h)
		}
		if err != nil {
			break
		}
		c.add(position, &h)
		position += h.Size
	}
	if position == 0 && err != nil {
		if at.hinted {
			return batches{}, fmt.Errorf("%w at position %d: %w", errBadHint, at.position, err)
		}
		return batches{}, badBatch(at.position, err)
	}
	c.found.data = data[:position]
	if at.position+int64(position) == int64(s.Size) {
		c.found.final = true
	}
	return c.found, nil
}

// header parses the header at a position, and checks that the batch can be one of the segment.
func (c *checker) header(position int) (record.Header, error) {
	h, err := record.ParseHeader(c.data[position:])
	switch {
	case err != nil:
		return h, err
	case c.start.position+int64(position)+int64(h.Size) > int64(c.segment.Size):
		return h, fmt.Errorf("its %d bytes reach beyond the end of the segment", h.Size)
	case h.BaseOffset < c.segment.Start || h.LastOffset() < h.BaseOffset || h.LastOffset() > c.segment.Last:
		return h, fmt.Errorf("its offsets [%d, %d] are outside the segment", h.BaseOffset, h.LastOffset())
	}
	return h, nil
}

func (c *checker) check(position int, h *record.Header) error {
	if err := record.Verify(c.data[position : position+h.Size]); err != nil {
		return err
	}
	if want, known := epochAt(c.segment.Epochs, h.BaseOffset); known && h.LeaderEpoch != want && h.LeaderEpoch != kafka.NoLeaderEpoch {
		return fmt.Errorf("its leader epoch is %d, but offset %d belongs to epoch %d", h.LeaderEpoch, h.BaseOffset, want)
	}
	if position == 0 && c.start.hinted {
		return c.checkHint(h)
	}
	if h.BaseOffset < c.found.next {
		return fmt.Errorf("its offset %d is below %d", h.BaseOffset, c.found.next)
	}
	// No checksum covers the base offset. After a gap, only the next batch can show that it is too high.
	if end := position + h.Size; h.BaseOffset > c.found.next && end < len(c.data) {
		following, err := c.header(end)
		if err != nil || following.BaseOffset <= h.LastOffset() {
			return fmt.Errorf("it follows a gap, and the next batch does not confirm its offset %d", h.BaseOffset)
		}
	}
	return nil
}

// checkHint checks the batch that an index entry points to. Older versions of Apache Kafka give
// several batches one entry, with the last offset of them all.
func (c *checker) checkHint(h *record.Header) error {
	if h.LastOffset() == c.start.offset {
		return nil
	}
	following, err := c.header(h.Size)
	if err == nil && h.LastOffset() < c.start.offset && following.BaseOffset == h.NextOffset() {
		return nil
	}
	return fmt.Errorf("its last offset is %d, not %d", h.LastOffset(), c.start.offset)
}

func (c *checker) add(position int, h *record.Header) {
	f := &c.found
	if position == 0 && c.start.hinted {
		f.from = h.BaseOffset
		f.next = h.BaseOffset
	}
	if position == 0 || position-f.points[len(f.points)-1].position >= pointSpacing {
		f.points = append(f.points, point{position: position, offset: f.next})
	}
	f.next = h.NextOffset()
	if h.Magic >= record.MagicV2 && h.Attributes.IsTransactional() {
		f.transactional = true
		c.followTransaction(c.data[position:position+h.Size], h)
	}
}

func (c *checker) followTransaction(batch []byte, h *record.Header) {
	if !h.Attributes.IsControl() {
		if c.open == nil {
			c.open = map[kafka.ProducerID]kafka.Offset{}
		}
		c.open[h.ProducerID] = h.BaseOffset
		return
	}
	offset, open := c.open[h.ProducerID]
	if !open {
		return
	}
	delete(c.open, h.ProducerID)
	var it record.Iterator
	defer it.Close()
	it.Reset(batch)
	if !it.Next() {
		return
	}
	marker := it.Record()
	if end, err := record.ParseEndTxnMarker(marker.Key, marker.Value); err == nil {
		c.found.outcomes = append(c.found.outcomes, outcome{producer: h.ProducerID, offset: offset, aborted: !end.Commit})
	}
}

// epochAt returns the epoch of an offset. known is false before the first epoch.
func epochAt(epochs []kafka.EpochStart, o kafka.Offset) (epoch kafka.LeaderEpoch, known bool) {
	i := sort.Search(len(epochs), func(i int) bool { return epochs[i].Start > o })
	if i == 0 {
		return kafka.NoLeaderEpoch, false
	}
	return epochs[i-1].Epoch, true
}

// mustHeader parses the header of a batch that has been checked.
func mustHeader(batch []byte) record.Header {
	h, err := record.ParseHeader(batch)
	if err != nil {
		panic("BUG: reader: a checked batch has changed: " + err.Error())
	}
	return h
}

// find returns the position of the first batch that ends at or after an offset, which is below next.
func (b *batches) find(o kafka.Offset) int {
	i := sort.Search(len(b.points), func(i int) bool { return b.points[i].offset > o })
	position := b.points[max(i-1, 0)].position
	for position < len(b.data) {
		h := mustHeader(b.data[position:])
		if h.LastOffset() >= o {
			break
		}
		position += h.Size
	}
	return position
}

// cut returns the end of the last batch that ends at or before a position, and the offset after it.
// from is the position of a batch that does.
func (b *batches) cut(from, most int) (end int, next kafka.Offset) {
	i := sort.Search(len(b.points), func(i int) bool { return b.points[i].position > most })
	end = from
	if p := b.points[i-1]; p.position > from {
		end = p.position
		next = p.offset
	}
	for end < len(b.data) {
		h := mustHeader(b.data[end:])
		if end+h.Size > most {
			break
		}
		end += h.Size
		next = h.NextOffset()
	}
	return end, next
}
