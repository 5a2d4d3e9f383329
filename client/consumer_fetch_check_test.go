package client

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The size of a record of encodeRecords with the value "value", and the positions of its fields.
const testRecordBytes, testDeltaAt, testValueLengthAt = 12, 3, 5

func encodeRecords(value string, headers []kmsg.Header, deltas ...int32) (b []byte) {
	for _, delta := range deltas {
		record := kmsg.Record{OffsetDelta: delta, Value: []byte(value), Headers: headers}
		record.Length = int32(len(record.AppendTo(nil)) - 1)
		b = record.AppendTo(b)
	}
	return b
}

// encodeBatch returns a batch with a valid checksum. The codec is none or snappy.
func encodeBatch(first int64, count, lastDelta int32, codec kgo.CompressionCodecType, records []byte) []byte {
	if codec == kgo.CodecSnappy {
		records = s2.EncodeSnappy(nil, records)
	}
	batch := kmsg.RecordBatch{FirstOffset: first, Length: int32(batchOverhead - 12 + len(records)), Magic: 2,
		Attributes: int16(codec), LastOffsetDelta: lastDelta, ProducerID: -1, NumRecords: count, Records: records}
	b := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(b[batchMagicAt+1:], crc32.Checksum(b[batchAttributesAt:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

// fetchAll decodes fetches of a log from a position, until its end or an error.
func fetchAll(t *testing.T, position int64, log ...[]byte) (offsets []int64, err error) {
	c := &Consumer{}
	c.fetching.decompressor = kgo.DefaultDecompressor()
	for {
		var batches []byte
		for i, batch := range log {
			if i == len(log)-1 || int64(binary.BigEndian.Uint64(log[i+1])) > position {
				batches = append(batches, batch...)
			}
		}
		response := &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Topic: "a", Partitions: []kmsg.FetchResponseTopicPartition{{RecordBatches: batches}}}}}
		result := c.decodeFetch(kgo.BrokerMetadata{}, response, map[TopicPartition]partitionRequest{{Topic: "a"}: {position: position}}, &decodeLimit{})[0]
		if result.err != nil || result.next == position {
			return offsets, result.err
		}
		if result.next < position {
			t.Fatalf("the position moves back from %d to %d", position, result.next)
		}
		for _, record := range result.records {
			offsets = append(offsets, record.Offset)
		}
		position = result.next
	}
}

func TestAMalformedBatchGivesItsIntactRecordsAndThenCorruptMessage(t *testing.T) {
	five := encodeRecords("value", nil, 0, 1, 2, 3, 4)
	third := func(at int, value byte) []byte {
		b := slices.Clone(five)
		b[2*testRecordBytes+at] = value
		return b
	}
	for name, c := range map[string]struct {
		count   int32
		records []byte
		intact  int
	}{
		"value too long":   {count: 5, records: third(testValueLengthAt, 100), intact: 2},
		"value too short":  {count: 5, records: slices.Concat(five[:2*testRecordBytes], []byte{22, 0, 0, 4, 1, 2, 'v', 0, 0, 0, 0, 0}, five[3*testRecordBytes:]), intact: 2},
		"record too long":  {count: 5, records: third(0, 46), intact: 2},
		"record too short": {count: 5, records: third(0, 10), intact: 2},
		"negative length":  {count: 5, records: third(0, 1), intact: 2},
		"missing header":   {count: 5, records: third(testRecordBytes-1, 2), intact: 2},
		"varint overflow":  {count: 5, records: slices.Concat(five[:2*testRecordBytes], []byte{20, 0, 0, 4, 0xff, 0xff, 0xff, 0xff, 0x1f, 1, 0}, five[3*testRecordBytes:]), intact: 2},
		"repeated offset":  {count: 5, records: third(testDeltaAt, 2), intact: 2},
		"offset too large": {count: 5, records: third(testDeltaAt, 16), intact: 2},
		"count too small":  {count: 3, records: five, intact: 3},
		"count of zero":    {count: 0, records: five, intact: 0},
		"negative count":   {count: -1, records: five, intact: 0},
		"count too large":  {count: 6, records: five, intact: 4},
		"trailing bytes":   {count: 5, records: append(slices.Clone(five), 0), intact: 4},
	} {
		for _, codec := range []kgo.CompressionCodecType{kgo.CodecNone, kgo.CodecSnappy} {
			t.Run(fmt.Sprint(name, "/", codec), func(t *testing.T) {
				log := [][]byte{encodeBatch(0, 5, 4, codec, five), encodeBatch(5, c.count, 4, codec, c.records), encodeBatch(10, 5, 4, codec, five)}
				offsets, err := fetchAll(t, 0, log...)
				if want := []int64{0, 1, 2, 3, 4, 5, 6, 7, 8}[:5+c.intact]; !slices.Equal(offsets, want) || !errors.Is(err, kerr.CorruptMessage) {
					t.Errorf("got %v and %v, want %v and CORRUPT_MESSAGE", offsets, err, want)
				}
				if offsets, err := fetchAll(t, 10, log...); len(offsets) != 5 || err != nil {
					t.Errorf("after the batch: got %v and %v", offsets, err)
				}
			})
		}
	}
}

// No checksum covers the length of a batch.
func TestABatchWithAnImpossibleLengthIsCorrupt(t *testing.T) {
	c := &Consumer{}
	c.fetching.decompressor = kgo.DefaultDecompressor()
	for _, memory := range []int64{0, 1 << 20} {
		for _, length := range []int32{-100, -13, -12, -1, 0, 4, 5, 13} {
			for _, before := range [][]byte{nil, encodeBatch(0, 1, 0, kgo.CodecNone, encodeRecords("value", nil, 0))} {
				batch := encodeBatch(1, 1, 0, kgo.CodecNone, encodeRecords("value", nil, 0))
				binary.BigEndian.PutUint32(batch[batchLengthAt:], uint32(length))
				partitions := []kmsg.FetchResponseTopicPartition{{RecordBatches: slices.Concat(before, batch)}}
				response := &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Topic: "a", Partitions: partitions}}}
				r := c.decodeFetch(kgo.BrokerMetadata{}, response, map[TopicPartition]partitionRequest{{Topic: "a"}: {}}, &decodeLimit{bytes: memory})[0]
				if (before == nil && !errors.Is(r.err, kerr.CorruptMessage)) || (before != nil && (r.err != nil || r.next != 1)) {
					t.Errorf("memory %d, length %d, after %d bytes: next offset %d, %v", memory, length, len(before), r.next, r.err)
				}
			}
		}
	}
}

func TestCompactedAndEmptyBatchesAreNotMalformed(t *testing.T) {
	records := encodeRecords(string(make([]byte, 300)), []kmsg.Header{{Key: "null"}, {Key: "k", Value: []byte("v")}}, 1, 200)
	offsets, err := fetchAll(t, 0, encodeBatch(0, 2, 299, kgo.CodecNone, records), encodeBatch(300, 0, 99, kgo.CodecNone, nil), encodeBatch(400, 2, 200, kgo.CodecSnappy, records))
	if !slices.Equal(offsets, []int64{1, 200, 401, 600}) || err != nil {
		t.Errorf("got %v and %v", offsets, err)
	}
}

func TestATruncatedCompressedMessageSetIsCorrupt(t *testing.T) {
	message := func(offset int64, codec kgo.CompressionCodecType, value []byte) []byte {
		b := (&kmsg.MessageV1{Offset: offset, Magic: 1, Attributes: int8(codec), Value: value}).AppendTo(nil)
		binary.BigEndian.PutUint32(b[batchLengthAt:], uint32(len(b)-12))
		binary.BigEndian.PutUint32(b[12:], crc32.ChecksumIEEE(b[batchMagicAt:]))
		return b
	}
	inner := slices.Concat(message(0, kgo.CodecNone, []byte("a")), message(1, kgo.CodecNone, []byte("b")))
	if offsets, err := fetchAll(t, 0, message(1, kgo.CodecSnappy, s2.EncodeSnappy(nil, inner))); len(offsets) != 2 || err != nil {
		t.Errorf("whole: got %v and %v", offsets, err)
	}
	if offsets, err := fetchAll(t, 0, message(1, kgo.CodecSnappy, s2.EncodeSnappy(nil, inner[:len(inner)-1]))); len(offsets) != 0 || !errors.Is(err, kerr.CorruptMessage) {
		t.Errorf("truncated: got %v and %v", offsets, err)
	}
}

// A consumer gets past a batch only with as many records as the batch declares and holds.
func FuzzFetchedBatch(f *testing.F) {
	f.Add(encodeRecords("value", nil, 0, 1, 2), int32(3), uint8(2), false)
	f.Add(encodeRecords("value", nil, 0, 1, 2), int32(2), uint8(2), true)
	f.Add(encodeRecords("", []kmsg.Header{{Key: "k"}}, 0, 70), int32(2), uint8(90), true)
	f.Fuzz(func(t *testing.T, records []byte, count int32, lastDelta uint8, compressed bool) {
		codec := kgo.CodecNone
		if compressed {
			codec = kgo.CodecSnappy
		}
		offsets, err := fetchAll(t, 0, encodeBatch(0, count, int32(lastDelta), codec, records), encodeBatch(256, 1, 0, codec, encodeRecords("", nil, 0)))
		if err != nil {
			if !errors.Is(err, kerr.CorruptMessage) || slices.Contains(offsets, 256) {
				t.Fatalf("got %v and %v", offsets, err)
			}
			return
		}
		held := 0
		for ; len(records) > 0; held++ {
			length, size := binary.Varint(records)
			records = records[size+int(length):]
		}
		if held != int(count) || len(offsets) != held+1 || offsets[held] != 256 {
			t.Fatalf("got %v from a batch that declares %d records and holds %d", offsets, count, held)
		}
	})
}

func BenchmarkDecodePartition(b *testing.B) {
	deltas := make([]int32, 1000)
	for i := range deltas {
		deltas[i] = int32(i)
	}
	p := &kmsg.FetchResponseTopicPartition{RecordBatches: encodeBatch(0, 1000, 999, kgo.CodecNone, encodeRecords(string(make([]byte, 100)), nil, deltas...))}
	b.Run("unchecked", func(b *testing.B) {
		for b.Loop() {
			kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, p, nil, nil)
		}
	})
	b.Run("checked", func(b *testing.B) {
		for b.Loop() {
			decodePartition(kgo.ProcessFetchPartitionOpts{}, p, nil, func(kgo.FetchBatchMetrics) {})
		}
	})
}

// franz-go skips a damaged batch if the offsets of later ones show that it lies before the position.
func TestADamagedBatchBeforeThePositionCostsNoRecord(t *testing.T) {
	five := encodeRecords("value", nil, 0, 1, 2, 3, 4)
	c := &Consumer{}
	c.fetching.decompressor = kgo.DefaultDecompressor()
	for _, codec := range []kgo.CompressionCodecType{kgo.CodecNone, kgo.CodecSnappy} {
		wrongChecksum := encodeBatch(0, 5, 4, codec, five)
		wrongChecksum[batchMagicAt+1]++
		short := encodeBatch(0, 5, 4, codec, five)[:batchOverhead-1]
		binary.BigEndian.PutUint32(short[batchLengthAt:], uint32(len(short)-batchLengthAt-4))
		for name, damaged := range map[string][]byte{
			"checksum":     wrongChecksum,
			"length":       short,
			"first offset": encodeBatch(1000, 3, 2, codec, encodeRecords("value", nil, 0, 1, 2)),
		} {
			batches := slices.Concat(damaged, encodeBatch(5, 5, 4, codec, five), encodeBatch(10, 5, 4, codec, five))
			partitions := []kmsg.FetchResponseTopicPartition{{RecordBatches: batches}}
			response := &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Topic: "a", Partitions: partitions}}}
			r := c.decodeFetch(kgo.BrokerMetadata{}, response, map[TopicPartition]partitionRequest{{Topic: "a"}: {position: 5}}, &decodeLimit{})[0]
			if len(r.records) != 10 || r.next != 15 || r.err != nil {
				t.Errorf("%s, codec %d: %d records, next offset %d, %v", name, codec, len(r.records), r.next, r.err)
			}
		}
	}
}
