package registryclient

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"barnabas/internal/base/retry"
)

const (
	contentType = "application/vnd.schemaregistry.v1+json"
	// requestTimeout bounds one request, and maxResponseBytes its response.
	requestTimeout   = 30 * time.Second
	maxResponseBytes = 16 << 20
	// rounds is how often each URL is tried, with a pause that starts at firstPause and doubles.
	rounds     = 3
	firstPause = 100 * time.Millisecond
)

// Error is a refusal by the registry.
type Error struct {
	Status  int    `json:"-"`
	Code    int    `json:"error_code"`
	Message string `json:"message"`
	// retryAfter is how long the registry wants no further request, or 0.
	retryAfter time.Duration
	// mayExpectTLS is set for the response that a server with TLS gives to plain HTTP.
	mayExpectTLS bool
}

func (e *Error) Error() string { return fmt.Sprintf("schema registry error %d: %s", e.Code, e.Message) }

// ErrUnavailable is wrapped by an error that a later attempt may not have.
var ErrUnavailable = errors.New("the schema registry is unavailable")

// IsRegistryFault reports whether an error of reading a schema says nothing about the record that
// named it: the registry is unavailable, refuses the credentials, or is not at that URL. To decide
// whether a record may be skipped, use IsLookupFailure.
func IsRegistryFault(err error) bool {
	if refusal, ok := errors.AsType[*Error](err); ok {
		return refusal.Status < 400 || refusal.Status == http.StatusUnauthorized || refusal.Status == http.StatusForbidden ||
			refusal.Code == refusal.Status // the registry's own refusals have longer codes
	}
	return errors.Is(err, ErrUnavailable)
}

// call sends a request to the instance that last responded, and to the others if it fails. Every
// request of this package can be repeated safely.
func (c *Client) call(ctx context.Context, method, path string, body, response any) (err error) {
	var encoded []byte
	if body != nil {
		encoded, err = json.Marshal(body)
		if err != nil {
			return err
		}
	}
	first := int(c.preferred.Load())
	n := len(c.config.URLs)
	for attempt := 0; attempt < rounds*n && ctx.Err() == nil; attempt++ {
		if attempt > 0 && attempt%n == 0 {
			retry.Sleep(ctx, firstPause<<(attempt/n-1))
		}
		at := (first + attempt) % n
		err = c.adviseInheritance(c.callAndWait(ctx, method, c.config.URLs[at]+path, encoded, response))
		if errors.Is(err, ErrUnavailable) {
			return err // another attempt would come before the time that the registry has named
		}
		if refusal, ok := errors.AsType[*Error](err); err == nil || (ok && !isTemporary(refusal.Status)) {
			c.preferred.Store(int32(at))
			return err
		}
	}
	if ctx.Err() != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, ctx.Err())
	}
	return fmt.Errorf("%w: %s", ErrUnavailable, err.Error())
}

// isTemporary reports whether a later request may get another status.
func isTemporary(status int) bool {
	return status >= http.StatusInternalServerError || status == http.StatusRequestTimeout || status == http.StatusTooManyRequests
}

// IsAccessRefused reports whether the registry has refused a login, or a right of its user.
func IsAccessRefused(err error) bool {
	refusal, ok := errors.AsType[*Error](err)
	return ok && (refusal.Status == http.StatusUnauthorized || refusal.Status == http.StatusForbidden)
}

// callOne sends a request with the login that the registry has accepted last, and with the other if it refuses that.
func (c *Client) callOne(ctx context.Context, method, url string, body []byte, response any) error {
	call := func(authorization string) error {
		return c.send(ctx, outgoing{method: method, url: url, body: body, authorization: authorization}, response)
	}
	first := c.config.Authorization
	second := c.otherLogin
	prefersOther := c.prefersOther.Load()
	if prefersOther {
		first, second = second, first
	}
	err := call(first)
	if second == "" || !IsAccessRefused(err) {
		return err
	}
	if again := call(second); !IsAccessRefused(again) {
		c.prefersOther.Store(!prefersOther)
		return again
	}
	return err
}

// outgoing is one request. Its authorization may be empty, and its body nil.
type outgoing struct {
	method, url, authorization string
	body                       []byte
}

func (c *Client) send(ctx context.Context, out outgoing, response any) error {
	request, err := http.NewRequestWithContext(ctx, out.method, out.url, bytes.NewReader(out.body))
	if err != nil {
		return err
	}
	request.Header.Set("Accept", contentType)
	if out.body != nil {
		request.Header.Set("Content-Type", contentType)
	}
	if out.authorization != "" {
		request.Header.Set("Authorization", out.authorization)
		c.config.Audience.addTo(request.Header)
	}
	if c.authorize != nil {
		if err := c.authorize(request); err != nil {
			return err
		}
	}
	c.offer.addTo(request)
	r, err := c.http.Do(request)
	if err != nil {
		return err
	}
	data, err := io.ReadAll(io.LimitReader(r.Body, maxResponseBytes))
	err = errors.Join(err, r.Body.Close())
	if err != nil {
		return err
	}
	if r.StatusCode == http.StatusOK {
		return decodeResult(out.method, data, response)
	}
	if c.offer.answers(request, r.StatusCode) {
		return c.send(ctx, out, response)
	}
	refusal := &Error{Status: r.StatusCode, retryAfter: retryAfter(r)}
	if json.Unmarshal(data, refusal) != nil || refusal.Code == 0 {
		refusal.Code = r.StatusCode
		refusal.Message = http.StatusText(r.StatusCode)
		if r.StatusCode == http.StatusBadRequest && request.URL.Scheme == "http" {
			refusal.mayExpectTLS = true
			refusal.Message += "; if the registry uses TLS, its URL must begin with https://"
		}
	}
	return refusal
}

// decodeResult decodes a response with the status 200. It refuses JSON from something other than a registry,
// which would give records the schema id 0, or make valid records look unreadable.
func decodeResult(method string, data []byte, response any) error {
	if _, isSchema := response.(*stored); isSchema {
		var present struct {
			ID     *int32
			Schema *string
		}
		if err := json.Unmarshal(data, &present); err != nil {
			return err
		}
		if (method == http.MethodPost && present.ID == nil) || (method == http.MethodGet && present.Schema == nil) {
			return errors.New("the response lacks the schema or its id; check the registry's URL and any proxy")
		}
	}
	return json.Unmarshal(data, response)
}
