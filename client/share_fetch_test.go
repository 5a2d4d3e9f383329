package client

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareBatch encodes a batch that spans first to last and has records at some of those offsets.
func shareBatch(first, last int64, offsets ...int64) []byte {
	batch := kmsg.RecordBatch{FirstOffset: first, Magic: 2, LastOffsetDelta: int32(last - first), ProducerID: -1, NumRecords: int32(len(offsets))}
	for _, offset := range offsets {
		record := kmsg.Record{OffsetDelta: int32(offset - first), Value: []byte("v")}
		record.Length = int32(len(record.AppendTo(nil)) - 1)
		batch.Records = record.AppendTo(batch.Records)
	}
	batch.Length = int32(len(batch.AppendTo(nil)) - 12)
	encoded := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(encoded[17:], crc32.Checksum(encoded[21:], crc32.MakeTable(crc32.Castagnoli)))
	return encoded
}

// decodeShare decodes one partition in which the offsets from first to last are acquired.
func decodeShare(batches []byte, first, last int64) *shareFetch {
	c := new(ShareConsumer)
	c.fetching.decompressor = kgo.DefaultDecompressor()
	f := &shareFetch{session: &shareSession{consumer: c}}
	f.decodePartition(sharePartition{}, TopicPartition{Topic: "t"}, &kmsg.ShareFetchResponseTopicPartition{
		Records:         batches,
		AcquiredRecords: []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{{FirstOffset: first, LastOffset: last, DeliveryCount: 1}},
	})
	return f
}

// A gap acknowledgement archives its offsets, so it needs an intact batch as evidence.
func TestOnlyOffsetsWithoutARecordAreAcknowledgedAsGaps(t *testing.T) {
	damaged := shareBatch(2, 3, 2, 3)
	damaged[len(damaged)-2]++
	unknownFormat := shareBatch(2, 3, 2, 3)
	unknownFormat[batchMagicAt] = 9
	head := shareBatch(0, 1, 0, 1)
	for _, c := range []struct {
		name        string
		batches     []byte
		first, last int64
		want        string
	}{
		{name: "part of a batch", batches: shareBatch(0, 3, 0, 1, 2, 3), first: 1, last: 2, want: "1 2"},
		{name: "compacted", batches: slices.Concat(shareBatch(0, 3, 1), shareBatch(6, 8, 6)), last: 8, want: "1 6 gap:0-0 gap:2-5 gap:7-8"},
		{name: "wrong checksum", batches: slices.Concat(head, damaged, shareBatch(4, 4, 4)), last: 4, want: "0 1 release:2-4 error"},
		{name: "unknown format", batches: slices.Concat(head, unknownFormat), last: 3, want: "0 1 release:2-3 error"},
		{name: "cut short", batches: slices.Concat(head, damaged[:30]), last: 3, want: "0 1 release:2-3 error"},
		{name: "no batches", first: 5, last: 6, want: "release:5-6"},
		{name: "compacted after the last batch", batches: head, last: 30, want: "0 1 release:2-30"},
	} {
		f := decodeShare(c.batches, c.first, c.last)
		var got []string
		for _, r := range f.records {
			got = append(got, fmt.Sprint(r.Record.Offset))
		}
		for _, a := range f.unseen {
			got = append(got, fmt.Sprintf("%s:%d-%d", map[acknowledgeType]string{acknowledgeGap: "gap", acknowledgeRelease: "release"}[a.kind], a.first, a.last))
		}
		if len(f.damaged) > 0 {
			got = append(got, "error")
		}
		if text := strings.Join(got, " "); text != c.want {
			t.Errorf("%s: got %q, want %q", c.name, text, c.want)
		}
	}
}

// Each acquired offset is returned or acknowledged, exactly once, whatever the batches hold.
func FuzzShareFetch(f *testing.F) {
	f.Add(slices.Concat(shareBatch(0, 3, 1), shareBatch(6, 8, 6)), uint8(1), uint8(9))
	f.Fuzz(func(t *testing.T, batches []byte, first, more uint8) {
		fetched := decodeShare(batches, int64(first), int64(first)+int64(more))
		count := int64(len(fetched.records))
		for _, a := range fetched.unseen {
			count += a.last - a.first + 1
		}
		if count != int64(more)+1 {
			t.Errorf("%d offsets are accounted for, want %d", count, int64(more)+1)
		}
	})
}
