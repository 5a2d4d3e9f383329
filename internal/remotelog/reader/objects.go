package reader

import (
	"context"
	"errors"
	"fmt"

	"barnabas/internal/objectstore"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

// manifest returns a segment's manifest from the cache, or downloads it.
func (r *Reader) manifest(ctx context.Context, s *remotelog.Segment) (*bucket.Manifest, error) {
	key := cacheKey{segment: keyOf(s), part: manifestPart}
	r.lock()
	m, cached := r.cache.get(key, r.now).(*bucket.Manifest)
	r.unlock()
	if cached {
		return m, nil
	}
	m, err := r.bucket.Manifest(ctx, *s)
	if err != nil {
		return nil, withCause(ctx, err)
	}
	r.lock()
	defer r.unlock()
	r.cache.put(&cacheEntry{key: key, value: m, bytes: m.Footprint(), used: r.now})
	r.cache.trim(r.limits, r.now)
	return m, nil
}

func (r *Reader) readLog(ctx context.Context, s *remotelog.Segment, position int64, p []byte) error {
	m, err := r.manifest(ctx, s)
	if err != nil {
		return err
	}
	if err := r.bucket.ReadLog(ctx, m, p, position); err != nil {
		return withCause(ctx, err)
	}
	r.counters.downloadedBytes.Add(int64(len(p)))
	return nil
}

func (r *Reader) readIndex(ctx context.Context, s *remotelog.Segment, p part) ([]byte, error) {
	m, err := r.manifest(ctx, s)
	if err != nil {
		return nil, err
	}
	index := [parts]bucket.Index{offsetPart: bucket.OffsetIndex, timePart: bucket.TimeIndex, txnPart: bucket.TxnIndex}[p]
	raw, err := r.bucket.ReadIndex(ctx, m, index)
	r.counters.downloadedBytes.Add(int64(len(raw)))
	return raw, withCause(ctx, err)
}

// withCause adds to an error that the download was canceled because of its timeout.
func withCause(ctx context.Context, err error) error {
	if err != nil && errors.Is(context.Cause(ctx), errTimeout) {
		return fmt.Errorf("%w: %w", errTimeout, err)
	}
	return err
}

// inObject adds the key of the object that holds a part to an error about its content.
func (r *Reader) inObject(s *remotelog.Segment, p part, err error) error {
	if err == nil {
		return nil
	}
	stem, stemErr := r.bucket.Stem(*s)
	if stemErr != nil {
		return errors.Join(err, stemErr)
	}
	suffix := bucket.IndexesSuffix
	if p == logPart {
		suffix = bucket.LogSuffix
	}
	return fmt.Errorf("object %s: %w", stem.Key(suffix), err)
}

// isDamage reports whether an error is about an object, and not about the store or the network.
func isDamage(err error) bool {
	return errors.Is(err, errDamaged) || errors.Is(err, bucket.ErrDamaged) || errors.Is(err, bucket.ErrUnsupported) ||
		errors.Is(err, objectstore.ErrNotFound)
}

// chunkBytesLocked returns the size of a segment's compressed chunks, or 0 if it is not known to have any.
func (r *Reader) chunkBytesLocked(s *segment) int64 {
	if m, ok := r.cache.peek(s, manifestPart).(*bucket.Manifest); ok && m.Compressed() {
		return m.ChunkSize()
	}
	return 0
}
