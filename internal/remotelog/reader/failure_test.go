package reader

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"strings"
	"testing"
	"time"

	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

func TestABadObjectIsNamedOnceAndReadAgainAfterItsRepair(t *testing.T) {
	remove := func([]byte) []byte { return nil }
	halve := func(b []byte) []byte { return b[:len(b)/2] }
	for name, c := range map[string]struct {
		suffix bucket.Suffix
		edit   func([]byte) []byte
	}{
		"flipped record":     {suffix: bucket.LogSuffix, edit: flip(8 * 150_000)},
		"truncated log":      {suffix: bucket.LogSuffix, edit: halve},
		"missing log":        {suffix: bucket.LogSuffix, edit: remove},
		"truncated indexes":  {suffix: bucket.IndexesSuffix, edit: func(b []byte) []byte { return b[:9] }},
		"missing indexes":    {suffix: bucket.IndexesSuffix, edit: remove},
		"truncated manifest": {suffix: bucket.ManifestSuffix, edit: halve},
		"missing manifest":   {suffix: bucket.ManifestSuffix, edit: remove},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			s := w.source(0)
			s.write(100, 3000)
			key, undo := w.change(s.seal(), c.suffix, c.edit)
			for range 3 {
				data, err := w.readAll(s.history(), 0, 10000)
				if !errors.Is(err, remotelog.ErrUnreadable) || !strings.Contains(err.Error(), key) || !bytes.HasPrefix(s.all, data) {
					t.Fatalf("%d bytes, then %v", len(data), err)
				}
				w.settle()
				w.clock.Advance(lastBackoff)
			}
			if logs := w.logs.String(); strings.Count(logs, "level=ERROR") != 1 || !strings.Contains(logs, key) {
				t.Errorf("log: %s", logs)
			}
			undo()
			for range 100 {
				if _, err := w.readAll(s.history(), 0, 10000); err == nil {
					break
				}
				w.settle()
				w.clock.Advance(lastBackoff)
			}
			w.mustReadAll(s, 0, 10000)
		})
	}
}

// The base offset, the length and the leader epoch are outside the checksum.
func TestNoFlippedBitOfAHeaderGivesWrongRecords(t *testing.T) {
	if testing.Short() {
		t.Skip("slow under the race detector")
	}
	w := newWorld(t)
	s := w.source(0)
	s.write(16, 5000)
	segment := s.seal()
	size := mustHeader(s.all).Size
	for _, batch := range []int{0, 11, 12, 15} { // the first block ends after 12 batches
		for bit := range 8 * (record.MinHeaderSize + 1) {
			if bit >= 8 && bit < 48 {
				continue // as far outside the segment as the first byte
			}
			_, undo := w.change(segment, bucket.LogSuffix, flip(8*batch*size+bit))
			for _, from := range []kafka.Offset{0, kafka.Offset(2*batch + 1)} {
				w.restart()
				data, err := w.readAll(s.history(), from, minBlock)
				if !errors.Is(err, remotelog.ErrUnreadable) || !bytes.Equal(data, s.from(from)[:len(data)]) {
					t.Fatalf("batch %d, bit %d, from offset %d: %d bytes, then %v", batch, bit, from, len(data), err)
				}
			}
			undo()
		}
	}
}

func TestRecordsAfterDamageCanBeRead(t *testing.T) {
	w := newWorld(t)
	s := w.source(0)
	s.write(40, 5000)
	size := mustHeader(s.all).Size
	w.change(s.seal(), bucket.LogSuffix, flip(8*(5*size+100)))
	data, err := w.readAll(s.history(), 0, minBlock)
	if len(data) != 5*size || !errors.Is(err, remotelog.ErrUnreadable) {
		t.Fatalf("%d batches, then %v", len(data)/size, err)
	}
	w.mustReadAll(s, 14, minBlock)
}

func TestADamagedLengthDoesNotTakeTheMemoryOfALargeBatch(t *testing.T) {
	w := newWorld(t)
	s := w.source(0)
	s.write(60, 100<<10)
	w.change(s.seal(), bucket.LogSuffix, func(b []byte) []byte {
		binary.BigEndian.PutUint32(b[8:], maxBlock+1000)
		return b
	})
	_, err := w.readAll(s.history(), 0, minBlock)
	if n := w.store.Counts().Downloaded; !errors.Is(err, remotelog.ErrUnreadable) || n > maxBlock {
		t.Errorf("%d bytes downloaded, then %v", n, err)
	}
}

func TestAWrongOffsetIndexCostsOnlyDownloads(t *testing.T) {
	w := newWorld(t)
	s := w.source(0)
	s.write(40, 5000)
	segment := s.seal()
	const entry = 19 // of the batch with the offsets 40 and 41
	for bit := range 8 * offsetEntrySize {
		_, undo := w.change(segment, bucket.IndexesSuffix, flip(8*entry*offsetEntrySize+bit))
		for _, from := range []kafka.Offset{0, 39, 40, 41, 43} {
			w.restart()
			w.mustReadAll(s, from, minBlock)
		}
		undo()
	}
}

// Each entry names the batch after its own, and stays in order. Either object may be the wrong one.
func TestAnOffsetIndexThatContradictsAllBatchesIsAnError(t *testing.T) {
	w := newWorld(t)
	s := w.source(0)
	s.write(40, 5000)
	segment := s.seal()
	size := uint32(mustHeader(s.all).Size)
	key, _ := w.change(segment, bucket.IndexesSuffix, func(b []byte) []byte {
		for i := range 38 {
			position := b[i*offsetEntrySize+4:]
			binary.BigEndian.PutUint32(position, binary.BigEndian.Uint32(position)+size)
		}
		return b
	})
	w.mustRefuse(s, 41, key)
}

func TestAFailingStoreIsRetriedWithPausesAndNeverCalledDamaged(t *testing.T) {
	w := newWorld(t)
	s := w.source(0)
	s.write(40, 5000)
	s.seal()
	down := errors.New("connection refused")
	w.store.Inject(func(context.Context, memstore.Request) memstore.Fault { return memstore.Fault{Err: down} })
	for i := range 3000 {
		_, err := w.reader.Read(s.history(), request(0, minBlock), w.waiter(new(waker)))
		if i > 0 && (!errors.Is(err, down) || errors.Is(err, remotelog.ErrUnreadable)) {
			t.Fatalf("error %v", err)
		}
		w.settle()
		w.clock.Advance(10 * time.Millisecond)
	}
	stats := w.reader.Stats()
	if n := w.gets(); n > 15 || stats.Topics["t"].Errors != int64(n) || strings.Count(w.logs.String(), "\n") != 1 {
		t.Errorf("%d requests in 30 s, %+v, log: %s", n, stats, &w.logs)
	}
	w.store.Inject(func(_ context.Context, r memstore.Request) memstore.Fault {
		if strings.HasSuffix(r.Key, ".log") {
			return memstore.Fault{Cut: 1}
		}
		return memstore.Fault{}
	})
	if _, _, err := w.read(s.history(), request(0, minBlock)); err == nil || errors.Is(err, remotelog.ErrUnreadable) {
		t.Errorf("responses that are cut: %v", err)
	}
	w.store.Inject(nil)
	w.mustReadAll(s, 0, minBlock)
	if total := w.reader.Stats().Total; total.Bytes != int64(len(s.all)) || total.Requests < 4 {
		t.Errorf("%+v after %d bytes", total, len(s.all))
	}
}

func TestAHangingDownloadIsCanceled(t *testing.T) {
	w := newWorld(t)
	s := w.source(0)
	s.write(1, 100)
	s.seal()
	w.store.Inject(func(ctx context.Context, _ memstore.Request) memstore.Fault {
		w.clock.Advance(baseTimeout)
		return memstore.Fault{Err: ctx.Err()}
	})
	if _, _, err := w.read(s.history(), request(0, 1)); !errors.Is(err, errTimeout) {
		t.Errorf("error %v", err)
	}
}

func FuzzCheckBatches(f *testing.F) {
	s := newWorld(f).source(0)
	s.write(2, 20)
	s.writeTxn(7, 20)
	s.end(7, record.EndTxnMarker{})
	f.Add(s.all, uint16(200), uint8(0))
	f.Add(s.all, uint16(1000), uint8(1))
	f.Fuzz(func(t *testing.T, data []byte, limit uint16, hint uint8) {
		segment := remotelog.Segment{Last: 100, Size: int32(len(data)), Epochs: s.epochs}
		b, err := checkBatches(&segment, start{hinted: hint > 0, offset: kafka.Offset(hint)}, data, min(int(limit), len(data)))
		next := b.from
		for rest := b.data; err == nil && len(rest) > 0; {
			h := mustHeader(rest)
			if record.Verify(rest[:h.Size]) != nil || h.BaseOffset < next || h.NextOffset() > b.next || b.find(h.BaseOffset) != len(b.data)-len(rest) {
				t.Fatalf("accepted %+v", h)
			}
			next = h.NextOffset()
			rest = rest[h.Size:]
		}
	})
}

func FuzzParseIndex(f *testing.F) {
	s := newWorld(f).source(0)
	s.writeTxn(7, 5000)
	s.writeTxn(7, 5000)
	s.end(7, record.EndTxnMarker{})
	for _, raw := range [][]byte{s.indexes.Offset, s.indexes.Time, s.indexes.Txn} {
		f.Add(raw)
	}
	segment := s.seal()
	f.Fuzz(func(t *testing.T, raw []byte) {
		for _, p := range []part{offsetPart, timePart, txnPart} {
			if _, n, _ := parseIndex(&segment, p, raw); n > 2*int64(len(raw)) {
				t.Fatalf("%d bytes became %d", len(raw), n)
			}
		}
		x, _ := parseOffsetIndex(&segment, raw)
		if before, after := x.around(6000, int64(segment.Size)); before > 6000 || after <= 6000 || after > int64(segment.Size) {
			t.Fatalf("positions %d and %d", before, after)
		}
	})
}
