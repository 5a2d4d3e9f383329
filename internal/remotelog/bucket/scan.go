package bucket

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
)

// markInterval is the least distance in bytes between two saved states of a scan.
const markInterval = 1 << 20

// checkedLog checks the bytes of a log as they are read. A read that reveals damage returns no bytes,
// and the last read reveals all that remains, so a store never receives a whole damaged log.
type checkedLog struct {
	log  io.ReaderAt
	scan scan
	// marks are earlier states, in ascending order. The store goes back when it repeats a part.
	marks []scan
}

func newCheckedLog(log io.ReaderAt, s remotelog.Segment) *checkedLog {
	start := scan{size: int64(s.Size), next: s.Start, last: s.Last}
	return &checkedLog{log: log, scan: start, marks: []scan{start}}
}

// complete reports whether the whole log was read and is valid.
func (c *checkedLog) complete() bool { return c.scan.position == c.scan.size }

func (c *checkedLog) ReadAt(p []byte, offset int64) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	if offset < c.scan.position {
		c.rewind(offset)
	}
	for c.scan.position < offset {
		if err := c.readNext(p[:min(int64(len(p)), offset-c.scan.position)]); err != nil {
			return 0, err
		}
	}
	if err := c.readNext(p); err != nil {
		return 0, err
	}
	return len(p), nil
}

// rewind returns to the last mark at or before an offset.
func (c *checkedLog) rewind(offset int64) {
	for c.marks[len(c.marks)-1].position > offset {
		c.marks = c.marks[:len(c.marks)-1]
	}
	c.scan = c.marks[len(c.marks)-1]
}

// readNext fills p at the position of the scan, which advances only if the bytes are valid.
func (c *checkedLog) readNext(p []byte) error {
	s := c.scan
	if err := c.readUnchecked(p, s.position); err != nil {
		return err
	}
	if err := s.feed(p); err != nil {
		return fmt.Errorf("%w: the batch at position %d: %w", ErrBadSegment, s.batchStart, err)
	}
	c.scan = s
	if s.position >= c.marks[len(c.marks)-1].position+markInterval {
		c.mark()
	}
	return nil
}

// mark saves the state of the scan.
func (c *checkedLog) mark() { c.marks = append(c.marks, c.scan) }

// readUnchecked fills p, and leaves the scan as it is.
func (c *checkedLog) readUnchecked(p []byte, offset int64) error {
	n, err := c.log.ReadAt(p, offset)
	if n < len(p) && (err == nil || err == io.EOF) {
		return fmt.Errorf("%w: it ends after %d of %d bytes", ErrBadSegment, offset+int64(n), c.scan.size)
	}
	if n < len(p) {
		return fmt.Errorf("read the local segment at %d: %w", offset, err)
	}
	return nil
}

// scan checks batches that arrive in pieces of any size. A copy of it is a saved state.
type scan struct {
	position, size int64
	// The next batch must have offsets from next to last.
	next, last kafka.Offset

	// The current batch. Its header is incomplete while batchEnd is not after batchStart.
	batchStart, batchEnd int64
	head                 [record.HeaderSize]byte
	table                *crc32.Table
	stored, computed     uint32
}

func (s *scan) feed(p []byte) error {
	for len(p) > 0 {
		var n int
		if s.batchEnd > s.batchStart {
			n = int(min(int64(len(p)), s.batchEnd-s.position))
			s.computed = crc32.Update(s.computed, s.table, p[:n])
		} else {
			var err error
			n, err = s.feedHeader(p)
			if err != nil {
				return err
			}
		}
		p = p[n:]
		s.position += int64(n)
		if s.position == s.batchEnd {
			if s.computed != s.stored {
				return record.ErrBadCRC
			}
			s.batchStart = s.position
		}
	}
	return nil
}

// Positions in a batch of any magic. The CRC covers what follows it.
const (
	magicAt     = 16
	crcAt       = 17
	legacyCRCAt = 12
)

// feedHeader collects the header of the current batch, and returns how many bytes of p it has used.
func (s *scan) feedHeader(p []byte) (int, error) {
	// An old message may be shorter than a header of magic 2, so the length is collected first.
	need := int(min(record.HeaderSize, s.size-s.batchStart))
	have := int(s.position - s.batchStart)
	if have < record.MinHeaderSize {
		need = min(need, record.MinHeaderSize)
	} else {
		need = int(min(int64(need), record.LogOverhead+int64(binary.BigEndian.Uint32(s.head[8:]))))
	}
	if need <= have || s.size-s.batchStart <= record.MinHeaderSize {
		return 0, record.ErrBadLength
	}
	n := copy(s.head[have:need], p)
	if have+n < need || need == record.MinHeaderSize {
		return n, nil
	}
	return n, s.beginBatch(s.head[:need])
}

func (s *scan) beginBatch(head []byte) error {
	h, err := record.ParseHeader(head)
	if err != nil {
		return err
	}
	if int64(h.Size) > s.size-s.batchStart {
		return record.ErrShort
	}
	if h.BaseOffset < s.next || h.LastOffset() < h.BaseOffset || h.LastOffset() > s.last {
		return fmt.Errorf("its offsets %d to %d are not within %d to %d", h.BaseOffset, h.LastOffset(), s.next, s.last)
	}
	s.next = h.NextOffset()
	s.batchEnd = s.batchStart + int64(h.Size)
	at := crcAt
	s.table = crc32.MakeTable(crc32.Castagnoli)
	if head[magicAt] < record.MagicV2 {
		at = legacyCRCAt
		s.table = crc32.IEEETable
	}
	s.stored = binary.BigEndian.Uint32(head[at:])
	s.computed = crc32.Checksum(head[at+4:], s.table)
	return nil
}
