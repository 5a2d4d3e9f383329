package produce

import (
	"bytes"
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/protocol/record"
)

// oversizeCompressor compresses only a batch that the topic would otherwise refuse. The topic's limit applies
// after compression, so a record that was read from one topic may fit an equal one only in this way. The
// producer sends such a record in a batch of its own. It is safe for concurrent use.
type oversizeCompressor struct {
	limit atomic.Int64 // max.message.bytes, or 0 while no record has been large enough to ask for it
}

// Compress implements kgo.Compressor. It tries gzip, which every consumer reads, before zstd, which also finds
// repetitions that are far apart.
func (o *oversizeCompressor) Compress(dst *bytes.Buffer, records []byte, flags ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
	limit := o.limit.Load()
	fits := func(data []byte) bool { return int64(record.HeaderSize+len(data)) <= limit }
	if limit == 0 || fits(records) {
		return records, kgo.CodecNone
	}
	codecs := []kgo.CompressionCodec{kgo.GzipCompression()}
	if !slices.Contains(flags, kgo.CompressDisableZstd) {
		codecs = append(codecs, kgo.ZstdCompression())
	}
	for _, codec := range codecs {
		compressor, err := kgo.DefaultCompressor(codec)
		if err != nil {
			panic("BUG: franz-go lacks one of its codecs: " + err.Error())
		}
		dst.Reset()
		if compressed, used := compressor.Compress(dst, records, flags...); used != kgo.CodecError && fits(compressed) {
			return compressed, used
		}
	}
	return records, kgo.CodecNone // the broker decides, since the limit may be a guess
}
