package deadletters

import (
	"context"
	"errors"
	"fmt"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops"
)

// span is the offsets from start to before end.
type span struct{ start, end int64 }

// scan visits the committed records of a partition from an offset, or from the first one if that is later. It reads
// at least to the high watermark, so it waits for open transactions. The result begins at the partition's first
// offset, and ends where the next scan continues.
func (m *Mailbox) scan(ctx context.Context, p client.TopicPartition, from int64, visit func(*client.Record) error) (span, error) {
	starts, err := adminops.ListOffsets(ctx, m.clients.Admin, client.EarliestOffset, p)
	if err != nil {
		return span{}, err
	}
	ends, err := m.clients.Admin.ListOffsets(ctx, client.LatestOffset, p)
	if err != nil {
		return span{}, err
	}
	read := span{start: starts[p], end: min(max(from, starts[p]), ends[p])}
	if read.end == ends[p] {
		return read, nil
	}
	if err := errors.Join(m.consumer.Assign(p), m.consumer.Seek(p, read.end)); err != nil {
		return read, err
	}
	for read.end < ends[p] && err == nil {
		read.end, err = m.visitNext(ctx, p, read.end, visit)
	}
	return read, errors.Join(err, m.consumer.Unsubscribe())
}

// visitNext waits until the position has moved, and returns the new one.
func (m *Mailbox) visitNext(ctx context.Context, p client.TopicPartition, position int64, visit func(*client.Record) error) (int64, error) {
	limited, cancel := context.WithTimeout(ctx, m.clients.Timeout)
	defer cancel()
	for {
		records, err := m.consumer.Poll(limited)
		if err != nil && limited.Err() != nil && ctx.Err() == nil {
			return position, fmt.Errorf("reading %s has stopped at offset %d, where a transaction may be open: %w", p, position, err)
		}
		if err != nil {
			return position, err
		}
		for r := range records.All() {
			if err := visit(r); err != nil {
				return position, err
			}
		}
		if next := records.NextOffsets()[p].Offset; next > position {
			return next, nil
		}
	}
}
