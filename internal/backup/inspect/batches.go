package inspect

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog/bucket"
)

// ReadBatches downloads the log of a segment and passes each batch to visit, which must not keep it.
// A wrong CRC, length or offset is a bucket.ErrDamaged that names the object.
func ReadBatches(ctx context.Context, b *bucket.Bucket, m *bucket.Manifest, visit func(record.Header, []byte)) (err error) {
	size := int(m.Segment.Size)
	if size == 0 {
		return nil
	}
	body, err := b.OpenLog(ctx, m, 0, int64(size))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, body.Close()) }()
	reader := bufio.NewReaderSize(body, 256<<10)
	var batch bytes.Buffer
	next := m.Segment.Start
	for position := 0; position < size; position += batch.Len() {
		damaged := func(cause error) error {
			return fmt.Errorf("%q: %w: the batch at position %d: %w", m.Stem.Key(bucket.LogSuffix), bucket.ErrDamaged, position, cause)
		}
		head, err := reader.Peek(min(record.HeaderSize, size-position))
		if err != nil {
			return err
		}
		header, err := record.ParseHeader(head)
		if err != nil {
			return damaged(err)
		}
		if header.Size > size-position {
			return damaged(record.ErrShort)
		}
		batch.Reset()
		if _, err := io.CopyN(&batch, reader, int64(header.Size)); err != nil {
			return err
		}
		if err := record.Verify(batch.Bytes()); err != nil {
			return damaged(err)
		}
		if header.BaseOffset < next || header.LastOffset() > m.Segment.Last {
			return damaged(fmt.Errorf("its offsets %d to %d are not within %d to %d", header.BaseOffset, header.LastOffset(), next, m.Segment.Last))
		}
		next = header.NextOffset()
		visit(header, batch.Bytes())
	}
	return nil
}
