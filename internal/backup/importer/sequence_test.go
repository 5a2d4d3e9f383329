package importer

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// oldMessage builds an entry of magic 1.
func oldMessage(offset kafka.Offset, attributes byte, timestamp kafka.TimestampMs, key, value []byte) []byte {
	be := binary.BigEndian
	body := be.AppendUint64([]byte{1, attributes}, uint64(timestamp))
	body = append(be.AppendUint32(body, uint32(len(key))), key...)
	body = append(be.AppendUint32(body, uint32(len(value))), value...)
	out := be.AppendUint32(be.AppendUint64(nil, uint64(offset)), uint32(len(body)+4))
	return append(be.AppendUint32(out, crc32.ChecksumIEEE(body)), body...)
}

// oldWrapper builds a compressed entry of magic 1 with LogAppendTime 55, and two records up to an offset.
func oldWrapper(t *testing.T, last kafka.Offset) []byte {
	const gzipWithAppendTime = 1 | 8
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	must(w.Write(slices.Concat(oldMessage(0, 0, 1, fmt.Append(nil, last-1), nil), oldMessage(1, 0, 2, fmt.Append(nil, last), nil))))
	check(t, w.Close())
	return oldMessage(last, gzipWithAppendTime, 55, nil, packed.Bytes())
}

// describe gives each batch that a broker would accept as its range, its records and its largest timestamp.
func describe(t *testing.T, raw []byte) string {
	t.Helper()
	batches, refusal := record.ValidateImport(raw)
	if refusal != nil {
		t.Fatal(refusal)
	}
	var parts []string
	for _, b := range batches {
		parts = append(parts, fmt.Sprintf("%d..%d%v@%d", b.BaseOffset(), b.LastOffset(), offsetsIn(t, []record.Batch{b}), b.MaxTimestamp()))
	}
	return strings.Join(parts, " ")
}

func TestBatchesBecomeASequenceWithoutGaps(t *testing.T) {
	control := record.NewBuilder(record.BatchOptions{BaseOffset: 1, Control: true})
	control.Append(record.Record{})
	for _, c := range []struct {
		name    string
		next    kafka.Offset
		entries []byte
		want    string
	}{
		{name: "gaps", entries: slices.Concat(batchOf(1, 3, 5), batchOf(1, 8)), want: "0..2[]@1000004 3..7[3 5]@1000005 8..8[8]@1000008"},
		{name: "a large gap", entries: slices.Concat(batchOf(1, 0), batchOf(1, 20_000)), want: "0..0[0]@1000000 1..19999[]@1000000 20000..20000[20000]@1020000"},
		{name: "a gap beyond 31 bits", next: 1, entries: batchOf(1, 1<<31+1), want: "1..2147483647[]@-1 2147483648..2147483648[]@-1 2147483649..2147483649[2147483649]@2148483649"},
		{name: "empty batches in a row", entries: slices.Concat(batchOf(1, 0), record.AppendEmpty(nil, 1, 19_999, 0), record.AppendEmpty(nil, 20_000, 39_999, 0), batchOf(1, 50_000)),
			want: "0..0[0]@1000000 1..49999[]@1000000 50000..50000[50000]@1050000"},
		{name: "what the log has", next: 5, entries: slices.Concat(batchOf(1, 0, 1), batchOf(1, 3, 4, 6)), want: "5..5[]@-1 6..6[6]@1000006"},
		{name: "a marker", entries: slices.Concat(batchOf(1, 0), must(control.Build())), want: "0..1[0]@1000000"},
		{name: "old formats", next: 2, entries: slices.Concat(oldMessage(2, 0, 44, []byte("2"), nil), oldWrapper(t, 5)), want: "2..3[2]@44 4..5[4 5]@55"},
		{name: "a part of a wrapper", next: 5, entries: oldWrapper(t, 5), want: "5..5[5]@55"},
	} {
		before := slices.Clone(c.entries)
		s := sequenceAt(c.next)
		out, rest, err := s.take(c.entries)
		check(t, err)
		if got := describe(t, s.emit(out, maxCovered)); got != c.want || len(rest) > 0 || !bytes.Equal(c.entries, before) {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestDamagedBatchesGetNoNewChecksum(t *testing.T) {
	good := batchOf(10, 0)
	flipped := slices.Clone(good)
	flipped[len(flipped)-3] ^= 1
	for want, entries := range map[error][]byte{record.ErrBadCRC: flipped, record.ErrShort: good[:len(good)-1]} {
		if _, _, err := new(sequence).take(entries); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}

func TestAnAbsurdGapIsRefused(t *testing.T) {
	if err := new(sequence).skipTo(1 << 62); err == nil || !strings.Contains(err.Error(), "at most") {
		t.Errorf("got %v", err)
	}
}
