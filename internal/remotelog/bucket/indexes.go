package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"

	"barnabas/internal/objectstore"
	"barnabas/internal/remotelog"
)

// MaxIndexRead is the greatest number of bytes of one read of indexes.
const MaxIndexRead = 256 << 20

// Index names a part of the indexes object.
type Index int

// The indexes, in the order in which they are stored.
const (
	OffsetIndex Index = iota
	TimeIndex
	ProducerSnapshot
	LeaderEpochs
	TxnIndex
	indexCount
)

// indexTable is the segmentIndexes of a manifest. Only the transaction index may be nil.
type indexTable struct {
	Offset           *indexPlace `json:"offset"`
	Time             *indexPlace `json:"timestamp"`
	ProducerSnapshot *indexPlace `json:"producerSnapshot"`
	LeaderEpochs     *indexPlace `json:"leaderEpoch"`
	Txn              *indexPlace `json:"transaction"`
}

type indexPlace struct {
	Position int64 `json:"position"`
	Size     int64 `json:"size"`
}

func (t *indexTable) places() [indexCount]**indexPlace {
	return [...]**indexPlace{&t.Offset, &t.Time, &t.ProducerSnapshot, &t.LeaderEpochs, &t.Txn}
}

func indexFields(x *remotelog.Indexes) [indexCount]*[]byte {
	return [...]*[]byte{&x.Offset, &x.Time, &x.ProducerSnapshot, &x.LeaderEpochs, &x.Txn}
}

// packIndexes returns the indexes object and its table.
func packIndexes(x remotelog.Indexes) (objectstore.Body, indexTable) {
	var body objectstore.Body
	var table indexTable
	for i, data := range indexFields(&x) {
		if Index(i) == TxnIndex && *data == nil {
			break
		}
		*table.places()[i] = &indexPlace{Position: body.Size(), Size: int64(len(*data))}
		body = append(body, *data)
	}
	return body, table
}

// check requires that each index follows the one before.
func (t *indexTable) check() error {
	var end int64
	for i, slot := range t.places() {
		place := *slot
		switch {
		case place == nil && Index(i) == TxnIndex:
		case place == nil:
			return errors.New("an index is missing")
		case place.Position != end || place.Size < 0 || place.Size > math.MaxInt32-end:
			return fmt.Errorf("an index has %d bytes at %d, and the one before ends at %d", place.Size, place.Position, end)
		default:
			end += place.Size
		}
	}
	return nil
}

func (t *indexTable) rangeOf(i Index) objectstore.Range {
	place := *t.places()[i]
	if place == nil {
		return objectstore.Range{Offset: t.rangeOf(i - 1).End()}
	}
	return objectstore.Range{Offset: place.Position, Length: place.Size}
}

func (t *indexTable) size() int64 { return t.rangeOf(TxnIndex).End() }

// IndexSize returns the number of bytes of an index.
func (m *Manifest) IndexSize(i Index) int64 { return m.indexes.rangeOf(i).Length }

// ReadIndex downloads one index. An empty one is nil, and takes no request.
func (b *Bucket) ReadIndex(ctx context.Context, m *Manifest, i Index) ([]byte, error) {
	x, err := b.ReadIndexes(ctx, m, i, i)
	return *indexFields(&x)[i], err
}

// ReadIndexes downloads the indexes from first to last, inclusive, with one request and into one buffer.
// The other indexes and empty ones are nil.
func (b *Bucket) ReadIndexes(ctx context.Context, m *Manifest, first, last Index) (remotelog.Indexes, error) {
	var x remotelog.Indexes
	key := m.Stem.Key(IndexesSuffix)
	offset := m.indexes.rangeOf(first).Offset
	size := m.indexes.rangeOf(last).End() - offset
	if size > MaxIndexRead {
		return x, fmt.Errorf("%q: %w: indexes of %d bytes exceed the limit of %d", key, ErrUnsupported, size, MaxIndexRead)
	}
	if size == 0 {
		return x, nil
	}
	body, err := b.store.OpenRange(ctx, key, objectstore.Range{Offset: offset, Length: size, ObjectSize: m.ObjectSize(IndexesSuffix)})
	if err != nil {
		return x, objectError(key, err)
	}
	data := make([]byte, size)
	_, err = io.ReadFull(body, data)
	if err := errors.Join(err, body.Close()); err != nil {
		return x, objectError(key, err)
	}
	for i := first; i <= last; i++ {
		if n := m.IndexSize(i); n > 0 {
			*indexFields(&x)[i] = data[:n:n]
			data = data[n:]
		}
	}
	return x, nil
}
