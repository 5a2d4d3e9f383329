package scrub

import (
	"errors"
	"fmt"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/producerstate"
)

// Source is another replica of the log.
type Source interface {
	// Fetch returns batches from the one that holds an offset, or the first one after it. The
	// last batch may be cut. The bytes are valid until the next call.
	Fetch(from kafka.Offset) ([]byte, error)
	// InSync reports whether the replica is the leader or in the ISR.
	InSync() bool
}

// ErrBadCopy is wrapped by the error for a source whose batches are damaged or not this log's.
var ErrBadCopy = errors.New("the copy cannot be used")

// ErrNoMoreRecords is returned by a Source that knows that no replica has a record from the requested
// offset to the end of the damaged range. The copy ends there.
var ErrNoMoreRecords = errors.New("no replica has further records of the range")

// Copy describes what a source has for a damaged range.
type Copy struct {
	// SameSize says that its batches are as large as the damaged range. Compaction only removes
	// records, so it has removed the same ones on both replicas.
	SameSize bool
	// Gapless says that it has every record of the range from the log start on.
	Gapless bool
	// Confirms says that the batch of a range that is EpochOnly has the same epoch there.
	Confirms bool
}

// NeedsSource is false for a range without a readable offset. It is repaired by leaving it out.
func NeedsSource(log Log, d *Damage) bool { return max(d.FirstLost, log.LocalStart()) <= d.LastLost }

// TryCopy fetches and verifies the batches of a damaged range. It changes nothing.
func TryCopy(log Log, d *Damage, src Source) (Copy, error) {
	return CopyRange(log, d, src, func([]byte, *record.Header) error { return nil })
}

// CopyRange passes each verified batch of the source within d's offsets to take.
func CopyRange(log Log, d *Damage, src Source, take func([]byte, *record.Header) error) (Copy, error) {
	c := Copy{Gapless: true}
	size := int64(0)
	least := d.FirstLost // the first batch may begin below the log start
	for next := max(least, log.LocalStart()); next <= d.LastLost; {
		raw, err := src.Fetch(next)
		if errors.Is(err, ErrNoMoreRecords) {
			c.Gapless = false
			break
		}
		if err != nil {
			return c, err
		}
		headers, err := splitCopy(raw, least)
		if err != nil {
			return c, err
		}
		for i := range headers {
			h := &headers[i]
			if h.BaseOffset > d.LastLost {
				c.Gapless = c.Gapless && next > d.LastLost
				next = h.BaseOffset
				break
			}
			if err := checkCopied(log, d, src, raw[:h.Size], h, next); err != nil {
				return c, err
			}
			if err := take(raw[:h.Size], h); err != nil {
				return c, err
			}
			c.Gapless = c.Gapless && (h.BaseOffset <= next || h.Magic < record.MagicV2) && !IsRewritten(h)
			c.Confirms = d.EpochOnly && h.LeaderEpoch == d.epoch
			size = size + int64(h.Size)
			raw = raw[h.Size:]
			next = h.NextOffset()
			least = h.NextOffset()
		}
	}
	c.SameSize = size == d.To-d.From && !d.Missing
	return c, nil
}

// splitCopy returns the headers of the whole batches of a response, at least one. As on a follower,
// a last batch after a gap is left out.
func splitCopy(raw []byte, next kafka.Offset) (headers []record.Header, _ error) {
	for {
		h, err := record.ParseHeader(raw)
		if err != nil || h.Size > len(raw) {
			break
		}
		if h.BaseOffset < next || h.LastOffset() < h.BaseOffset {
			if n := len(headers); n > 1 {
				return headers[:n-1], nil // the damage may be after the range
			}
			return nil, fmt.Errorf("%w: offsets [%d, %d], expected %d or more", ErrBadCopy, h.BaseOffset, h.LastOffset(), next)
		}
		headers = append(headers, h)
		raw = raw[h.Size:]
		next = h.NextOffset()
	}
	switch n := len(headers); {
	case n == 0:
		return nil, fmt.Errorf("%w: no whole batch from offset %d on", ErrBadCopy, next)
	case n > 1 && headers[n-1].BaseOffset != headers[n-2].NextOffset():
		return headers[:n-1], nil
	}
	return headers, nil
}

// checkCopied verifies a batch of a source. Offset and leader epoch identify a batch on every
// replica, so a batch with the epoch of this log's history is the one that was here.
func checkCopied(log Log, d *Damage, src Source, entry []byte, h *record.Header, next kafka.Offset) error {
	if h.LastOffset() < next || h.LastOffset() > d.LastLost {
		return fmt.Errorf("%w: offsets [%d, %d] are not within [%d, %d]", ErrBadCopy, h.BaseOffset, h.LastOffset(), next, d.LastLost)
	}
	if err := record.Verify(entry); err != nil {
		return fmt.Errorf("%w: offset %d: %v", ErrBadCopy, h.BaseOffset, err)
	}
	if _, err := producerstate.MarkerOf(h, entry); err != nil {
		return fmt.Errorf("%w: %v", ErrBadCopy, err)
	}
	want := log.ExpectedEpoch(h.BaseOffset, h.LastOffset(), h.LeaderEpoch)
	switch {
	case want == h.LeaderEpoch || h.Magic < record.MagicV2:
		return nil
	case d.EpochOnly && (h.CRC == d.crc || h.LeaderEpoch == d.epoch):
		return nil // the history is in doubt
	case src.InSync() && d.LastLost < log.HighWatermark() && h.LeaderEpoch > want && h.LeaderEpoch <= log.EpochOf(d.LastLost+1):
		return nil // the history was read from the batches, and this one began an epoch
	}
	return fmt.Errorf("%w: offset %d has leader epoch %d, not %d", ErrBadCopy, h.BaseOffset, h.LeaderEpoch, want)
}
