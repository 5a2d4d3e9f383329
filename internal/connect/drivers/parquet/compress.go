package parquet

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/format"
	"github.com/pierrec/lz4/v4"
)

// Compressor holds a codec and the buffers that the Writers of one goroutine share.
type Compressor struct {
	codec     format.CompressionCodec
	zstd      *zstd.Encoder
	gzip      *gzip.Writer
	lz4       *lz4.Compressor
	page, out []byte
}

// NewCompressor returns the codec "uncompressed" (or "none"), "snappy", "gzip", "zstd" or "lz4" (or
// "lz4_raw", which is what both write). The level applies to gzip and zstd; zero is the default.
func NewCompressor(name string, level int) (c *Compressor, err error) {
	c = &Compressor{}
	switch strings.ToLower(name) {
	case "uncompressed", "none":
	case "snappy":
		c.codec = format.Snappy
	case "gzip":
		c.codec = format.Gzip
		c.gzip, err = gzip.NewWriterLevel(nil, cmp.Or(level, gzip.DefaultCompression))
	case "zstd":
		c.codec = format.Zstd
		// The library's level above SpeedBestCompression is 5 to 40 times slower.
		speed := min(zstd.EncoderLevelFromZstd(level), zstd.SpeedBestCompression)
		c.zstd, err = zstd.NewWriter(nil, zstd.WithEncoderLevel(speed), zstd.WithEncoderConcurrency(1),
			zstd.WithWindowSize(2*pageSize), zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(false), zstd.WithZeroFrames(true),
			// At the fastest level, pages without repeats, such as ids in hexadecimal, would otherwise be stored as they are.
			zstd.WithAllLitEntropyCompression(true))
	case "lz4", "lz4_raw":
		c.codec = format.Lz4Raw
		c.lz4 = &lz4.Compressor{}
	default:
		err = fmt.Errorf("the Parquet codec %q is not supported; use zstd, snappy, gzip, lz4 or uncompressed", name)
	}
	return c, err
}

// compress returns a result that is valid until the next call.
func (c *Compressor) compress(page []byte) (_ []byte, err error) {
	switch c.codec {
	case format.Snappy:
		c.out = s2.EncodeSnappy(c.out[:cap(c.out)], page)
	case format.Zstd:
		c.out = c.zstd.EncodeAll(page, c.out[:0])
	case format.Gzip:
		out := bytes.NewBuffer(c.out[:0])
		c.gzip.Reset(out)
		_, err = c.gzip.Write(page)
		err = errors.Join(err, c.gzip.Close())
		c.out = out.Bytes()
	case format.Lz4Raw:
		n := lz4.CompressBlockBound(len(page))
		c.out = slices.Grow(c.out[:0], n)[:n]
		n, err = c.lz4.CompressBlock(page, c.out)
		c.out = c.out[:n]
	default:
		return page, nil
	}
	return c.out, err
}
