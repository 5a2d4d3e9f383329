package objectstore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"
)

const (
	maxResponse = 1 << 20 // bytes of a response that is not an object
	// A try may take a minute, and a second for every minRate bytes that it sends.
	minRate = 256 << 10
)

type request struct {
	method, key string
	query       url.Values
	header      http.Header
	body        Body
	limit       int64 // of the response's body; the default is maxResponse
}

type response struct {
	header http.Header
	size   int64
	body   []byte
}

// do sends r, and repeats it after transient errors and with renewed keys.
func (s *S3) do(ctx context.Context, r request) (result response, err error) {
	err = withKeyRenewal(s.config.KeySource, func() error {
		result, err = s.send(ctx, r)
		return err
	})
	return result, err
}

func (s *S3) keys(ctx context.Context) (Keys, error) {
	if source := s.config.KeySource; source != nil {
		return source.Keys(ctx)
	}
	v, err := s.credentials.GetWithContext(&credentials.CredContext{Client: s.client, Context: ctx})
	return Keys{AccessKey: v.AccessKeyID, SecretKey: v.SecretAccessKey, SessionToken: v.SessionToken}, err
}

func (s *S3) send(ctx context.Context, r request) (response, error) {
	if err := CheckKey(r.key); err != nil {
		return response{}, err
	}
	header := http.Header{"X-Amz-Content-Sha256": {"UNSIGNED-PAYLOAD"}}
	maps.Copy(header, r.header)
	if r.body.Size() > 0 {
		// The signature covers this header, and so the body. Buckets with Object Lock require it.
		sum := md5.New()
		for _, piece := range r.body {
			sum.Write(piece)
		}
		header.Set("Content-Md5", base64.StdEncoding.EncodeToString(sum.Sum(nil)))
	}
	if r.body.Size() > 64<<10 {
		// Otherwise a refusal during the upload shows only as a broken connection.
		header.Set("Expect", "100-continue")
	}
	r.header = header
	for attempt, pause := 1, s.config.Backoff; ; attempt, pause = attempt+1, min(2*pause, 20*time.Second) {
		result, err := s.try(ctx, r)
		if err == nil {
			return result, nil
		}
		if attempt < s.config.Attempts && !Permanent(err) && !errors.Is(err, ErrNotFound) && !errors.Is(err, ErrExists) {
			select {
			case <-time.After(pause):
				continue
			case <-ctx.Done():
			}
		}
		return response{}, fmt.Errorf("%s %q: %w", r.method, "s3://"+s.config.Bucket+"/"+r.key, err)
	}
}

func (s *S3) try(ctx context.Context, r request) (response, error) {
	size := r.body.Size()
	ctx, cancel := context.WithTimeout(ctx, time.Minute+time.Duration(size/minRate)*time.Second)
	defer cancel()
	keys, err := s.keys(ctx)
	if err != nil {
		return response{}, err
	}
	u := s.base
	u.Path += "/" + r.key
	u.RawPath = s3utils.EncodePath(u.Path)
	u.RawQuery = s3utils.QueryEncode(r.query)
	req := http.Request{Method: r.method, URL: &u, Host: u.Host, Header: r.header.Clone(), ContentLength: size}
	expect := req.Header["Expect"]
	delete(req.Header, "Expect") // Proxies remove it, so it must not be signed.
	if size > 0 {
		body := &bodyReader{rest: slices.Clone(r.body)}
		defer body.release()
		req.Body = io.NopCloser(body)
	}
	signed := signer.SignV4(req, keys.AccessKey, keys.SecretKey, keys.SessionToken, s.config.Region)
	if expect != nil {
		signed.Header["Expect"] = expect
	}
	result, err := s.client.Do(signed.WithContext(ctx))
	if err != nil {
		return response{}, fmt.Errorf("%s cannot be reached: %w", u.Host, errors.Unwrap(err))
	}
	defer func() { _ = result.Body.Close() }()
	limit := cmp.Or(r.limit, maxResponse)
	ok := result.StatusCode/100 == 2
	if !ok {
		limit = maxResponse
	}
	body, err := io.ReadAll(io.LimitReader(result.Body, limit+1))
	switch {
	case err != nil:
		return response{}, err
	case !ok, r.method == http.MethodPost && bytes.Contains(body, []byte("<Error>")): // A completion can fail after 200 was sent.
		return response{}, s.classify(result, body)
	case int64(len(body)) > limit:
		return response{}, fmt.Errorf("%w: the response has more than %d bytes", ErrInvalid, limit)
	}
	return response{header: result.Header, size: result.ContentLength, body: body}, nil
}

// bodyReader reads a Body until it is released. The transport may go on reading after it has
// returned an early response, when the Body belongs to the caller again.
type bodyReader struct {
	mu   sync.Mutex
	rest Body // guarded by mu
}

func (b *bodyReader) Read(p []byte) (n int, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for len(b.rest) > 0 && n < len(p) {
		copied := copy(p[n:], b.rest[0])
		n = n + copied
		b.rest[0] = b.rest[0][copied:]
		if len(b.rest[0]) == 0 {
			b.rest = b.rest[1:]
		}
	}
	if len(b.rest) == 0 {
		err = io.EOF
	}
	return n, err
}

func (b *bodyReader) release() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.rest = nil
}

// classify turns an error response into an error of the right class.
func (s *S3) classify(r *http.Response, body []byte) error {
	var e struct{ Code, Message, Region string }
	_ = xml.Unmarshal(body, &e) // A proxy's response, or one to HEAD, has only a status.
	detail := fmt.Sprintf("HTTP %d", r.StatusCode)
	if e.Code != "" {
		detail += fmt.Sprintf(" %.300q", e.Code+": "+e.Message)
	}
	switch e.Code {
	case "NoSuchBucket":
		return fmt.Errorf("%w: create the bucket %s, or correct its name", ErrNoBucket, s.config.Bucket)
	case "ExpiredToken", "TokenRefreshRequired":
		s.credentials.Expire()
		return fmt.Errorf("%w: %s", errKeysExpired, detail)
	case "RequestTimeout", "RequestTimeTooSkewed", "IncompleteBody", "BadDigest", "NoSuchUpload", "KMS.ThrottlingException":
		return errors.New(detail)
	case "InvalidAccessKeyId", "InvalidToken", "InvalidTokenId", "SignatureDoesNotMatch":
		return fmt.Errorf("%w: check the access key and the secret key: %s", ErrDenied, detail)
	}
	region := cmp.Or(e.Region, r.Header.Get("X-Amz-Bucket-Region"))
	switch status := r.StatusCode; {
	case status == http.StatusNotFound:
		return ErrNotFound
	case status == http.StatusPreconditionFailed:
		return ErrExists
	case status == http.StatusForbidden || status == http.StatusUnauthorized:
		return fmt.Errorf("%w: check the permissions on the bucket %s: %s", ErrDenied, s.config.Bucket, detail)
	case status >= 500 && status != http.StatusNotImplemented, status == http.StatusOK, status == http.StatusConflict,
		status == http.StatusRequestTimeout, status == http.StatusTooManyRequests:
		return errors.New(detail)
	case region != "" && region != s.config.Region:
		return fmt.Errorf("%w: the bucket is in the region %.40q, not in %s: %s", ErrInvalid, region, s.config.Region, detail)
	}
	return fmt.Errorf("%w: %s", ErrInvalid, detail)
}
