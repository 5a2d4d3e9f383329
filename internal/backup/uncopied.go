package backup

import (
	"context"
	"time"

	"barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// readUncopied reads the offsets of the topics whose records are not copied. It needs only DESCRIBE on them.
func (r *round) readUncopied(ctx context.Context, tiers *tiering) (misplaced []string, err error) {
	var unprotected, tiered []*partition
	for _, t := range r.topics {
		if t.metadataErr == nil && t.Kind == state.Unprotected {
			unprotected = append(unprotected, t.partitions...)
		} else if t.metadataErr == nil && t.Kind == state.Tiered {
			tiered = append(tiered, t.partitions...)
		}
	}
	if tiers != nil {
		misplaced, err = tiers.read(ctx, tiered, &r.diagnostics)
	}
	if err == nil {
		err = r.countUnprotected(ctx, unprotected)
	}
	if err == nil {
		err = r.dateUncopied(ctx, append(unprotected, tiered...))
	}
	return misplaced, err
}

// listOffsetsOnce asks for an offset of each partition. It does not wait, because no protected record depends on it.
func (r *round) listOffsetsOnce(ctx context.Context, partitions []*partition, which func(*partition) kafka.TimestampMs) ([]source.Offset, error) {
	queries := make([]source.Query, len(partitions))
	for i, p := range partitions {
		queries[i] = source.Query{Partition: p.id, Time: which(p)}
	}
	return r.logs.Offsets(ctx, queries, 0)
}

func (r *round) countUnprotected(ctx context.Context, partitions []*partition) error {
	starts, err := r.listOffsetsOnce(ctx, partitions, func(*partition) kafka.TimestampMs { return kafka.TimestampEarliest })
	if err != nil {
		return err
	}
	ends, err := r.listOffsetsOnce(ctx, partitions, func(*partition) kafka.TimestampMs { return kafka.TimestampLatest })
	if err != nil {
		return err
	}
	for i, p := range partitions {
		if starts[i].Err == nil && ends[i].Err == nil {
			p.Start = starts[i].Offset
			p.End = p.Start
			p.Wanted = ends[i].Offset
			p.Issued = max(p.Issued, p.Wanted)
		}
	}
	return nil
}

// dateUncopied finds the time of the oldest unprotected record of each partition without fetching it. It uses the
// first record whose timestamp is above those of all protected records.
func (r *round) dateUncopied(ctx context.Context, partitions []*partition) error {
	var undated []*partition
	for _, p := range partitions {
		if p.Missing() == 0 {
			p.Oldest = time.Time{}
		} else if p.datedOffset != max(p.Start, p.End) {
			undated = append(undated, p)
		}
	}
	found, err := r.listOffsetsOnce(ctx, undated, func(p *partition) kafka.TimestampMs { return p.Progress.Newest + 1 })
	if err != nil {
		return err
	}
	for i, p := range undated {
		timestamp := p.Progress.Newest
		if found[i].Err == nil && found[i].Offset >= 0 {
			timestamp = found[i].Timestamp
			p.datedOffset = max(p.Start, p.End)
		}
		if timestamp > 0 {
			p.Oldest = time.UnixMilli(timestamp).UTC()
		}
	}
	return nil
}
