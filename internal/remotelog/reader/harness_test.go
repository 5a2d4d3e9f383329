package reader

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"testing"
	"time"

	"barnabas/internal/base/clock"
	"barnabas/internal/base/vfs"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
	"barnabas/internal/remotelog/catalog"
	"barnabas/internal/storage/producerstate"
)

// world is a Reader whose downloads and time the test runs, over a store in memory and a real catalog.
type world struct {
	t       testing.TB
	store   *memstore.Store
	bucket  *bucket.Bucket
	catalog *catalog.Catalog
	clock   *clock.Manual
	logs    bytes.Buffer
	reader  *Reader
	started []func() // downloads that have a thread
	ids     uint32
}

func newWorld(t testing.TB, change ...func(*Options)) *world {
	w := &world{t: t, store: memstore.New(), catalog: catalog.New(), clock: clock.NewManual(time.Unix(1e9, 0))}
	w.bucket = bucket.New(w.store, bucket.Layout{})
	w.restart(change...)
	return w
}

// restart replaces the reader by one with empty caches.
func (w *world) restart(change ...func(*Options)) {
	o := Options{
		Catalog: w.catalog, Bucket: w.bucket, Clock: w.clock, Log: slog.New(slog.NewTextHandler(&w.logs, nil)),
		Limits: Limits{Threads: 10, MaxPending: 100, IndexBytes: 1 << 30},
		Go:     func(f func()) { w.started = append(w.started, f) },
	}
	for _, c := range change {
		c(&o)
	}
	w.started = nil
	w.reader = New(o)
}

func withMemory(n int64) func(*Options) { return func(o *Options) { o.MemoryBytes = n } }

// step runs one download, and reports whether there was one.
func (w *world) step() bool {
	if len(w.started) == 0 {
		return false
	}
	f := w.started[0]
	w.started = w.started[1:]
	f()
	return true
}

func (w *world) settle() {
	for w.step() {
	}
}

func (w *world) gets() int { return w.store.Counts().Requests[memstore.Get] }

type waker struct{ woken int }

func (k *waker) Wake() { k.woken++ }

func (w *world) waiter(k *waker) remotelog.Waiter {
	return remotelog.Waiter{Waker: k, Until: w.clock.Now().Add(time.Minute)}
}

// await repeats a call until it has a result or a lasting error. A pending call must be woken.
func (w *world) await(call func(remotelog.Waiter) error) error {
	w.t.Helper()
	for calls, failures := 0, 0; ; calls++ {
		if calls == 1000 {
			w.t.Fatal("downloads do not lead to a result")
		}
		k := new(waker)
		err := call(w.waiter(k))
		switch {
		case errors.Is(err, remotelog.ErrPending):
			w.awaitWake(k)
		case err == nil || errors.Is(err, remotelog.ErrUnreadable) || failures == 30:
			return err
		default:
			failures++
			w.settle()
			w.clock.Advance(200 * time.Millisecond)
		}
	}
}

// awaitWake runs downloads, and lets the leases end of blocks that earlier reads have left.
func (w *world) awaitWake(k *waker) {
	w.t.Helper()
	for waited := time.Duration(0); k.woken == 0; {
		if w.step() {
			continue
		}
		if waited > 2*lease {
			w.t.Fatal("a call is pending, and no download wakes it")
		}
		w.clock.Advance(cleanupInterval)
		waited += cleanupInterval
	}
}

func request(from kafka.Offset, maxBytes int) remotelog.Read {
	return remotelog.Read{From: from, UpTo: 1 << 60, MaxBytes: maxBytes, UsualBytes: maxBytes, WholeFirst: true}
}

// read returns a copy of the records, which it has released.
func (w *world) read(h remotelog.History, q remotelog.Read) (data []byte, records remotelog.Records, err error) {
	w.t.Helper()
	err = w.await(func(waiter remotelog.Waiter) error {
		records, err = w.reader.Read(h, q, waiter)
		return err
	})
	return bytes.Clone(bytesOf(records)), release(records), err
}

func bytesOf(r remotelog.Records) []byte {
	if r.File == nil {
		return nil
	}
	return r.File.File.(vfs.Loan).Bytes()
}

func release(r remotelog.Records) remotelog.Records {
	if r.File != nil {
		r.File.Release()
	}
	return r
}

// readAll reads up to the local start, or up to an error.
func (w *world) readAll(h remotelog.History, from kafka.Offset, maxBytes int) ([]byte, error) {
	w.t.Helper()
	var all []byte
	for from < h.LocalStart {
		data, records, err := w.read(h, request(from, maxBytes))
		if err != nil {
			return all, err
		}
		if records.Next <= from {
			w.t.Fatalf("a read at %d made no progress", from)
		}
		all = append(all, data...)
		from = records.Next
	}
	return all, nil
}

// source writes a partition's log and uploads its segments.
type source struct {
	w         *world
	id        kafka.TopicIDPartition
	interval  int // index.interval.bytes
	epochs    []kafka.EpochStart
	next      kafka.Offset
	all       []byte // every batch
	segments  []remotelog.Segment
	open      map[kafka.ProducerID]kafka.Offset
	timestamp kafka.TimestampMs // of the next record

	// of the segment that is being written
	base      kafka.Offset
	begin     int
	indexed   int
	indexes   remotelog.Indexes
	largest   timeEntry
	inTimeIdx kafka.TimestampMs
}

func (w *world) source(partition int32) *source {
	return &source{
		w: w, id: kafka.TopicIDPartition{ID: kafka.UUID{1}, Topic: "t", Partition: partition}, interval: 4096,
		epochs: []kafka.EpochStart{{}}, open: map[kafka.ProducerID]kafka.Offset{}, timestamp: 1000,
	}
}

func (s *source) epoch() kafka.LeaderEpoch { return s.epochs[len(s.epochs)-1].Epoch }

func (s *source) elect(epoch kafka.LeaderEpoch) {
	s.epochs = append(s.epochs[:len(s.epochs):len(s.epochs)], kafka.EpochStart{Epoch: epoch, Start: s.next})
}

// write appends batches of two records that have size bytes together.
func (s *source) write(batches, size int) {
	for range batches {
		s.writeBatch(record.BatchOptions{}, size)
	}
}

func (s *source) writeBatch(o record.BatchOptions, size int) {
	value := bytes.Repeat([]byte{byte(s.next), byte(s.epoch())}, size/4)
	s.append(o, record.Record{Timestamp: s.timestamp, Value: value}, record.Record{Timestamp: s.timestamp + 1, Value: value})
	s.timestamp += 2
}

func (s *source) writeTxn(p kafka.ProducerID, size int) {
	if _, open := s.open[p]; !open {
		s.open[p] = s.next
	}
	s.writeBatch(record.BatchOptions{Producer: &record.Producer{ID: p}, Transactional: true}, size)
}

func (s *source) end(p kafka.ProducerID, marker record.EndTxnMarker) {
	t := producerstate.AbortedTxn{ProducerID: p, FirstOffset: s.open[p], LastOffset: s.next, LastStableOffset: s.next + 1}
	delete(s.open, p)
	for _, first := range s.open {
		t.LastStableOffset = min(t.LastStableOffset, first)
	}
	s.append(record.BatchOptions{Producer: &record.Producer{ID: p}, Transactional: true, Control: true}, marker.Record(s.timestamp))
	if !marker.Commit {
		s.indexes.Txn = append(s.indexes.Txn, 0, 0)
		for _, field := range []int64{int64(p), int64(t.FirstOffset), int64(t.LastOffset), int64(t.LastStableOffset)} {
			s.indexes.Txn = binary.BigEndian.AppendUint64(s.indexes.Txn, uint64(field))
		}
	}
}

func (s *source) append(o record.BatchOptions, records ...record.Record) {
	o.BaseOffset = s.next
	o.LeaderEpoch = s.epoch()
	builder := record.NewBuilder(o)
	for _, r := range records {
		builder.Append(r)
	}
	b, err := builder.Build()
	if err != nil {
		s.w.t.Fatal(err)
	}
	if b.MaxTimestamp() > s.largest.timestamp {
		s.largest = timeEntry{timestamp: b.MaxTimestamp(), offset: b.LastOffset()}
	}
	be := binary.BigEndian
	if position := len(s.all) - s.begin; position-s.indexed > s.interval {
		s.indexes.Offset = be.AppendUint32(be.AppendUint32(s.indexes.Offset, uint32(b.LastOffset()-s.base)), uint32(position))
		s.indexed = position
		if s.largest.timestamp > s.inTimeIdx {
			s.indexes.Time = be.AppendUint32(be.AppendUint64(s.indexes.Time, uint64(s.largest.timestamp)), uint32(s.largest.offset-s.base))
			s.inTimeIdx = s.largest.timestamp
		}
	}
	s.all = append(s.all, b...)
	s.next = b.NextOffset()
}

// seal uploads the batches since the last segment.
func (s *source) seal() remotelog.Segment {
	w := s.w
	w.t.Helper()
	w.ids++
	data := s.all[s.begin:]
	meta := remotelog.Segment{
		Partition: s.id, Start: s.base, Last: s.next - 1, MaxTimestamp: s.largest.timestamp,
		Size: int32(len(data)), TxnIndexEmpty: s.indexes.Txn == nil,
	}
	binary.BigEndian.PutUint32(meta.ID[4:], w.ids)
	for i, e := range s.epochs {
		if e.Start < s.next && (i == len(s.epochs)-1 || s.epochs[i+1].Start > s.base) {
			meta.Epochs = append(meta.Epochs, kafka.EpochStart{Epoch: e.Epoch, Start: max(e.Start, s.base)})
		}
	}
	s.indexes.ProducerSnapshot = []byte("snapshot")
	s.indexes.LeaderEpochs = []byte("0\n0\n")
	if err := w.bucket.Upload(context.Background(), meta, remotelog.Upload{Log: bytes.NewReader(data), Indexes: s.indexes}, nil); err != nil {
		w.t.Fatal(err)
	}
	w.replay(catalog.EncodeSegment(meta))
	meta.State = remotelog.CopyFinished
	w.replay(catalog.EncodeUpdate(meta))
	s.segments = append(s.segments, meta)
	s.roll()
	return meta
}

// roll begins a segment without uploading the last one.
func (s *source) roll() {
	s.base = s.next
	s.begin = len(s.all)
	s.indexed = 0
	s.indexes = remotelog.Indexes{}
	s.largest = timeEntry{}
	s.inTimeIdx = 0
}

func (w *world) replay(value []byte, err error) {
	w.t.Helper()
	if err == nil {
		_, err = w.catalog.Replay(value)
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

func (s *source) history() remotelog.History {
	return remotelog.History{Partition: s.id, Epochs: s.epochs, LocalStart: s.base, LogEnd: s.next}
}

// from returns the batches that end at or after an offset.
func (s *source) from(o kafka.Offset) []byte {
	rest := s.all
	for len(rest) > 0 && mustHeader(rest).LastOffset() < o {
		rest = rest[mustHeader(rest).Size:]
	}
	return rest
}

// change edits an object of a segment, and returns its key and a function that undoes the edit.
func (w *world) change(s remotelog.Segment, suffix bucket.Suffix, edit func([]byte) []byte) (key string, undo func()) {
	stem, err := w.bucket.Stem(s)
	if err != nil {
		w.t.Fatal(err)
	}
	key = stem.Key(suffix)
	old, _ := w.store.Object(key)
	if changed := edit(bytes.Clone(old)); changed == nil {
		w.store.Remove(key)
	} else {
		w.store.Set(key, changed)
	}
	return key, func() { w.store.Set(key, old) }
}

func flip(bit int) func([]byte) []byte {
	return func(b []byte) []byte {
		b[bit/8] ^= 1 << (bit % 8)
		return b
	}
}

func (w *world) mustReadAll(s *source, from kafka.Offset, maxBytes int) {
	w.t.Helper()
	got, err := w.readAll(s.history(), from, maxBytes)
	if want := s.from(from); err != nil || !bytes.Equal(got, want) {
		w.t.Fatalf("from offset %d: read %d bytes that are not the %d written, error %v", from, len(got), len(want), err)
	}
}
