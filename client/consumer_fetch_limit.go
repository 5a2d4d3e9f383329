package client

import (
	"encoding/binary"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// decodedRecordBytes is the memory of a decoded record beside its bytes.
	decodedRecordBytes = int64(unsafe.Sizeof(Record{})) + 16
	// minWireBytes is the least that a consumer with fetchMemory asks for.
	minWireBytes = 32 << 10
)

var errDecodeLimit = errors.New("the decoded records have reached their memory limit")

// decodeLimit bounds the memory of one decoded fetch response. Small or compressed records take
// many times their size on the wire, so fetch.max.bytes cannot. Batches are decoded until the limit
// is passed; the others are dropped and fetched again. The next request asks for as much as would
// have fitted, so that this is rare. With bytes 0 it does nothing.
type decodeLimit struct {
	kgo.Decompressor
	bytes      int64
	shared     bool  // the batches stay in the response, and are not copied
	used, wire int64 // the memory of the decoded batches, and their size in the response

	// batches are those of the current partition that are not yet counted.
	batches []byte
}

// The positions of fields in a record batch.
const batchLengthAt, batchMagicAt, batchAttributesAt, batchCountAt = 8, 16, 21, 57

// minBatchBytes is the size of the smallest message of any format, with its offset and length.
const minBatchBytes = 26

// batchAt describes the batch at the start of b. Its size is 0 if it is incomplete or malformed. For
// the message formats before record batches it reports one uncompressed record.
func batchAt(b []byte) (size int, records int64, compressed bool) {
	if len(b) <= batchMagicAt {
		return 0, 0, false
	}
	length := batchLengthAt + 4 + int64(binary.BigEndian.Uint32(b[batchLengthAt:]))
	switch {
	case length > int64(len(b)), length < minBatchBytes:
		return 0, 0, false
	case b[batchMagicAt] != 2 || length < batchOverhead:
		return int(length), 1, false
	}
	return int(length), int64(binary.BigEndian.Uint32(b[batchCountAt:])), b[batchAttributesAt+1]&7 != 0
}

// shuffle keeps the limit from always dropping the same partitions.
func (l *decodeLimit) shuffle(response *kmsg.FetchResponse) {
	if l.bytes > 0 {
		shuffle(response.Topics)
		for _, t := range response.Topics {
			shuffle(t.Partitions)
		}
	}
}

func shuffle[T any](s []T) { rand.Shuffle(len(s), func(i, j int) { s[i], s[j] = s[j], s[i] }) }

// cut drops the batches of a partition that cannot fit even before decompression, and returns
// the size of the largest batch. Unless shared is set it copies the others, so that the records of a
// paused partition do not keep the whole response in memory.
func (l *decodeLimit) cut(p *kmsg.FetchResponseTopicPartition) (largest int32) {
	if l.bytes == 0 {
		return 0
	}
	end := 0
	for used := l.used; used < l.bytes; {
		size, records, _ := batchAt(p.RecordBatches[end:])
		if size == 0 {
			// A response can end with the start of a batch, which shows its size.
			rest := p.RecordBatches[end:]
			if len(rest) > batchMagicAt {
				largest = max(largest, int32(binary.BigEndian.Uint32(rest[batchLengthAt:]))+batchLengthAt+4)
			}
			break
		}
		end = end + size
		used = used + int64(size) + records*decodedRecordBytes
		largest = max(largest, int32(size))
	}
	p.RecordBatches = p.RecordBatches[:end]
	if !l.shared {
		p.RecordBatches = slices.Clone(p.RecordBatches)
	}
	l.batches = p.RecordBatches
	return largest
}

func (l *decodeLimit) decompressor() kgo.Decompressor {
	if l.bytes == 0 {
		return l.Decompressor
	}
	return l
}

// Decompress refuses a batch if the compressed ones before it have used up the memory.
func (l *decodeLimit) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if l.used >= l.bytes {
		l.batches = nil
		return nil, errDecodeLimit
	}
	out, err := l.Decompressor.Decompress(src, codec)
	l.used += int64(cap(out))
	for len(l.batches) > 0 && !l.countBatch() {
	}
	return out, err
}

// countBatch counts the next batch and reports whether it is compressed.
func (l *decodeLimit) countBatch() bool {
	size, records, compressed := batchAt(l.batches)
	l.batches = l.batches[size:]
	l.used = l.used + int64(size) + records*decodedRecordBytes
	l.wire = l.wire + int64(size)
	return compressed
}

// finish ends a partition, and returns its error unless that came from the limit.
func (l *decodeLimit) finish(err error) error {
	for len(l.batches) > 0 {
		l.countBatch()
	}
	if errors.Is(err, errDecodeLimit) {
		return nil
	}
	return err
}

// nextWireBytes returns the size of a response that would fill most of the memory.
func (l *decodeLimit) nextWireBytes(last int32) int32 {
	if l.used == 0 {
		return last
	}
	return int32(min(0.9*float64(l.bytes)*float64(l.wire)/float64(l.used), math.MaxInt32))
}
