package source

import (
	"errors"
	"fmt"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

var errDamaged = errors.New("the leader has sent a damaged batch")

// Piece is what a log has from the offset From to To: whole batches, of which the first may begin below From.
type Piece struct {
	From, To kafka.Offset
	Batches  []byte
	// Last is the header of the last batch, and Newest the largest timestamp of a record.
	Last   record.Header
	Newest kafka.TimestampMs
	// Sparse is set if an offset has no record, and Transactional if a batch is of a transaction.
	Sparse, Transactional bool
}

// Scan returns the batches of a Fetch response that begin below the offset until. It does not copy them.
func Scan(data []byte, from, until kafka.Offset) (Piece, error) {
	piece := Piece{From: from, To: from}
	size := 0
	for piece.To < until {
		h, err := record.ParseHeader(data[size:])
		if errors.Is(err, record.ErrShort) || (err == nil && h.Size > len(data)-size) {
			break
		}
		if err == nil {
			err = record.Verify(data[size : size+h.Size])
		}
		// Only the first batch may begin below the offset that the piece has reached.
		overlapsPrevious := size > 0 && h.BaseOffset < piece.To
		if err == nil && (h.NextOffset() <= piece.To || overlapsPrevious) {
			err = fmt.Errorf("it has the offsets %d to %d", h.BaseOffset, h.LastOffset())
		}
		if err != nil {
			return Piece{}, fmt.Errorf("%w at offset %d: %w", errDamaged, piece.To, err)
		}
		if h.BaseOffset >= until {
			piece.To = until
			piece.Sparse = true
			break
		}
		piece.add(h)
		size += h.Size
	}
	piece.Batches = data[:size:size]
	return piece, nil
}

func (p *Piece) add(h record.Header) {
	lacksRecords := h.Magic == record.MagicV2 && h.Count <= h.LastOffsetDelta
	p.Sparse = p.Sparse || lacksRecords || h.BaseOffset > p.To
	p.Transactional = p.Transactional || h.Attributes.IsTransactional()
	if !h.Attributes.IsControl() && h.Count != 0 {
		p.Newest = max(p.Newest, h.MaxTimestamp)
	}
	p.Last = h
	p.To = h.NextOffset()
}
