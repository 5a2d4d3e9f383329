package rest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"barnabas/internal/connect/worker/herder"
	"barnabas/internal/httpd"
)

// requestTimeout is Apache Kafka's limit for a request, including its wait for a rebalance.
const requestTimeout = 90 * time.Second

// request is a request whose body has been read.
type request struct {
	*httpd.Request
	// ctx ends after requestTimeout, or when the client leaves or the server stops.
	ctx  context.Context
	body []byte
	// herder is the worker as the caller sees it.
	herder herder.Herder
}

type handler func(*request) (any, error)

func (r *request) connector() string { return r.PathValue("connector") }

// connectorResource names a connector in the audit log.
func connectorResource(name string) string { return "CONNECTOR:" + name }

// decode decodes the body. All mistakes are a 400.
func (r *request) decode(v any) error {
	err := r.DecodeJSON(r.body, v)
	if failure, ok := errors.AsType[*httpd.Error](err); ok && failure.Code == http.StatusUnprocessableEntity {
		failure.Code = http.StatusBadRequest
	}
	return err
}

func badRequest(err error) error {
	if _, known := errors.AsType[*httpd.Error](err); known || err == nil {
		return err
	}
	return httpd.Errorf(400, "Invalid request: %v.", strings.TrimSuffix(err.Error(), "."))
}

// serve gives a handler its request, and forwards the request if the herder asks for that.
func (a *API) serve(who audience, handle handler) func(*httpd.Request) (any, error) {
	return func(raw *httpd.Request) (any, error) {
		raw.Author.Forwarded = raw.Query("forward") != ""
		if name := raw.PathValue("connector"); name != "" {
			raw.Resource = connectorResource(name)
		}
		if err := who.admit(raw); err != nil {
			return nil, err
		}
		body, err := raw.ReadBody()
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(raw.Context(), requestTimeout)
		defer cancel()
		defer context.AfterFunc(raw.Stopping(), cancel)()
		r := &request{Request: raw, ctx: ctx, body: body}
		var result any
		select {
		case <-a.attached:
			r.herder = a.viewOf(raw)
			result, err = handle(r)
		case <-ctx.Done():
			err = ctx.Err()
		}
		if redirect, ok := errors.AsType[*herder.Redirect](err); ok {
			return a.forward(r, redirect)
		}
		if errors.Is(err, context.Canceled) && raw.Stopping().Err() != nil {
			err = httpd.Errorf(503, "The worker is stopping.")
		}
		return result, err
	}
}

// forward passes a request to another worker and returns its response. As in Apache Kafka the
// parameter forward counts the hops: it is absent, then true, then false.
func (a *API) forward(r *request, to *herder.Redirect) (any, error) {
	query := r.URL.Query()
	if to.URL == "" || strings.EqualFold(query.Get("forward"), "false") {
		return nil, httpd.Errorf(409, "The request cannot be served now, probably because of a rebalance; try again. (%s)", to.Reason)
	}
	query.Set("forward", strconv.FormatBool(!query.Has("forward")))
	prefix := ""
	if a.concernsOwner(r) {
		prefix = ownersPrefix
	}
	target := strings.TrimSuffix(to.URL, "/") + prefix + r.URL.EscapedPath() + "?" + query.Encode()
	out, err := http.NewRequestWithContext(r.ctx, r.Method, target, bytes.NewReader(r.body))
	if err != nil {
		return nil, err
	}
	out.Header.Set("Content-Type", ContentType)
	if credentials := r.Header.Get("Authorization"); credentials != "" {
		out.Header.Set("Authorization", credentials)
	}
	response, err := a.Client.Do(out)
	var body []byte
	if err == nil {
		body, err = io.ReadAll(io.LimitReader(response.Body, r.MaxBodyBytes()+1))
		err = errors.Join(err, response.Body.Close())
	}
	if err == nil && int64(len(body)) > r.MaxBodyBytes() {
		err = errors.New("its response is larger than max.request.body.bytes")
	}
	if err != nil {
		if wrapped, ok := errors.AsType[*url.Error](err); ok {
			err = wrapped.Err
		}
		return nil, httpd.Errorf(503, "The request could not be forwarded to the worker at %s: %v. If that worker is running, check its rest.advertised.host.name.", to.URL, err)
	}
	if prefix != "" && response.Header.Get(ownersHeader) == "" {
		return nil, herder.RefusalWithoutOwners(to.URL)
	}
	if len(body) > 0 && !strings.HasPrefix(response.Header.Get("Content-Type"), ContentType) {
		return nil, httpd.Errorf(502, "The request was forwarded to %s, which responded with status %d and is not a Connect worker.", to.URL, response.StatusCode)
	}
	if location, err := response.Location(); err == nil && response.StatusCode == http.StatusCreated {
		r.SetHeader("Location", r.BaseURL()+location.EscapedPath())
	}
	r.Status = response.StatusCode
	if len(body) == 0 {
		return nil, nil
	}
	return httpd.Raw{Body: body}, nil
}

// internal serves a signed request of another worker.
func (a *API) internal(call func(herder.Herder, context.Context, string, herder.SignedRequest) error) handler {
	return func(r *request) (any, error) {
		return nil, call(r.herder, r.ctx, r.connector(), herder.SignedRequest{Header: r.Header, Body: r.body})
	}
}
