package client

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// decodePartition is kgo.ProcessFetchPartition, except that it stops at the first malformed
// record. Without an error, franz-go drops a record that repeats an offset and all records of a batch
// that declares none, and returns a record whose offset is beyond its batch.
//
// It returns the records before the fault, and a next offset from which a fetch meets the fault
// again. The fault is the partition's error only if that offset is not past options.Offset.
func decodePartition(options kgo.ProcessFetchPartitionOpts, p *kmsg.FetchResponseTopicPartition, decompressor kgo.Decompressor, onBatch func(kgo.FetchBatchMetrics)) (kgo.FetchPartition, int64) {
	checker := &batchChecker{decompressor: decompressor, position: options.Offset, batches: p.RecordBatches}
	decoded, next := kgo.ProcessFetchPartition(options, p, checker, func(m kgo.FetchBatchMetrics) {
		checker.endBatch()
		onBatch(m)
	})
	if checker.fault == nil || checker.faultOffset > next {
		return decoded, next
	}
	decoded.Records = slices.DeleteFunc(decoded.Records, func(r *Record) bool { return r.Offset >= checker.faultOffset })
	decoded.Err = nil
	if checker.faultOffset <= options.Offset {
		decoded.Err = checker.fault
	}
	return decoded, max(checker.faultOffset, options.Offset)
}

// checkFirstLength returns an error if the first batch declares an impossible length, which no
// checksum covers. Decoding would take that batch for incomplete, and fetch it again forever.
func checkFirstLength(batches []byte) error {
	if len(batches) < batchLengthAt+4 {
		return nil
	}
	length := int64(int32(binary.BigEndian.Uint32(batches[batchLengthAt:])))
	if size := batchLengthAt + 4 + length; size < minBatchBytes || size > math.MaxInt32 {
		return fmt.Errorf("a batch declares a length of %d bytes", length)
	}
	return nil
}

const lastOffsetDeltaAt = 23

// lacksOffsets reports whether the batches leave out an offset from a position on. Transaction markers and
// aborted records have batches, so only compaction does that.
func lacksOffsets(batches []byte, position int64) bool {
	for len(batches) >= batchOverhead {
		first := int64(binary.BigEndian.Uint64(batches))
		offsets := int64(binary.BigEndian.Uint32(batches[lastOffsetDeltaAt:])) + 1
		if batches[batchMagicAt] != 2 || first > position || offsets != int64(binary.BigEndian.Uint32(batches[batchCountAt:])) {
			return true
		}
		position = first + offsets
		size := batchLengthAt + 4 + int64(binary.BigEndian.Uint32(batches[batchLengthAt:]))
		batches = batches[min(size, int64(len(batches))):]
	}
	return false
}

// batchChecker follows franz-go through the batches of a partition, and compares the records
// of each with its header. It is the decompressor, so that no batch is decompressed twice.
type batchChecker struct {
	decompressor kgo.Decompressor
	position     int64
	batches      []byte // starts with the batch that is being decoded, whose checksum is verified

	fault       error // the first one
	faultOffset int64 // the records below it are intact
}

var errMalformedMessageSet = errors.New("a compressed message set is empty or ends within a message")

func (c *batchChecker) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	out, err := c.decompressor.Decompress(src, codec)
	switch {
	case err != nil:
		return nil, err
	case c.batches[batchMagicAt] == 2:
		c.checkBatch(out)
	case !isWholeMessageSet(out):
		return nil, errMalformedMessageSet
	}
	return out, nil
}

// endBatch checks the current batch unless Decompress has, and moves to the next.
func (c *batchChecker) endBatch() {
	size, count, compressed := batchAt(c.batches)
	switch {
	case c.batches[batchMagicAt] != 2 || size < batchOverhead:
	case !compressed:
		c.checkBatch(c.batches[batchOverhead:size])
	case count == 0 && size > batchOverhead:
		// franz-go does not decompress such a batch. If that is impossible, nothing contradicts its header.
		_, _ = c.Decompress(c.batches[batchOverhead:size], kgo.CompressionCodecType(c.batches[batchAttributesAt+1]&7))
	}
	c.batches = c.batches[size:]
}

// checkBatch checks the uncompressed records of the current batch.
func (c *batchChecker) checkBatch(records []byte) {
	first := int64(binary.BigEndian.Uint64(c.batches))
	lastDelta := int64(int32(binary.BigEndian.Uint32(c.batches[lastOffsetDeltaAt:])))
	count := int32(binary.BigEndian.Uint32(c.batches[batchCountAt:]))
	if c.fault != nil || (lastDelta >= 0 && first+lastDelta < c.position) {
		return
	}
	intact, nextDelta, rest := scanRecords(records, count, lastDelta)
	if intact == count && rest == 0 && lastDelta >= 0 {
		return
	}
	c.fault = fmt.Errorf("the batch of offsets %d to %d declares %d records, but has %d valid records and %d more bytes", first, first+lastDelta, count, intact, rest)
	// A position after the batch would hide a fault that follows its last record.
	c.faultOffset = first + max(min(nextDelta, lastDelta), 0)
}

// scanRecords reads up to count records, while their fields fill their length exactly and their
// offset deltas ascend up to lastDelta. It returns how many did, the offset delta after the last
// of them, and the number of bytes that remain.
func scanRecords(b []byte, count int32, lastDelta int64) (intact int32, nextDelta int64, rest int) {
	for intact < count {
		length, start := varintAt(b, 0)
		if length <= 0 || length > len(b)-start {
			break
		}
		delta := offsetDeltaOf(b[start : start+length])
		if delta < nextDelta || delta > lastDelta {
			break
		}
		intact++
		nextDelta = delta + 1
		b = b[start+length:]
	}
	return intact, nextDelta, len(b)
}

// offsetDeltaOf returns the offset delta of a record, or -1 if the record is malformed.
func offsetDeltaOf(record []byte) int64 {
	_, timestampBytes := binary.Uvarint(record[1:]) // after the attributes
	if timestampBytes <= 0 {
		return -1
	}
	delta, at := varintAt(record, 1+timestampBytes)
	keyBytes, at := varintAt(record, at)
	valueBytes, at := varintAt(record, at+max(keyBytes, 0))
	headers, at := varintAt(record, at+max(valueBytes, 0))
	for ; headers > 0 && at < len(record); headers-- {
		keyBytes, at = varintAt(record, at)
		valueBytes, at = varintAt(record, at+max(keyBytes, 0))
		at = at + max(valueBytes, 0)
	}
	if headers != 0 || at != len(record) {
		return -1
	}
	return int64(delta)
}

// varintAt returns the 32-bit varint at an index and the index after it, or len(b)+1 if there is
// none. Unlike kbin.Varint it is small enough to be inlined, which matters for every record.
func varintAt(b []byte, at int) (value, next int) {
	var bits uint64
	for shift := uint(0); shift < 35 && uint(at) < uint(len(b)); shift += 7 {
		c := b[at]
		at++
		bits |= uint64(c&0x7f) << shift
		if c < 0x80 && bits <= math.MaxUint32 {
			return int(bits>>1) ^ -int(bits&1), at
		}
	}
	return 0, len(b) + 1
}

// isWholeMessageSet reports whether b consists of complete messages of the formats before record batches.
func isWholeMessageSet(b []byte) bool {
	for {
		size, _, _ := batchAt(b)
		if size <= batchMagicAt+1 || size == len(b) {
			return size > batchMagicAt+1
		}
		b = b[size:]
	}
}
