package bucket

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/record"
)

// The types of chunk indexes. Without encryption, only a compressed log has variable chunks.
const (
	fixedChunks    = "fixed"
	variableChunks = "variable"
)

// Limits of compressed logs.
const (
	maxChunkSize = 64 << 20
	maxChunks    = 1 << 20
)

// chunkIndex maps the positions of a log to those of its object.
//
// The index of a compressed log has the type "variable". Its transformedChunks is a zstd frame in base64 with the
// i32 count of chunks, an i32 base, an i8 width, each stored size but the last minus the base in that width, and
// the i32 last size. A single chunk has only the count and its size.
type chunkIndex struct {
	Type              string `json:"type"`
	OriginalChunkSize int64  `json:"originalChunkSize"`
	OriginalFileSize  int64  `json:"originalFileSize"`
	// A fixed index has these two.
	TransformedChunkSize      *int64 `json:"transformedChunkSize,omitempty"`
	FinalTransformedChunkSize *int64 `json:"finalTransformedChunkSize,omitempty"`
	// A variable index has the sizes of the chunks, packed, compressed and in base64.
	TransformedChunks string `json:"transformedChunks,omitempty"`

	// ends has the position in the object after each chunk. It is nil in a fixed index.
	ends []int64
}

func fixedIndex(chunkSize, fileSize int64) chunkIndex {
	final := fileSize - max(0, fileSize-1)/chunkSize*chunkSize
	return chunkIndex{
		Type: fixedChunks, OriginalChunkSize: chunkSize, OriginalFileSize: fileSize,
		TransformedChunkSize: &chunkSize, FinalTransformedChunkSize: &final,
	}
}

// load checks an index that was read from JSON, and sets ends.
func (c *chunkIndex) load() error {
	if c.OriginalChunkSize <= 0 || c.OriginalChunkSize > math.MaxInt32 || c.OriginalFileSize < 0 || c.OriginalFileSize > math.MaxInt32 {
		return fmt.Errorf("the log has %d bytes in chunks of %d", c.OriginalFileSize, c.OriginalChunkSize)
	}
	switch c.Type {
	case variableChunks:
		return c.loadVariable()
	case fixedChunks:
		plain := fixedIndex(c.OriginalChunkSize, c.OriginalFileSize)
		if c.TransformedChunkSize == nil || *c.TransformedChunkSize != *plain.TransformedChunkSize ||
			c.FinalTransformedChunkSize == nil || *c.FinalTransformedChunkSize != *plain.FinalTransformedChunkSize {
			return errors.New("the stored chunks do not have the sizes of the original ones")
		}
		return nil
	}
	return fmt.Errorf("the chunk index has the type %.20q", c.Type)
}

func (c *chunkIndex) loadVariable() error {
	count := (c.OriginalFileSize + c.OriginalChunkSize - 1) / c.OriginalChunkSize
	largest := min(c.OriginalChunkSize, c.OriginalFileSize)
	if largest > maxChunkSize || count > maxChunks {
		return fmt.Errorf("%w: it has %d compressed chunks of %d bytes, and the limits are %d and %d",
			ErrUnsupported, count, largest, maxChunks, maxChunkSize)
	}
	compressed, err := base64.StdEncoding.DecodeString(c.TransformedChunks)
	if err != nil {
		return err
	}
	packed, err := record.Unpack(record.Zstd, compressed, int(16+4*count))
	if err != nil {
		return fmt.Errorf("the sizes of the chunks: %w", err)
	}
	sizes, ok := unpackSizes(packed, count)
	if !ok {
		return fmt.Errorf("the chunk index does not have the sizes of %d chunks", count)
	}
	var end int64
	for i, size := range sizes {
		// Data that zstd cannot compress grows by less than this.
		if size == 0 || size > largest+largest/128+1024 {
			return fmt.Errorf("chunk %d has %d bytes", i, size)
		}
		end += size
		sizes[i] = end
	}
	c.ends = sizes
	return nil
}

// unpackSizes reads a count, then for more than one size a base, a width, and all sizes but the last as
// differences from the base, and then the last size.
func unpackSizes(b []byte, count int64) ([]int64, bool) {
	if len(b) < 8 || count == 0 || int64(binary.BigEndian.Uint32(b)) != count {
		return nil, false
	}
	last := int64(binary.BigEndian.Uint32(b[len(b)-4:]))
	b = b[4 : len(b)-4]
	if count == 1 {
		return []int64{last}, len(b) == 0
	}
	if len(b) < 5 || b[4] < 1 || b[4] > 4 || int64(len(b)-5) != (count-1)*int64(b[4]) {
		return nil, false
	}
	base := int64(binary.BigEndian.Uint32(b))
	sizes := make([]int64, 0, count)
	for digits := range slices.Chunk(b[5:], int(b[4])) {
		var difference int64
		for _, digit := range digits {
			difference = difference<<8 | int64(digit)
		}
		sizes = append(sizes, base+difference)
	}
	return append(sizes, last), true
}

func (c *chunkIndex) storedSize() int64 {
	if c.ends == nil {
		return c.OriginalFileSize
	}
	return c.ends[len(c.ends)-1]
}

// stored returns the part of the object that has the compressed chunks from first to last.
func (c *chunkIndex) stored(first, last int64) objectstore.Range {
	var offset int64
	if first > 0 {
		offset = c.ends[first-1]
	}
	return objectstore.Range{Offset: offset, Length: c.ends[last] - offset, ObjectSize: c.storedSize()}
}

// chunkReader decompresses a range of the log. It holds one chunk at a time, in both forms.
type chunkReader struct {
	// The body begins with the chunk that holds the first byte of rest.
	io.ReadCloser
	key   string
	index *chunkIndex
	// rest is what has not been decompressed yet, and ready what has not been read yet.
	rest       objectstore.Range
	ready      []byte
	compressed []byte
	err        error
}

func (r *chunkReader) Read(p []byte) (int, error) {
	if len(r.ready) == 0 && r.err == nil {
		r.err = r.decompressNext()
	}
	if r.err != nil {
		return 0, r.err
	}
	n := copy(p, r.ready)
	r.ready = r.ready[n:]
	return n, nil
}

func (r *chunkReader) decompressNext() error {
	if r.rest.Length == 0 {
		return io.EOF
	}
	number := r.rest.Offset / r.index.OriginalChunkSize
	start := number * r.index.OriginalChunkSize
	size := min(r.index.OriginalChunkSize, r.index.OriginalFileSize-start)
	stored := int(r.index.stored(number, number).Length)
	r.compressed = slices.Grow(r.compressed[:0], stored)[:stored]
	if _, err := io.ReadFull(r.ReadCloser, r.compressed); err != nil {
		return objectError(r.key, err)
	}
	chunk, err := record.Unpack(record.Zstd, r.compressed, int(size))
	if err != nil {
		return fmt.Errorf("%q: %w: chunk %d: %s", r.key, ErrDamaged, number, err.Error())
	}
	if int64(len(chunk)) != size {
		return fmt.Errorf("%q: %w: chunk %d has %d bytes instead of %d", r.key, ErrDamaged, number, len(chunk), size)
	}
	r.ready = chunk[r.rest.Offset-start : min(size, r.rest.End()-start)]
	r.rest.Offset += int64(len(r.ready))
	r.rest.Length -= int64(len(r.ready))
	return nil
}
