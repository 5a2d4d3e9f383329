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

// OpenRange implements objectstore.Archive. The reader resumes a response that ends early.
func (s *Store) OpenRange(ctx context.Context, key string, r objectstore.Range) (io.ReadCloser, error) {
	if err := r.Check(); err != nil {
		return nil, err
	}
	in := s.getInput(key)
	in.Range = rangeHeader(r)
	var body io.ReadCloser
	err := s.do(ctx, request{method: http.MethodGet, key: key, untimed: true, send: func(ctx context.Context, sign signOption) error {
		out, err := s.api.GetObject(ctx, in, sign)
		if err != nil {
			return err
		}
		if err := checkRange(out, r); err != nil {
			return errors.Join(err, out.Body.Close())
		}
		body = s.resumable(ctx, key, r, out)
		return nil
	}})
	return body, err
}

func rangeHeader(r objectstore.Range) *string {
	return new(fmt.Sprintf("bytes=%d-%d", r.Offset, r.End()-1))
}

// checkRange returns an error unless a response announces exactly the range r.
func checkRange(out *s3.GetObjectOutput, r objectstore.Range) error {
	header := aws.ToString(out.ContentRange)
	if header == "" {
		if r.Offset == 0 && aws.ToInt64(out.ContentLength) == r.Length { // The range is the whole object.
			return r.CheckObject(r.Length)
		}
		return errors.New("the response ignores the Range header")
	}
	var first, last, size int64
	fields, _ := fmt.Sscanf(header, "bytes %d-%d/%d", &first, &last, &size) // The size may be "*".
	if err := r.CheckObject(size); fields == 3 && err != nil {
		return err
	}
	if fields < 2 || first != r.Offset || last != r.End()-1 {
		return fmt.Errorf("the response has the range %.80q instead of %s", header, *rangeHeader(r))
	}
	if out.ContentLength != nil && *out.ContentLength != r.Length {
		return fmt.Errorf("the response has %d bytes instead of %d", *out.ContentLength, r.Length)
	}
	return nil
}
