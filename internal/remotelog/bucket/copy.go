package bucket

import (
	"context"
	"fmt"

	"barnabas/internal/objectstore"
	"barnabas/internal/remotelog"
)

// Copy stores the segment m of the bucket from in b, as the segment to. That has the offsets and the
// size of m.Segment, and may differ in all else. The store copies the log and the indexes if it can.
// The source is checked with CheckSizes and is never changed. A Copy may be repeated.
func (b *Bucket) Copy(ctx context.Context, from *Bucket, m *Manifest, to remotelog.Segment) error {
	target := &Manifest{Segment: to, chunks: m.chunks, indexes: m.indexes}
	manifest, err := b.placeCopy(m, target)
	if err != nil {
		return err
	}
	if err := from.CheckSizes(ctx, m); err != nil {
		return err
	}
	for _, suffix := range [...]Suffix{LogSuffix, IndexesSuffix} {
		object := objectstore.Source{Store: from.store, Key: m.Stem.Key(suffix), Size: m.ObjectSize(suffix)}
		if err := b.store.Copy(ctx, target.Stem.Key(suffix), object); err != nil {
			return objectError(object.Key, err)
		}
	}
	return b.put(ctx, target.Stem.Key(ManifestSuffix), objectstore.Body{manifest})
}

// CopyLog is a Copy that stores the given indexes, and does not need those of the source.
func (b *Bucket) CopyLog(ctx context.Context, from *Bucket, m *Manifest, to remotelog.Segment, x remotelog.Indexes) error {
	indexes, table := packIndexes(x)
	target := &Manifest{Segment: to, chunks: m.chunks, indexes: table}
	manifest, err := b.placeCopy(m, target)
	if err != nil {
		return err
	}
	log := objectstore.Source{Store: from.store, Key: m.Stem.Key(LogSuffix), Size: m.ObjectSize(LogSuffix)}
	if err := from.checkSize(ctx, m, LogSuffix); err != nil {
		return err
	}
	if err := b.store.Copy(ctx, target.Stem.Key(LogSuffix), log); err != nil {
		return objectError(log.Key, err)
	}
	if err := b.put(ctx, target.Stem.Key(IndexesSuffix), indexes); err != nil {
		return err
	}
	return b.put(ctx, target.Stem.Key(ManifestSuffix), objectstore.Body{manifest})
}

// placeCopy is place for a copy of m.
func (b *Bucket) placeCopy(m, target *Manifest) ([]byte, error) {
	manifest, err := b.place(target)
	if err != nil {
		return nil, err
	}
	to := target.Segment
	source := m.Segment
	if to.Start != source.Start || to.Last != source.Last || to.Size != source.Size {
		return nil, fmt.Errorf("%w: a copy of %q must have its offsets and its size", objectstore.ErrInvalid, m.Stem)
	}
	// Two stores may be one bucket under two names, so only the keys are compared.
	if target.Stem == m.Stem {
		return nil, fmt.Errorf("%w: a copy of %q must have another key", objectstore.ErrInvalid, m.Stem)
	}
	return manifest, nil
}
