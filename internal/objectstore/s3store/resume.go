package s3store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"barnabas/internal/objectstore"
)

// A download may be resumed baseResumes times, and once more for every bytesPerResume of its length.
const (
	baseResumes    = 100
	bytesPerResume = 16 << 10
)

var errReplaced = errors.New("the object's size or ETag has changed")

// version identifies the content of an object. The size is 0 if the response does not report it.
type version struct {
	size int64
	etag string
}

func versionOf(out *s3.GetObjectOutput) version {
	v := version{size: aws.ToInt64(out.ContentLength), etag: aws.ToString(out.ETag)}
	if header := aws.ToString(out.ContentRange); header != "" {
		var first, last int64
		if _, err := fmt.Sscanf(header, "bytes %d-%d/%d", &first, &last, &v.size); err != nil {
			v.size = 0
		}
	}
	return v
}

// download reads a range. When a response ends early, it requests the rest of the same version at once.
// It is not safe for concurrent use; its context interrupts a read.
type download struct {
	store   *Store
	ctx     context.Context
	key     string
	version version
	rest    objectstore.Range
	body    io.ReadCloser
	// resumes is how often the download may still be resumed.
	resumes int64
	// cut is the error that ended body, and failure the one that ended the download.
	cut, failure error
}

// resumable returns a reader of the range r, with which the response out begins.
func (s *Store) resumable(ctx context.Context, key string, r objectstore.Range, out *s3.GetObjectOutput) io.ReadCloser {
	body := objectstore.Exactly(out.Body, key, r.Length)
	v := versionOf(out)
	if v.size <= 0 {
		return body
	}
	return &download{store: s, ctx: ctx, key: key, version: v, rest: r, body: body, resumes: baseResumes + r.Length/bytesPerResume}
}

func (d *download) Read(p []byte) (n int, err error) {
	if d.rest.Length == 0 {
		return 0, io.EOF
	}
	if len(p) == 0 || d.failure != nil {
		return 0, d.failure
	}
	if d.cut == nil {
		n, d.cut = d.body.Read(p)
	}
	if n == 0 && d.cut != nil {
		n, d.failure = d.resume(p)
	}
	d.rest.Offset += int64(n)
	d.rest.Length -= int64(n)
	return n, d.failure
}

// resume replaces the body, and reads its first bytes into p. A try succeeds with its first byte, so
// only tries without progress are followed by a pause and count toward S3Config.Attempts.
func (d *download) resume(p []byte) (n int, err error) {
	cause := d.cut
	if d.ctx.Err() != nil {
		return 0, errors.Join(cause, d.ctx.Err())
	}
	if d.resumes == 0 {
		return 0, fmt.Errorf("%w; the download was cut too often", cause)
	}
	d.resumes--
	in := d.store.getInput(d.key)
	in.Range = rangeHeader(d.rest)
	var replaced bool
	err = d.store.do(d.ctx, request{method: http.MethodGet, key: d.key, untimed: true, send: func(ctx context.Context, sign signOption) error {
		_ = d.body.Close() // It has failed already.
		out, err := d.store.api.GetObject(ctx, in, sign)
		if err != nil {
			return err
		}
		d.body = objectstore.Exactly(out.Body, d.key, d.rest.Length)
		replaced = versionOf(out) != d.version
		if replaced {
			return nil
		}
		if err := checkRange(out, d.rest); err != nil {
			return err
		}
		n, d.cut = d.body.Read(p)
		if n == 0 {
			return d.cut
		}
		return nil
	}})
	// A replaced object is not a damaged one, so this error has no class. A new download decides.
	if replaced || errors.Is(err, objectstore.ErrTruncated) {
		err = errReplaced
	}
	if err != nil {
		return 0, fmt.Errorf("%w; cannot resume: %w", cause, err)
	}
	return n, nil
}

func (d *download) Close() error { return d.body.Close() }
