package httpd

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Request is a request with the state of its response.
type Request struct {
	*http.Request
	// ContentType is the media type of the response. A handler may change it.
	ContentType string
	// Status, if a handler sets it, replaces Route.Status.
	Status int
	// Author is who has sent the request, if that is known.
	Author Author
	// Resource is what a change concerns in the audit log, such as "SUBJECT:orders-value". The default is the path.
	Resource string
	// DryRun marks a request that only validates its change. It gets no line in the audit log.
	DryRun bool
	// Caller is what Service.Authenticate leaves for the handler.
	Caller any

	server  *requestEnv
	writer  http.ResponseWriter
	route   *Route // nil if none matched
	query   url.Values
	charged int64 // against Config.MaxBufferedBytes
	sent    int   // the status, once the header is written
	written int
	failure int // the code of the handler's error, also if the response had begun
	details map[string]any

	continued bool // whether sendContinue has sent the status 100
}

// Author is the user of a request.
type Author struct {
	// Principal is such as "User:alice".
	Principal string
	// OnBehalfOf is the principal for which a service has sent the request, or empty.
	OnBehalfOf string
	// Forwarded is true if another instance of the service received the request first.
	Forwarded bool
}

// IsChange reports whether the request's route changes something.
func (r *Request) IsChange() bool { return r.route != nil && r.route.Change != "" }

// Stopping returns a context that ends when the server starts to stop. A handler that waits
// without a natural end, such as a long poll, returns then.
func (r *Request) Stopping() context.Context { return r.server.stopping }

// BaseURL returns the scheme and host by which the client reached the service.
func (r *Request) BaseURL() string {
	if r.TLS != nil {
		return "https://" + r.Host
	}
	return "http://" + r.Host
}

// Queries returns all values of a query parameter.
func (r *Request) Queries(name string) []string {
	if r.query == nil && r.URL.RawQuery != "" {
		r.query = r.URL.Query()
	}
	return r.query[name]
}

// Query returns the first value of a query parameter, or "".
func (r *Request) Query(name string) string {
	if values := r.Queries(name); len(values) > 0 {
		return values[0]
	}
	return ""
}

// Flag reports whether a query parameter is "true" in any case.
func (r *Request) Flag(name string) bool { return strings.EqualFold(r.Query(name), "true") }

// QueryInt returns a query parameter as a number, or fallback if it is absent.
func (r *Request) QueryInt(name string, fallback int64) (int64, error) {
	text := r.Query(name)
	if text == "" {
		return fallback, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, Errorf(400, "The query parameter %s must be an integer.", name)
	}
	return n, nil
}

func mediaType(header string) string {
	name, _, _ := strings.Cut(header, ";")
	return strings.ToLower(strings.TrimSpace(name))
}

// BodyType returns the media type of the request's body, without parameters.
func (r *Request) BodyType() string { return mediaType(r.Header.Get("Content-Type")) }

// Accepted returns the first of the offered media types that the client accepts, or "". A type
// that the client names comes before one that a wildcard matches.
func (r *Request) Accepted(offered ...string) string {
	accept := strings.Join(r.Header.Values("Accept"), ",")
	wildcard := accept == ""
	for item := range strings.SplitSeq(accept, ",") {
		name := mediaType(item)
		if slices.Contains(offered, name) {
			return name
		}
		wildcard = wildcard || name == "*/*" || (strings.HasSuffix(name, "/*") && strings.HasPrefix(offered[0], name[:len(name)-1]))
	}
	if wildcard {
		return offered[0]
	}
	return ""
}

// negotiate checks the media types of the request against those of its route.
func (r *Request) negotiate() error {
	if produces := r.route.Produces; len(produces) > 0 {
		accepted := r.Accepted(produces...)
		if accepted == "" {
			return Errorf(406, "The Accept header must allow one of %s.", strings.Join(produces, ", "))
		}
		r.ContentType = accepted
	}
	if given := r.BodyType(); len(r.route.Consumes) > 0 && given != "" && r.ContentLength != 0 && !slices.Contains(r.route.Consumes, given) {
		return Errorf(415, "The Content-Type must be one of %s.", strings.Join(r.route.Consumes, ", "))
	}
	return nil
}
