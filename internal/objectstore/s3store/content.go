package s3store

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"io"
	"net/http"
	"sync"

	"barnabas/internal/objectstore"
)

// section is a range of the content of an upload: an object or a part.
type section struct {
	content io.ReaderAt
	objectstore.Range
	// streamed is true for the content of a PutFrom, whose reads may take any time.
	streamed bool
}

// payload is a section as one try sends it.
type payload struct {
	// body is nil if the section is empty.
	body io.Reader
	// digest is the Content-MD5, or empty if none is to be sent.
	digest string
}

// sendContent sends every request that has content, and keeps invariant 5 of objectstore. A store
// responds with BadDigest to a body that does not match its Content-MD5, and the request is repeated.
//
// Amazon S3, MinIO, Cloudflare R2 and Google Cloud Storage all check that header, for objects and for
// parts, and it satisfies Object Lock. It precedes the body, so the content is read twice. An ETag
// cannot replace it, because with KMS or a customer key it is not the MD5.
func (s *Store) sendContent(ctx context.Context, key string, c section, send func(context.Context, payload, signOption) error) error {
	try := func(ctx context.Context, sign signOption) (err error) {
		var p payload
		if !c.streamed || !s.config.NoStreamMD5 {
			p.digest, err = c.digest(ctx)
			if err != nil {
				return sourceError{cause: err}
			}
		}
		body := &sectionReader{rest: c}
		if c.Length > 0 {
			p.body = body
		}
		err = send(ctx, p, sign)
		if failure := body.release(); failure != nil {
			return sourceError{cause: failure}
		}
		return err
	}
	return s.do(ctx, request{method: http.MethodPut, key: key, size: c.Length, untimed: c.streamed, send: try})
}

// digest returns the Content-MD5 of the section.
func (c section) digest(ctx context.Context) (_ string, err error) {
	sum := md5.New()
	w := cancelableWriter{ctx: ctx, to: sum}
	if content, ok := c.content.(objectstore.Previewer); ok {
		err = content.Preview(w, c.Range)
	} else {
		err = objectstore.CopyContent(w, c.content, c.Range)
	}
	return base64.StdEncoding.EncodeToString(sum.Sum(nil)), err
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

// inMemory returns the section that is a whole body.
func inMemory(body objectstore.Body) section {
	return section{content: pieces(body), Range: objectstore.Range{Length: body.Size()}}
}

// pieces is a body as content.
type pieces objectstore.Body

// Preview writes the whole body, without a copy.
func (b pieces) Preview(digest io.Writer, _ objectstore.Range) error {
	for _, piece := range b {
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

// sectionReader reads a section until it is released. The transport may go on reading after it has
// returned an early response, when the content belongs to the caller again. The reader returns no
// byte of a read that failed, so the store never receives the whole body after a failure.
type sectionReader struct {
	mu      sync.Mutex
	rest    section // guarded by mu
	failure error   // guarded by mu
}

func (r *sectionReader) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failure != nil {
		return 0, r.failure
	}
	if r.rest.Length == 0 {
		return 0, io.EOF
	}
	p = p[:min(int64(len(p)), r.rest.Length)]
	r.failure = objectstore.ReadContent(r.rest.content, p, r.rest.Offset)
	if r.failure != nil {
		return 0, r.failure
	}
	r.rest.Offset += int64(len(p))
	r.rest.Length -= int64(len(p))
	return len(p), nil
}

// release waits for a read in progress, and returns the error of the content, if any.
func (r *sectionReader) release() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rest = section{}
	return r.failure
}
