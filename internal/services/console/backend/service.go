package backend

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"barnabas/internal/base/httpclient"
	"barnabas/internal/base/phrase"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/httpd"
)

// maxResponseBytes bounds a response of another service.
const maxResponseBytes = 32 << 20

// Endpoint says how to reach another HTTP service.
type Endpoint struct {
	URLs []string
	// Authorization is the value of that header. If it is empty, a user's own credentials are sent.
	Authorization string
	// Audience applies only to a schema registry.
	Audience registryclient.Audience
	TLS      *tls.Config
}

func (e Endpoint) as(login Login) Endpoint {
	e.Authorization = cmp.Or(e.Authorization, login.Authorization)
	return e
}

// Service is the schema registry, a Connect cluster, or the backup or standby service, as one user reaches it.
type Service struct {
	name, flag string
	endpoint   Endpoint
	http       *http.Client
	authorize  func(*http.Request) error // may be nil
}

func newService(name, flag string, e Endpoint) *Service {
	return &Service{
		name:     name,
		flag:     flag,
		endpoint: e,
		http: httpclient.New(httpclient.Options{
			ConnectTimeout: brokerTimeout, TLS: e.TLS.Clone(), IdleConnections: 8, IdleTimeout: 20 * time.Second,
		}),
	}
}

// Configured reports whether the console knows a URL of the service.
func (s *Service) Configured() bool { return len(s.endpoint.URLs) > 0 }

func (s *Service) notConfigured() error {
	return httpd.Errorf(404, "The console knows no %s. Start it with %s.", s.name, s.flag)
}

// Segment escapes a name for one segment of a URL's path.
func Segment(name string) string {
	if name == "." || name == ".." {
		return strings.Repeat("%2E", len(name))
	}
	return url.PathEscape(name)
}

// Do sends body as JSON and decodes the response; either may be nil. It tries the next URL only if
// no connection was made, so nothing is applied twice. A failure is an *httpd.Error.
func (s *Service) Do(ctx context.Context, method, path string, body, response any) (err error) {
	if !s.Configured() {
		return s.notConfigured()
	}
	var encoded []byte
	if body != nil {
		encoded, err = json.Marshal(body)
		if err != nil {
			return err
		}
	}
	var r *http.Response
	for _, base := range s.endpoint.URLs {
		r, err = s.send(ctx, method, base+path, encoded)
		if failure, ok := errors.AsType[*net.OpError](err); !ok || failure.Op != "dial" {
			break
		}
	}
	var data []byte
	if err == nil {
		data, err = io.ReadAll(io.LimitReader(r.Body, maxResponseBytes+1))
		err = errors.Join(err, r.Body.Close())
	}
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case err != nil:
		return httpd.Errorf(502, "The %s did not respond: %s", s.name, phrase.PlainTimeout(err.Error()))
	case len(data) > maxResponseBytes:
		return httpd.Errorf(502, "The response of the %s is larger than %d bytes.", s.name, maxResponseBytes)
	case r.StatusCode >= 300:
		return s.refusal(r.StatusCode, data)
	case response != nil && len(data) > 0 && json.Unmarshal(data, response) != nil:
		return httpd.Errorf(502, "The %s sent an unexpected response. Check %s.", s.name, s.flag)
	}
	return nil
}

func (s *Service) send(ctx context.Context, method, url string, body []byte) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", "application/json")
	request.Header.Set("Content-Type", "application/json")
	if s.endpoint.Authorization != "" {
		request.Header.Set("Authorization", s.endpoint.Authorization)
	}
	if s.authorize != nil {
		if err := s.authorize(request); err != nil {
			return nil, err
		}
	}
	return s.http.Do(request)
}

func (s *Service) refusal(status int, body []byte) error {
	var e httpd.Error
	if json.Unmarshal(body, &e) != nil || e.Message == "" {
		e.Message = "The " + s.name + " responded with: " + http.StatusText(status)
	}
	switch {
	case status == http.StatusUnauthorized: // to the browser, 401 means that its session has ended
		return httpd.Errorf(403, "The %s does not accept these credentials: %s", s.name, e.Message)
	case status < 400 || status > 599:
		e.Code = http.StatusBadGateway
	case e.Status() != status:
		e.Code = status
	}
	return httpd.Errorf(e.Code, "%s", e.Message)
}
