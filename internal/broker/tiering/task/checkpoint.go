package task

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
	"barnabas/internal/remotelog/catalog"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/producerstate"
)

// Holding returns the finished segment that has an offset in a leader epoch. It does no I/O.
func (w *Worker) Holding(p kafka.TopicIDPartition, epoch kafka.LeaderEpoch, offset kafka.Offset) (s remotelog.Segment, err error) {
	shard := w.o.Catalogs.shard(p)
	if !shard.Ready() {
		return s, remotelog.ErrNotReady
	}
	shard.read(func(c *catalog.Catalog) { s, err = c.Holding(p, epoch, offset) })
	return s, err
}

// Newest reads the metadata to its end, and returns the last finished segment of the highest
// leader epoch. Where records are lost there may be a later one, so it fails.
func (w *Worker) Newest(ctx context.Context, p kafka.TopicIDPartition) (s remotelog.Segment, err error) {
	shard := w.o.Catalogs.shard(p)
	if shard == nil {
		return s, remotelog.ErrNotReady
	}
	if err := w.o.Topic.Sync(ctx, shard.number); err != nil {
		return s, fmt.Errorf("%w: %w", remotelog.ErrNotReady, err)
	}
	if !shard.Ready() || w.o.Catalogs.shard(p) != shard {
		return s, remotelog.ErrNotReady
	}
	if err := shard.Loss(); err != nil {
		return s, err
	}
	shard.read(func(c *catalog.Catalog) { s, err = c.Newest(p) })
	return s, err
}

// Checkpoint downloads the state of the log at the end of a segment.
func (w *Worker) Checkpoint(ctx context.Context, s remotelog.Segment) (remotelog.Checkpoint, error) {
	m, err := w.o.Bucket.Manifest(ctx, s)
	if err != nil {
		return remotelog.Checkpoint{}, err
	}
	indexes, err := w.o.Bucket.ReadIndexes(ctx, m, bucket.ProducerSnapshot, bucket.LeaderEpochs)
	if err != nil {
		return remotelog.Checkpoint{}, err
	}
	epochs, err := commitlog.ParseEpochs(indexes.LeaderEpochs)
	epochs = slices.DeleteFunc(epochs, func(e kafka.EpochStart) bool { return e.Start > s.Last })
	if err == nil {
		err = compareEpochs(epochs, s)
	}
	if err != nil {
		return remotelog.Checkpoint{}, fmt.Errorf("%q: %w: leader epochs: %w", m.Stem.Key(bucket.IndexesSuffix), bucket.ErrDamaged, err)
	}
	if highest := producerstate.HighestOffset(indexes.ProducerSnapshot); highest > s.Last {
		return remotelog.Checkpoint{}, fmt.Errorf("%q: %w: the producer snapshot has offset %d, and the segment ends at %d",
			m.Stem.Key(bucket.IndexesSuffix), bucket.ErrDamaged, highest, s.Last)
	}
	return remotelog.Checkpoint{Next: s.Last + 1, Epochs: epochs, ProducerSnapshot: indexes.ProducerSnapshot}, nil
}

// compareEpochs checks the leader epochs of a checkpoint, which have no checksum, against the metadata.
// Both begin at a log start, so only the offsets that both know are compared.
func compareEpochs(epochs []kafka.EpochStart, s remotelog.Segment) error {
	if len(epochs) == 0 {
		return errors.New("none begins within or before the segment")
	}
	first := max(epochs[0].Start, s.Epochs[0].Start, s.Start)
	for _, e := range slices.Concat(epochs, s.Epochs) {
		o := min(max(e.Start, first), s.Last)
		got := remotelog.Checkpoint{Next: o + 1, Epochs: epochs}.LastEpoch()
		want := remotelog.Checkpoint{Next: o + 1, Epochs: s.Epochs}.LastEpoch()
		if got != want {
			return fmt.Errorf("offset %d has epoch %d, and %d in the segment's metadata", o, got, want)
		}
	}
	return nil
}

// LogStart returns the first offset of the history that ends in a checkpoint.
func (w *Worker) LogStart(p kafka.TopicIDPartition, c remotelog.Checkpoint) (kafka.Offset, error) {
	h := remotelog.History{Partition: p, Epochs: c.Epochs, LocalStart: c.Next, LogEnd: c.Next}
	segments, err := w.o.Catalogs.Segments(h, 0)
	if err != nil {
		return kafka.NoOffset, err
	}
	if len(segments) == 0 {
		return c.Next, nil
	}
	// The uploader's epochs began at its log start.
	return max(segments[0].Start, c.Epochs[0].Start), nil
}
