package bucket

import (
	"context"
	"errors"

	"barnabas/internal/objectstore"
	"barnabas/internal/remotelog"
)

// Delete removes the objects of a segment, and the parts of an interrupted upload. It succeeds also if
// some or all of them do not exist. Of s it uses the partition, the id, the start and the custom metadata.
func (b *Bucket) Delete(ctx context.Context, s remotelog.Segment) error {
	stem, err := b.Stem(s)
	if err != nil {
		return err
	}
	for _, suffix := range [...]Suffix{ManifestSuffix, IndexesSuffix} {
		if err := b.store.Delete(ctx, stem.Key(suffix)); err != nil {
			return objectError(stem.Key(suffix), err)
		}
	}
	key := stem.Key(LogSuffix)
	if err := b.abortUnfinished(ctx, key); err != nil {
		return objectError(key, err)
	}
	return objectError(key, b.store.Delete(ctx, key))
}

// abortUnfinished discards the parts of a log object that was never completed. A store that does not
// allow that keeps them until a lifecycle rule removes them.
func (b *Bucket) abortUnfinished(ctx context.Context, key string) error {
	_, err := b.store.Head(ctx, key)
	if errors.Is(err, objectstore.ErrNotFound) {
		err = b.store.AbortUploads(ctx, key)
	}
	if errors.Is(err, objectstore.ErrDenied) || errors.Is(err, objectstore.ErrInvalid) {
		return nil
	}
	return err
}
