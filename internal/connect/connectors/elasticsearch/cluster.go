package elasticsearch

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"

	"barnabas/connect"
	"barnabas/internal/base/httpclient"
)

// maxResponse bounds the body of a response.
const maxResponse = 64 << 20

// cluster sends requests to its nodes in turn. Any goroutine may use it.
type cluster struct {
	*connector
	http *http.Client
	turn atomic.Uint32
	// confirm is connect.SinkTask.Confirm.
	confirm func(context.Context) error
}

type request struct {
	method, path string // the path is escaped, and may have a query
	body         []byte
	header       http.Header
}

type response struct {
	status int
	body   []byte
	// redirect is the target of a redirect, without its query, which may hold a token.
	redirect string
}

func newCluster(c *connector, confirm func(context.Context) error) (*cluster, error) {
	secure, err := c.tls.load(c.limits)
	if err != nil {
		return nil, err
	}
	return &cluster{connector: c, confirm: confirm, http: c.limits.HTTPClient(httpclient.Options{
		Timeout: c.readTimeout, ConnectTimeout: c.connectTimeout, Proxy: http.ProxyURL(c.proxy), TLS: secure,
		IdleConnections: c.lanes + 1, IdleTimeout: max(c.idleTimeout, 0), NoCompression: !c.compress,
	})}, nil
}

// do returns the first response that is not from a gateway whose node is down, or else the last outcome.
// An error is a connect.Retry unless a certificate is at fault.
func (c *cluster) do(ctx context.Context, r request) (result response, err error) {
	first := int(c.turn.Add(1) % uint32(len(c.urls)))
	for i := range c.urls {
		if err := c.confirm(ctx); err != nil { // invariant 5
			return response{}, err
		}
		result, err = c.try(ctx, c.urls[(first+i)%len(c.urls)].String(), r)
		if err == nil && (result.status < http.StatusBadGateway || result.status > http.StatusGatewayTimeout) {
			break
		}
	}
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
		return result, connect.Fatal(fmt.Errorf("%w; check %struststore.location and the host name", err, sslPrefix))
	}
	return result, connect.Retry(err)
}

func (c *cluster) try(ctx context.Context, base string, r request) (response, error) {
	out, err := http.NewRequestWithContext(ctx, r.method, strings.TrimSuffix(base, "/")+r.path, bytes.NewReader(r.body))
	if err != nil {
		return response{}, err
	}
	out.Header.Set("Content-Type", "application/json")
	if r.header != nil {
		out.Header = r.header.Clone()
	}
	if c.user != "" {
		out.SetBasicAuth(c.user, c.password)
	}
	in, err := c.http.Do(out)
	if err != nil {
		return response{}, fmt.Errorf("%s cannot be reached: %w", out.URL.Host, errors.Unwrap(err))
	}
	defer func() { _ = in.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(in.Body, maxResponse))
	if err != nil {
		return response{}, fmt.Errorf("reading the response of %s: %w", out.URL.Host, err)
	}
	result := response{status: in.StatusCode, body: body}
	if target, err := in.Location(); err == nil {
		result.redirect = target.Scheme + "://" + target.Host + target.Path
	}
	return result, nil
}

// serverError is the error of a request or of one action.
type serverError struct {
	Status       int `json:"-"`
	Type, Reason string
	// Header names the processor if an ingest pipeline has failed.
	Header struct {
		Processor json.RawMessage `json:"processor_type"`
	}
	redirect string
}

// ErrorClass implements secrets.Classified.
func (e *serverError) ErrorClass() string { return fmt.Sprint("HTTP ", e.Status) }

func (e *serverError) Error() string {
	if e.redirect != "" {
		return fmt.Sprintf("HTTP %d, a redirect to %.300q", e.Status, e.redirect)
	}
	if e.Type == "" {
		return fmt.Sprint("HTTP ", e.Status)
	}
	// The server appends the value, which does not belong in a log or a status.
	reason, _, _ := strings.Cut(e.Reason, " Preview of field's value")
	return fmt.Sprintf("HTTP %d %.500q", e.Status, e.Type+": "+reason)
}

// failure returns the error of a response, or nil.
func (r response) failure() *serverError {
	if r.status/100 == 2 {
		return nil
	}
	var body struct{ Error serverError }
	_ = json.Unmarshal(r.body, &body) // A proxy's response, or one to HEAD, has only a status.
	body.Error.Status = r.status
	body.Error.redirect = r.redirect
	return &body.Error
}

// transient reports whether the same request may succeed later, without a change to the connector.
func (e *serverError) transient() bool {
	return e.Status == http.StatusTooManyRequests || e.Status == http.StatusRequestTimeout || (e.Status >= 500 && e.Status != http.StatusNotImplemented) ||
		e.Type == "cluster_block_exception" || e.Type == "index_closed_exception" || e.misconfiguredIndex()
}

// misconfiguredIndex reports an alias without a write index, or a missing ingest pipeline. Only the reason
// tells them from the fault of a document.
func (e *serverError) misconfiguredIndex() bool {
	return e.Type == "illegal_argument_exception" && (strings.HasPrefix(e.Reason, "no write index is defined") ||
		(strings.HasPrefix(e.Reason, "pipeline with id [") && strings.HasSuffix(e.Reason, "does not exist")))
}

// certain reports whether the refusal of a document shows that it cannot fit. The others may come from a limit
// of the index, a field that its mapping lacks, or its pipeline.
func (e *serverError) certain() bool {
	if e.byProcessor() || strings.Contains(e.Reason, "Limit of ") {
		return false
	}
	return e.Status == http.StatusRequestEntityTooLarge || strings.Contains(e.Type, "pars") || e.Type == "action_request_validation_exception"
}

// byProcessor reports whether a processor of an ingest pipeline has refused the document.
func (e *serverError) byProcessor() bool { return len(e.Header.Processor) > 0 }

// classify returns a connect.Retry or a connect.Fatal for an error that is not the fault of a record.
func (e *serverError) classify(doing string) error {
	switch {
	case e.transient():
		return connect.Retry(fmt.Errorf("%s: %w", doing, e))
	case e.Status == http.StatusUnauthorized:
		return connect.Fatal(fmt.Errorf("%s: check connection.username and connection.password: %w", doing, e))
	case e.Status == http.StatusForbidden:
		return connect.Fatal(fmt.Errorf("%s: check the privileges of the connector's user: %w", doing, e))
	}
	return connect.Fatal(fmt.Errorf("%s: %w", doing, e))
}
