package client

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// decodePartition is kgo.ProcessFetchPartition, except that it stops at the first malformed
// record. franz-go drops such a record and the rest of its batch, and goes on with the next
// batch without an error.
//
// It returns the records before the fault, and a next offset from which a fetch meets the fault
// again. The fault is the partition's error only if that offset is not past options.Offset.
func decodePartition(options kgo.ProcessFetchPartitionOpts, p *kmsg.FetchResponseTopicPartition, decompressor kgo.Decompressor, onBatch func(kgo.FetchBatchMetrics)) (kgo.FetchPartition, int64) {
	checker := &batchChecker{decompressor: decompressor, position: options.Offset, batches: p.RecordBatches}
	decoded, next := kgo.ProcessFetchPartition(options, p, checker, func(m kgo.FetchBatchMetrics) {
		checker.endBatch()
		onBatch(m)
	})
	if checker.fault == nil {
		return decoded, next
	}
	decoded.Records = slices.DeleteFunc(decoded.Records, func(r *Record) bool { return r.Offset >= checker.faultOffset })
	decoded.Err = nil
	if checker.faultOffset <= options.Offset {
		decoded.Err = checker.fault
	}
	return decoded, max(checker.faultOffset, options.Offset)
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
	size, _, compressed := batchAt(c.batches)
	if c.batches[batchMagicAt] == 2 && !compressed {
		c.checkBatch(c.batches[batchOverhead:size])
	}
	c.batches = c.batches[size:]
}

// checkBatch checks the uncompressed records of the current batch.
func (c *batchChecker) checkBatch(records []byte) {
	const lastOffsetDeltaAt = 23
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
	at = skipBytes(record, at) // key
	at = skipBytes(record, at) // value
	headers, at := varintAt(record, at)
	for ; headers > 0 && at < len(record); headers-- {
		at = skipBytes(record, skipBytes(record, at))
	}
	if headers != 0 || at != len(record) {
		return -1
	}
	return int64(delta)
}

// varintAt returns the varint at an index and the index after it, which exceeds len(b) if there is none.
func varintAt(b []byte, at int) (value, next int) {
	if at >= len(b) {
		return 0, len(b) + 1
	}
	if first := int(b[at]); first < 0x80 {
		return (first >> 1) ^ -(first & 1), at + 1
	}
	long, size := kbin.Varint(b[at:])
	if size <= 0 {
		return 0, len(b) + 1
	}
	return int(long), at + size
}

// skipBytes returns the index after a field with a varint length, which exceeds len(b) if the field is incomplete.
func skipBytes(b []byte, at int) int {
	length, at := varintAt(b, at)
	return at + min(max(length, 0), len(b))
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
