package importer

import (
	"fmt"
	"math"
	"slices"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

const (
	// fillerOffsets is the most that one empty batch covers. A client's count of them fits into 32 bits.
	fillerOffsets = math.MaxInt32
	// maxGap limits the unused offsets in a row, because each filler of full size takes a segment. It is
	// a year of a million records a second.
	maxGap = 1 << 45
	// maxCovered is the largest gap that the batch before it covers, as after compaction. Every broker can
	// serve that shape. But sarama and KafkaJS take a fetch for each such offset while no record follows in
	// the response, and a share consumer acknowledges each.
	maxCovered = 10_000
	// maxCoveredAtEnd replaces maxCovered at the end of a log. It leaves no empty batch for the last
	// markers, and costs those clients only a moment.
	maxCoveredAtEnd = 100
)

// sequence is the end of the batches of a partition so far. Its last batch and the gap after that stay pending until
// the whole gap is known. So a gap gets as few fillers as can span it, and a segment never has two of them between
// records, which kafka-go cannot parse.
type sequence struct {
	// emitted is the end of the batches that are not pending, and next the end of all offsets.
	emitted, next kafka.Offset
	// timestamp is the timestamp for fillers. They need one, because a broker rolls and expires segments by the
	// timestamps of their batches. It is the largest timestamp of the batch before, so that a search by time finds
	// that batch first, and never a filler.
	timestamp kafka.TimestampMs
	// last is the batch that begins at emitted, or nil.
	last record.Batch
}

// sequenceAt returns a sequence that continues a log at its end.
func sequenceAt(end kafka.Offset) sequence {
	return sequence{emitted: end, next: end, timestamp: kafka.NoTimestamp}
}

// emit appends all that is pending to out. The last batch covers a gap of up to mostCovered offsets, and any other
// gap gets fillers.
func (s *sequence) emit(out []byte, mostCovered kafka.Offset) []byte {
	lastCoversGap := s.last != nil && s.next-s.last.NextOffset() <= mostCovered
	offsetDeltaFits := s.next-s.emitted <= math.MaxInt32
	if lastCoversGap && offsetDeltaFits {
		return s.emitLast(out, s.next)
	}
	if s.last != nil {
		out = s.emitLast(out, s.last.NextOffset())
	}
	for s.emitted < s.next {
		end := min(s.next, s.emitted+fillerOffsets)
		out = record.AppendEmpty(out, s.emitted, end-1, s.timestamp)
		s.emitted = end
	}
	return out
}

// emitLast appends the last batch, which then covers the offsets below end.
func (s *sequence) emitLast(out []byte, end kafka.Offset) []byte {
	out = append(out, s.last...)
	batch := record.Batch(out[len(out)-len(s.last):])
	batch.ClearProducer()
	if batch.NextOffset() < end {
		batch.SetLastOffset(end - 1)
	}
	s.last = nil
	s.emitted = end
	return out
}

// take continues the sequence with about requestBytes of the entries, which are batches or messages of an older
// format. It returns the batches that are ready to be queued, and the entries that it has not taken.
func (s *sequence) take(entries []byte) (out, rest []byte, err error) {
	size := min(len(s.last)+len(entries), requestBytes)
	out = make([]byte, 0, size+size/16+record.HeaderSize)
	for len(entries) > 0 {
		h, err := record.ParseHeader(entries)
		if err == nil && h.Size > len(entries) {
			err = record.ErrShort
		}
		if err != nil {
			return nil, nil, fmt.Errorf("batch from offset %d on: %w", s.next, err)
		}
		if len(out) > 0 && len(out)+len(s.last) > requestBytes {
			break
		}
		out, err = s.add(out, &h, entries[:h.Size])
		if err != nil {
			return nil, nil, fmt.Errorf("batch at offset %d: %w", h.BaseOffset, err)
		}
		entries = entries[h.Size:]
	}
	s.last = slices.Clone(s.last)
	return out, entries, nil
}

// add appends what the sequence lacks of one entry.
func (s *sequence) add(out []byte, h *record.Header, entry []byte) ([]byte, error) {
	if h.NextOffset() <= s.next {
		return out, nil
	}
	// The batch may get a new checksum, which must not cover up damage.
	if err := record.Verify(entry); err != nil {
		return nil, err
	}
	if h.Count == 0 || h.Attributes.IsControl() {
		return out, s.skipTo(h.NextOffset())
	}
	batch := record.Batch(entry)
	if h.Magic < record.MagicV2 || h.BaseOffset < s.next {
		var err error
		batch, err = rebuild(h, entry, s.next)
		if err != nil {
			return nil, err
		}
		if batch == nil {
			return out, s.skipTo(h.NextOffset())
		}
	}
	if s.emitted == 0 && s.last == nil {
		// A filler at the start of the log has no batch before it, but its timestamp gives the first segment its age.
		// It gets one just below that of the first batch, so that the segment's largest timestamp is that of a
		// record.
		s.timestamp = max(batch.MaxTimestamp()-1, kafka.NoTimestamp)
	}
	if err := s.skipTo(batch.BaseOffset()); err != nil {
		return nil, err
	}
	out = s.emit(out, maxCovered)
	s.last = batch
	s.next = batch.NextOffset()
	s.timestamp = max(batch.MaxTimestamp(), kafka.NoTimestamp)
	return out, nil
}

// skipTo leaves the offsets below end unused.
func (s *sequence) skipTo(end kafka.Offset) error {
	if end > s.next && end-s.next > maxGap {
		return fmt.Errorf("the offsets from %d to %d are unused, and an import can skip at most %d in a row", s.next, end, int64(maxGap))
	}
	s.next = max(s.next, end)
	return nil
}

// rebuild returns a batch of the current format with the records of an entry from an offset on, or nil
// if there are none.
func rebuild(h *record.Header, entry []byte, from kafka.Offset) (record.Batch, error) {
	var it record.Iterator
	defer it.Close()
	var builder *record.Builder
	for it.Reset(entry); it.Next(); {
		r := it.Record()
		if r.Offset < from {
			continue
		}
		if builder == nil {
			builder = record.NewBuilder(record.BatchOptions{
				BaseOffset:    r.Offset,
				LastOffset:    h.LastOffset(),
				Compression:   record.Compression{Codec: h.Attributes.Codec()},
				TimestampType: h.Attributes.TimestampType(),
				AppendTime:    h.MaxTimestamp,
			})
		}
		builder.AppendAt(*r)
	}
	if it.Err() != nil || builder == nil {
		return nil, it.Err()
	}
	return builder.Build()
}
