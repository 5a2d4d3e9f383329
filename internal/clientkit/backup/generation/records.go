package generation

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog/bucket"
)

// MaxTopicSize is the size in bytes above which the records of a compacted topic are not copied.
const MaxTopicSize = 256 << 20

const (
	batchSize = 1 << 20
	// maxRecordsObject leaves room for the headers of batches and records.
	maxRecordsObject = 2 * MaxTopicSize
)

// Records describes the object with the records of one partition.
type Records struct {
	// SHA256 is the hash of the object in hexadecimal, and also its name.
	SHA256 string `json:"sha256"`
	Count  int64  `json:"count"`
}

func (r Records) name(number int64) string { return dirOf(number) + r.SHA256 + ".log" }

// RecordsWriter collects the records of one partition. The zero value is ready.
type RecordsWriter struct {
	data  []byte
	batch *record.Builder
	base  kafka.Offset
	count int64
}

// Add appends a record at its own offset, and keeps none of its memory.
func (w *RecordsWriter) Add(r record.Record) error {
	// A batch stores offsets as distances of 32 bits.
	if w.batch != nil && (w.batch.Size() >= batchSize || r.Offset-w.base >= 1<<30) {
		if err := w.endBatch(); err != nil {
			return err
		}
	}
	if w.batch == nil {
		w.batch = record.NewBuilder(record.BatchOptions{BaseOffset: r.Offset})
		w.base = r.Offset
	}
	w.batch.AppendAt(r)
	w.count++
	return nil
}

func (w *RecordsWriter) endBatch() error {
	batch, err := w.batch.Build()
	w.data = append(w.data, batch...)
	w.batch = nil
	return err
}

// Write stores the records in a generation. Without records it stores nothing and returns nil.
func (w *RecordsWriter) Write(ctx context.Context, b *bucket.Bucket, number int64) (*Records, error) {
	if w.count == 0 {
		return nil, nil
	}
	if err := w.endBatch(); err != nil {
		return nil, err
	}
	sum := sha256.Sum256(w.data)
	r := &Records{SHA256: hex.EncodeToString(sum[:]), Count: w.count}
	return r, b.PutObject(ctx, r.name(number), w.data)
}

// ReadRecords downloads and checks an object, and then passes its records to take, which must not
// keep their memory.
func ReadRecords(ctx context.Context, b *bucket.Bucket, number int64, r Records, take func(*record.Record) error) error {
	name := r.name(number)
	data, err := b.GetObject(ctx, name, maxRecordsObject)
	if err != nil {
		return err
	}
	if sum := sha256.Sum256(data); hex.EncodeToString(sum[:]) != r.SHA256 {
		return damaged(b, name, errors.New("its content does not have the SHA-256 hash in its name"))
	}
	var records record.Iterator
	defer records.Close()
	count := int64(0)
	for len(data) > 0 {
		var batch record.Batch
		batch, data, err = record.Next(data)
		if err != nil {
			return damaged(b, name, err)
		}
		for records.Reset(batch); records.Next(); count++ {
			if err := take(records.Record()); err != nil {
				return err
			}
		}
		if err := records.Err(); err != nil {
			return damaged(b, name, err)
		}
	}
	if count != r.Count {
		return damaged(b, name, fmt.Errorf("it has %d records instead of %d", count, r.Count))
	}
	return nil
}
