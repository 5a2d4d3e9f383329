package httpstore

import (
	"context"
	"crypto/md5"
	"io"
	"sync"

	"barnabas/internal/objectstore"
)

// Section is a range of the content of an upload: an object or a part.
type Section struct {
	Content io.ReaderAt
	objectstore.Range
	// Streamed is true for the content of a PutFrom, whose reads may take any time.
	Streamed bool
	// OnlyCRC is true if the store checks the content by a CRC, so that it needs no digest.
	OnlyCRC bool
}

// InMemory returns the section that is a whole body.
func InMemory(body objectstore.Body) Section {
	return Section{Content: pieces(body), Length: body.Size()}
}

// Split cuts a range into parts of a size, or into larger ones if there would be too many.
func Split(whole objectstore.Range, size int64) []objectstore.Range {
	size = max(size, whole.Length/objectstore.MaxParts+1)
	var parts []objectstore.Range
	for offset := whole.Offset; offset < whole.End(); offset += size {
		parts = append(parts, objectstore.Range{Offset: offset, Length: min(size, whole.End()-offset)})
	}
	return parts
}

// MD5 reads the section for its digest. Its error ends the tries.
func (c Section) MD5(ctx context.Context) (_ []byte, err error) {
	sum := md5.New()
	w := cancelableWriter{ctx: ctx, to: sum}
	if content, ok := c.Content.(objectstore.Previewer); ok {
		err = content.Preview(w, c.Range)
	} else {
		err = objectstore.CopyContent(w, c.Content, c.Range)
	}
	if err != nil {
		return nil, sourceError{cause: err}
	}
	return sum.Sum(nil), nil
}

// Send gives one try the section as its body. The content is not used after the call. A failure to
// read it replaces the result of send, and ends the tries.
func (c Section) Send(send func(body io.ReadSeeker) error) error {
	lent := &lentContent{content: c.Content}
	err := send(io.NewSectionReader(lent, c.Offset, c.Length))
	if failure := lent.release(); failure != nil {
		return sourceError{cause: failure}
	}
	return err
}

// cancelableWriter fails once its context is done.
type cancelableWriter struct {
	ctx context.Context
	to  io.Writer
}

func (w cancelableWriter) Write(p []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, err
	}
	return w.to.Write(p)
}

// sourceError is a failure to read the content of an upload. It ends the tries.
type sourceError struct{ cause error }

func (e sourceError) Error() string { return e.cause.Error() }
func (e sourceError) Unwrap() error { return e.cause }

// pieces is a body as content.
type pieces objectstore.Body

// Preview writes a part without a copy.
func (b pieces) Preview(digest io.Writer, part objectstore.Range) error {
	upToEnd, _ := objectstore.Body(b).Split(part.End())
	_, inPart := upToEnd.Split(part.Offset)
	for _, piece := range inPart {
		if _, err := digest.Write(piece); err != nil {
			return err
		}
	}
	return nil
}

func (b pieces) ReadAt(p []byte, offset int64) (n int, err error) {
	for _, piece := range b {
		skipped := min(offset, int64(len(piece)))
		offset -= skipped
		n += copy(p[n:], piece[skipped:])
		if n == len(p) {
			return n, nil
		}
	}
	return n, io.EOF
}

// lentContent reads content until it is released. The transport may go on reading after it has
// returned an early response, when the content belongs to the caller again. No byte of a read that
// failed is returned, so the store never receives the whole body after a failure.
type lentContent struct {
	mu      sync.Mutex
	content io.ReaderAt // guarded by mu; nil after the release
	failure error       // guarded by mu
}

func (l *lentContent) ReadAt(p []byte, offset int64) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failure != nil {
		return 0, l.failure
	}
	if l.content == nil {
		return 0, io.EOF
	}
	l.failure = objectstore.ReadContent(l.content, p, offset)
	if l.failure != nil {
		return 0, l.failure
	}
	return len(p), nil
}

// release waits for a read in progress, and returns the error of the content, if any.
func (l *lentContent) release() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.content = nil
	return l.failure
}
