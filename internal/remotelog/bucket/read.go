package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"

	"barnabas/internal/objectstore"
	"barnabas/internal/remotelog"
)

// Manifest downloads the manifest of a segment, and checks that it agrees with the segment's id,
// offsets and size.
func (b *Bucket) Manifest(ctx context.Context, s remotelog.Segment) (*Manifest, error) {
	stem, err := b.Stem(s)
	if err != nil {
		return nil, err
	}
	m, err := b.readManifest(ctx, stem, NameOf(s))
	if err != nil {
		return nil, err
	}
	if found := m.Segment; found.Last != s.Last || found.Size != s.Size {
		return nil, fmt.Errorf("%q: %w: it describes %d bytes up to offset %d, and the metadata %d bytes up to offset %d",
			stem.Key(ManifestSuffix), ErrDamaged, found.Size, found.Last, s.Size, s.Last)
	}
	return m, nil
}

// ManifestOf downloads the manifest of a segment that a listing has shown.
func (b *Bucket) ManifestOf(ctx context.Context, n Name) (*Manifest, error) {
	return b.readManifest(ctx, Stem(b.layout.Prefix+n.String()), n)
}

func (b *Bucket) readManifest(ctx context.Context, stem Stem, n Name) (*Manifest, error) {
	key := stem.Key(ManifestSuffix)
	data, err := b.store.Get(ctx, key, maxManifest)
	if err != nil {
		return nil, objectError(key, err)
	}
	m, err := decodeManifest(data)
	if err != nil {
		return nil, fmt.Errorf("%q: %w", key, err)
	}
	if found := NameOf(m.Segment); found != n {
		return nil, fmt.Errorf("%q: %w: it describes the segment %.400q", key, ErrDamaged, found)
	}
	m.Stem = stem
	return m, nil
}

// CheckSizes checks that the log and the indexes exist and have the sizes that the manifest implies.
func (b *Bucket) CheckSizes(ctx context.Context, m *Manifest) error {
	if err := b.checkSize(ctx, m, LogSuffix); err != nil {
		return err
	}
	return b.checkSize(ctx, m, IndexesSuffix)
}

func (b *Bucket) checkSize(ctx context.Context, m *Manifest, suffix Suffix) error {
	key := m.Stem.Key(suffix)
	info, err := b.store.Head(ctx, key)
	if err != nil {
		return objectError(key, err)
	}
	if size := m.ObjectSize(suffix); info.Size != size {
		return fmt.Errorf("%q: %w: it has %d bytes instead of %d", key, ErrDamaged, info.Size, size)
	}
	return nil
}

// OpenLog starts to read length bytes at a position of the log as it was before any compression, with
// one request. The range must not be empty and must end within m.Segment.Size. The reader returns io.EOF
// only after the whole range, and lasts until it is closed or ctx is done. An object of another size than
// the manifest implies is an ErrDamaged.
func (b *Bucket) OpenLog(ctx context.Context, m *Manifest, position, length int64) (io.ReadCloser, error) {
	key := m.Stem.Key(LogSuffix)
	r := objectstore.Range{Offset: position, Length: length, ObjectSize: m.ObjectSize(LogSuffix)}
	if r.Check() != nil || r.End() > m.chunks.OriginalFileSize {
		return nil, fmt.Errorf("%q: %w: %d bytes at %d are not within the log of %d bytes",
			key, objectstore.ErrInvalid, length, position, m.chunks.OriginalFileSize)
	}
	if !m.Compressed() {
		body, err := b.store.OpenRange(ctx, key, r)
		return body, objectError(key, err)
	}
	body, err := b.store.OpenRange(ctx, key, m.chunks.stored(position/m.ChunkSize(), (r.End()-1)/m.ChunkSize()))
	if err != nil {
		return nil, objectError(key, err)
	}
	return &chunkReader{ReadCloser: body, key: key, index: &m.chunks, rest: r}, nil
}

// ReadLog fills p from a position of the log, as OpenLog would.
func (b *Bucket) ReadLog(ctx context.Context, m *Manifest, p []byte, position int64) error {
	if len(p) == 0 {
		return nil
	}
	body, err := b.OpenLog(ctx, m, position, int64(len(p)))
	if err != nil {
		return err
	}
	_, err = io.ReadFull(body, p)
	return errors.Join(err, body.Close())
}
