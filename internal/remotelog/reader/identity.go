package reader

import (
	"context"
	"errors"
	"fmt"

	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

// errForeign is about an object whose batches are intact, but are not those of its segment.
var errForeign = fmt.Errorf("%w: it may belong to another segment", errDamaged)

// checkIdentity refuses a download whose good batches contradict the segment's offsets or its offset
// index (invariant 6). The index is empty if the reader has not needed it so far.
func (r *Reader) checkIdentity(ctx context.Context, s *remotelog.Segment, d downloaded, index offsetIndex) error {
	if err := d.checkEnd(s); err != nil {
		return r.inObject(s, logPart, err)
	}
	gap := d.hasGapAtEdge(s)
	if gap && len(index.entries) == 0 {
		raw, err := r.readIndex(ctx, s, offsetPart)
		if err != nil {
			return err
		}
		index, err = parseOffsetIndex(s, raw)
		if err != nil && !errors.Is(err, errUselessIndex) {
			return err
		}
	}
	// One wrong entry is damage to the index, unless it is the only witness of a gap.
	right, wrong := d.compare(index)
	if wrong <= right || (wrong == 1 && !gap) {
		return nil
	}
	stem, err := r.bucket.Stem(*s)
	if err != nil {
		return err
	}
	return fmt.Errorf("object %s or %s: %w: the batches from position %d on contradict %d of %d entries of the offset index",
		stem.Key(bucket.LogSuffix), stem.Key(bucket.IndexesSuffix), errForeign, d.position, wrong, right+wrong)
}

// downloaded is the bytes from a position of a log object, and the good batches at their beginning.
type downloaded struct {
	position int64
	data     []byte
	good     *batches
}

// checkEnd fails if an intact batch continues the good ones beyond the segment's last offset. Damage
// to a single header cannot cause that.
func (d downloaded) checkEnd(s *remotelog.Segment) error {
	rest := d.data[len(d.good.data):]
	h, err := record.ParseHeader(rest)
	if err == nil && h.BaseOffset == d.good.next && h.LastOffset() > s.Last && h.Size <= len(rest) && record.Verify(rest[:h.Size]) == nil {
		return fmt.Errorf("%w: its offsets continue to %d, and the segment ends at %d", errForeign, h.LastOffset(), s.Last)
	}
	return nil
}

// hasGapAtEdge reports whether the object begins after the segment's first offset or ends before its
// last. Compaction causes that, and so does the object of another segment.
func (d downloaded) hasGapAtEdge(s *remotelog.Segment) bool {
	return (d.position == 0 && mustHeader(d.data).BaseOffset > s.Start) || (d.good.final && d.good.next <= s.Last)
}

// compare counts the entries of the index that agree and that disagree with the good batches and
// the header after them.
func (d downloaded) compare(index offsetIndex) (right, wrong int) {
	end := d.position + int64(len(d.good.data))
	for i, _ := index.entryAt(d.position); i < len(index.entries) && index.position(i) <= end; i++ {
		switch agrees, known := d.agreesWith(index, i); {
		case known && agrees:
			right++
		case known:
			wrong++
		}
	}
	return right, wrong
}

// agreesWith reports whether an entry has the last offset of the batch at its position, or of a later
// one before the next entry, as older versions of Apache Kafka write it.
func (d downloaded) agreesWith(index offsetIndex, i int) (agrees, known bool) {
	want := index.offset(i)
	for at := index.position(i); i+1 == len(index.entries) || at < index.position(i+1); {
		n := at - d.position
		if n > int64(len(d.good.data)) || n == int64(len(d.data)) {
			return false, d.good.final
		}
		h, err := record.ParseHeader(d.data[n:])
		switch {
		case err != nil:
			return false, n < int64(len(d.good.data))
		case h.LastOffset() == want:
			return true, true
		case h.LastOffset() > want:
			// The oldest indexes have the first offset, which only a header of magic 2 shows.
			return false, h.BaseOffset != want && h.Magic >= record.MagicV2
		}
		at += int64(h.Size)
	}
	return false, true
}
