package record

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
)

// packedAs returns a batch of one record of 40 zeros, whose records section pack compresses.
func packedAs(t *testing.T, c Codec, pack func(section []byte) []byte) Batch {
	t.Helper()
	plain := batchOf(t, inCodec(None), keyed(1000, "k", string(make([]byte, 40))))
	b := Batch(slices.Concat([]byte(plain[:HeaderSize]), pack(plain.Payload())))
	binary.BigEndian.PutUint32(b[8:], uint32(len(b)-12))
	b[22] |= byte(c)
	binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

func TestValidateRefusesWhatJavaCannotDecompress(t *testing.T) {
	// The section ends with 41 zeros: the value and the header count.
	snappyBlock := func(offset byte) func([]byte) []byte {
		return func(s []byte) []byte {
			n := len(s) - 40
			return slices.Concat([]byte{byte(len(s)), byte(n-1) << 2}, s[:n], []byte{32<<2 | 2, 1, 0, 3<<2 | 1, offset})
		}
	}
	xerial := func(s []byte) []byte {
		block := snappyBlock(0)(s)
		return slices.Concat(snappyHeader[:], []byte{0, 0, 0, byte(len(block))}, block)
	}
	lz4Frame := func(literals int) func([]byte) []byte {
		return func(s []byte) []byte {
			n := len(s) - 40
			block := slices.Concat([]byte{byte(n)<<4 | 15}, s[:n], []byte{1, 0, byte(40 - literals - 19), byte(literals) << 4}, make([]byte, literals))
			return slices.Concat([]byte{0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82, byte(len(block)), 0, 0, 0}, block, make([]byte, 4))
		}
	}
	for name, c := range map[string]struct {
		codec Codec
		pack  func([]byte) []byte
		valid bool
	}{
		"snappy":                {Snappy, snappyBlock(1), true},
		"S2":                    {Snappy, snappyBlock(0), false},
		"S2 in a xerial stream": {Snappy, xerial, false},
		"LZ4":                   {LZ4, lz4Frame(5), true},
		"LZ4 with one literal":  {LZ4, lz4Frame(1), false},
		"LZ4 without literals":  {LZ4, lz4Frame(0), false},
	} {
		b := packedAs(t, c.codec, c.pack)
		for _, recompress := range []*Compression{nil, {Codec: Gzip}} {
			_, refusal := Validate(slices.Clone(b), ruled(func(o *ValidateOptions) { o.Recompress = recompress }))
			if (refusal == nil) != c.valid {
				t.Errorf("%s, recompressed to %v: refusal %v", name, recompress, refusal)
			}
		}
		var stored Iterator
		stored.Reset(b)
		if !stored.Next() {
			t.Errorf("%s cannot be read from a log that already has it: %v", name, stored.Err())
		}
		stored.Close()
	}
}

func TestRepeatOffsetsAreFoundAsByAStrictDecoder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	repeats := 0
	for range 200 {
		var data []byte
		for range random.IntN(30) {
			noise := make([]byte, 1+random.IntN(1<<random.IntN(12)))
			for i := range noise {
				noise[i] = byte(random.IntN(256))
			}
			data = append(data, bytes.Repeat(noise, 1+random.IntN(4))...)
		}
		for _, block := range [][]byte{s2.Encode(nil, data), s2.EncodeSnappy(nil, data)} { //nolint:staticcheck // only S2 makes blocks with repeat offsets
			_, err := snappy.DecodeStrict(nil, block)
			if got := hasRepeatOffset(block); got != (err != nil) {
				t.Fatalf("hasRepeatOffset is %v; a strict decoder says %v", got, err)
			} else if got {
				repeats++
			}
		}
	}
	if repeats == 0 {
		t.Error("no block had a repeat")
	}
}

func TestAnyZstdFrameMayHaveAWideWindow(t *testing.T) {
	wide := []byte{0x28, 0xb5, 0x2f, 0xfd, 0, 15 << 3, 2<<3 | 1, 0, 0, 'h', 'i'}
	w, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<16))
	if err != nil {
		t.Fatal(err)
	}
	for name, first := range map[string][]byte{
		"skippable":             {0x50, 0x2a, 0x4d, 0x18, 2, 0, 0, 0, 9, 9},
		"run-length block":      {0x28, 0xb5, 0x2f, 0xfd, 0, 0, 9<<3 | 1<<1 | 1, 0, 0, 'x'},
		"blocks and a checksum": w.EncodeAll(bytes.Repeat([]byte("abc"), 100_000), nil),
	} {
		if hasWideWindow(Zstd, slices.Concat(first, first)) {
			t.Errorf("%s: narrow frames count as wide", name)
		}
		if got, err := unpack(Zstd, slices.Concat(first, wide), MagicV2, 1<<20); err != nil || !bytes.HasSuffix(got, []byte("hi")) {
			t.Errorf("%s: %d bytes, %v", name, len(got), err)
		}
	}
}
