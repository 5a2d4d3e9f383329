package s3store

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"barnabas/internal/objectstore"
)

// abortTimeout limits the abort of a failed upload, which also follows a cancellation.
const abortTimeout = 2 * time.Second

// PutFrom implements objectstore.Archive.
func (s *Store) PutFrom(ctx context.Context, key string, content io.ReaderAt, size int64) error {
	if size == 0 {
		return s.Put(ctx, key, nil, objectstore.PutOptions{})
	}
	whole := objectstore.Range{Length: size}
	if size <= s.config.PartSize {
		return s.streamObject(ctx, key, section{content: content, Range: whole})
	}
	return s.writeParts(ctx, key, split(whole, s.config.PartSize), func(u *s3Upload, r objectstore.Range) error {
		return u.streamPart(ctx, section{content: content, Range: r})
	})
}

// split cuts a range into parts of a size, or into larger ones if there would be too many.
func split(whole objectstore.Range, size int64) []objectstore.Range {
	size = max(size, whole.Length/objectstore.MaxParts+1)
	var parts []objectstore.Range
	for offset := whole.Offset; offset < whole.End(); offset += size {
		parts = append(parts, objectstore.Range{Offset: offset, Length: min(size, whole.End()-offset)})
	}
	return parts
}

// writeParts makes a multipart upload, which it aborts after any error.
func (s *Store) writeParts(ctx context.Context, key string, parts []objectstore.Range, write func(*s3Upload, objectstore.Range) error) error {
	u, err := s.begin(ctx, key, objectstore.PutOptions{})
	if err != nil {
		return err
	}
	for i := 0; i < len(parts) && err == nil; i++ {
		err = write(u, parts[i])
	}
	if err == nil {
		err = u.Complete(ctx)
	}
	if err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
		defer cancel()
		_ = u.Abort(ctx) // What remains is no object, and AbortUploads removes it.
	}
	return err
}

func (s *Store) streamObject(ctx context.Context, key string, c section) error {
	digest, err := s.streamDigest(c)
	if err != nil {
		return err
	}
	in := s.newObject(key, objectstore.PutOptions{})
	in.ContentLength = &c.Length
	in.ContentMD5 = digest
	return s.stream(ctx, key, c, func(ctx context.Context, body io.Reader, sign signOption) error {
		in.Body = body
		out, err := s.api.PutObject(ctx, &in, sign, unsignedPayload)
		if err == nil && !confirmsPut(out.ResultMetadata, aws.ToString(digest)) {
			return s.confirm(ctx, key, objectstore.Info{Size: c.Length}, sign)
		}
		return err
	})
}

func (u *s3Upload) streamPart(ctx context.Context, c section) error {
	digest, err := u.s.streamDigest(c)
	if err != nil {
		return err
	}
	in, err := u.nextPart(c.Length, digest)
	if err != nil {
		return err
	}
	return u.s.stream(ctx, u.key, c, func(ctx context.Context, body io.Reader, sign signOption) error {
		in.Body = body
		return u.sendPart(ctx, in, sign)
	})
}

// stream sends a PUT whose body each try reads from c.
func (s *Store) stream(ctx context.Context, key string, c section, send func(context.Context, io.Reader, signOption) error) error {
	return s.do(ctx, request{method: http.MethodPut, key: key, untimed: true, send: func(ctx context.Context, _ io.Reader, sign signOption) error {
		body := &sectionReader{rest: c}
		err := send(ctx, body, sign)
		if failure := body.release(); failure != nil {
			return sourceError{cause: failure}
		}
		return err
	}})
}

// streamDigest returns the Content-MD5 of c, or nil if none is to be sent.
func (s *Store) streamDigest(c section) (*string, error) {
	if !s.config.StreamMD5 {
		return nil, nil
	}
	sum := md5.New()
	if _, err := io.Copy(sum, &sectionReader{rest: c}); err != nil {
		return nil, err
	}
	return new(base64.StdEncoding.EncodeToString(sum.Sum(nil))), nil
}

// sourceError is a failure to read the content of an upload. It ends the tries.
type sourceError struct{ cause error }

func (e sourceError) Error() string { return e.cause.Error() }
func (e sourceError) Unwrap() error { return e.cause }

// section is a range of the content of an upload.
type section struct {
	content io.ReaderAt
	objectstore.Range
}

// sectionReader reads a section until it is released, for the reason that bodyReader gives. It returns
// no byte of a read that failed, so the store never receives the whole body after a failure.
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
