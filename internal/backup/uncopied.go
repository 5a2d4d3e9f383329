package backup

import (
	"context"

	"barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// readUncopied reads the offsets of the topics whose records are not copied. It needs only DESCRIBE on them.
func (r *round) readUncopied(ctx context.Context) error {
	var partitions []*partition
	for _, t := range r.topics {
		if t.metadataErr == nil && t.Kind == state.Unprotected {
			partitions = append(partitions, t.partitions...)
		}
	}
	starts, err := r.listOffsetsOnce(ctx, partitions, kafka.TimestampEarliest)
	if err != nil {
		return err
	}
	ends, err := r.listOffsetsOnce(ctx, partitions, kafka.TimestampLatest)
	if err != nil {
		return err
	}
	for i, p := range partitions {
		if starts[i].Err == nil && ends[i].Err == nil {
			p.Partition = state.Partition{Start: starts[i].Offset, End: starts[i].Offset, Wanted: ends[i].Offset, Issued: max(p.Issued, ends[i].Offset)}
		}
	}
	return nil
}

// listOffsetsOnce asks for an offset of each partition. It does not wait, because no protected record depends on it.
func (r *round) listOffsetsOnce(ctx context.Context, partitions []*partition, which kafka.TimestampMs) ([]source.Offset, error) {
	queries := make([]source.Query, len(partitions))
	for i, p := range partitions {
		queries[i] = source.Query{Partition: p.id, Time: which}
	}
	return r.logs.Offsets(ctx, queries, 0)
}
