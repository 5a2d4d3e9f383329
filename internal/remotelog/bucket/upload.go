package bucket

import (
	"context"
	"fmt"
	"io"

	"barnabas/internal/objectstore"
	"barnabas/internal/remotelog"
)

// Throttle blocks until n more bytes may be sent, or ctx is done. An upload calls it for every few
// hundred KiB or less, one call at a time, and possibly on another goroutine. Nil is no limit.
type Throttle func(ctx context.Context, n int) error

// Upload writes the three objects of a segment whose log has s.Size bytes. It does not call u.Release.
// It fails with ErrBadSegment if the log is damaged. After any error, objects may exist, and the caller
// removes them with Delete.
func (b *Bucket) Upload(ctx context.Context, s remotelog.Segment, u remotelog.Upload, throttle Throttle) error {
	if throttle == nil {
		throttle = func(context.Context, int) error { return nil }
	}
	indexes, table := packIndexes(u.Indexes)
	m := &Manifest{Segment: s, chunks: fixedIndex(int64(b.layout.ChunkSize), int64(s.Size)), indexes: table}
	manifest, err := b.place(m)
	if err != nil {
		return err
	}
	key := m.Stem.Key(LogSuffix)
	log := &outgoingLog{checked: newCheckedLog(u.Log, s), throttle: func(n int) error { return throttle(ctx, n) }}
	if err := b.store.PutFrom(ctx, key, log, int64(s.Size)); err != nil {
		return objectError(key, err)
	}
	if !log.complete() {
		return fmt.Errorf("%q: the store confirmed the upload before it had received all of it", key)
	}
	if err := b.put(ctx, m.Stem.Key(IndexesSuffix), indexes); err != nil {
		return err
	}
	return b.put(ctx, m.Stem.Key(ManifestSuffix), objectstore.Body{manifest})
}

// outgoingLog is a log as the content of an upload. Each byte is checked once and throttled once a
// try: the check is part of the read for a digest if there is one, and else of the read that sends.
type outgoingLog struct {
	checked  *checkedLog
	throttle func(n int) error
	// digested is the part whose checked bytes the store has a digest of.
	digested objectstore.Range
	// sent is the position after the last read that sends.
	sent int64
}

// Preview implements objectstore.Previewer.
func (l *outgoingLog) Preview(digest io.Writer, part objectstore.Range) error {
	l.digested = objectstore.Range{}
	if err := objectstore.CopyContent(digest, l.checked, part); err != nil {
		return err
	}
	l.checked.mark() // A repeat of the next part must continue the scan of the bytes in this digest.
	l.digested = part
	return nil
}

func (l *outgoingLog) ReadAt(p []byte, offset int64) (int, error) {
	err := l.throttle(len(p))
	if err != nil {
		return 0, err
	}
	if l.digested.Contains(offset, len(p)) {
		err = l.checked.readUnchecked(p, offset)
	} else {
		_, err = l.checked.ReadAt(p, offset)
	}
	if err != nil {
		return 0, err
	}
	l.sent = offset + int64(len(p))
	return len(p), nil
}

// complete reports whether the whole log is valid and was sent.
func (l *outgoingLog) complete() bool { return l.checked.complete() && l.sent == l.checked.scan.size }

// place sets the stem of a new manifest, and returns its object.
func (b *Bucket) place(m *Manifest) ([]byte, error) {
	stem, err := b.Stem(m.Segment)
	if err != nil {
		return nil, err
	}
	m.Stem = stem
	data, err := m.encode()
	if err != nil {
		return nil, fmt.Errorf("%q: %w: %w", stem.Key(ManifestSuffix), objectstore.ErrInvalid, err)
	}
	return data, nil
}
