package httpd

import (
	"fmt"
	"net/http"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Service describes an HTTP API.
type Service struct {
	// Name begins the names of the metrics, such as "schema_registry".
	Name string
	// Title and Version appear in the OpenAPI document.
	Title, Version string
	Routes         []Route
	// ContentType is that of responses and errors, unless a route says otherwise.
	ContentType string
	// Rewrite, if set, can change a request's URL before it is routed.
	Rewrite func(*http.Request)
	// Authenticate checks the credentials of a request if Authentication.ByService is true.
	Authenticate func(*Request) error
	// Challenge, if set, replaces the WWW-Authenticate header that asks for a password.
	Challenge string
	// Ready returns why the service cannot do its work now, or nil.
	Ready      func() error
	Collectors []prometheus.Collector
	// CollectorsByNames replace Collectors on the page /metrics?names=KEY. Other values of the parameter are ignored.
	CollectorsByNames map[string][]prometheus.Collector
}

// Route is one operation.
type Route struct {
	Method string
	// Path is a pattern of http.ServeMux without a method, such as "/subjects/{subject}".
	Path    string
	Summary string
	// Params describes the query parameters, and those path parameters that are not strings.
	Params []Param
	// Consumes lists the media types of the body. A request with another one is refused.
	Consumes []string
	// Produces lists the media types of the response. The first that the client accepts is used,
	// and a request that accepts none is refused. Empty means Service.ContentType for everyone.
	Produces []string
	// Body and Response are values of the Go types of the bodies, for the OpenAPI document. The
	// tag `openapi:"required"` marks a field that must be present. A Body may have the method
	// Examples() []Example.
	Body, Response any
	// Open exempts the route from authentication, because its handler checks a signature.
	Open bool
	// Change is the name of the operation in the audit log, such as "DeleteSubject". It is empty if the route changes nothing.
	Change string
	// Status is that of a success. The default is 200, or 204 if Response is nil.
	Status int
	// Handle returns the value to send as JSON, a Raw, or nil for no body. An error that is not an
	// *Error is logged and reported as a 500. The result is ignored after Request.Stream.
	Handle func(*Request) (any, error)
}

// Example is a request body in the OpenAPI document.
type Example struct {
	Name string
	// MediaType is empty if the example fits all media types of its route.
	MediaType string
	JSON      string
}

// Param is a parameter in the OpenAPI document.
type Param struct {
	Name string
	// Type is "string", "integer" or "boolean".
	Type        string
	Description string
	// Required marks a query parameter that must be present. A path parameter always is.
	Required bool
	// Header marks a header of the request.
	Header bool
}

func (r *Route) successStatus() int {
	switch {
	case r.Status != 0:
		return r.Status
	case r.Response == nil:
		return http.StatusNoContent
	}
	return http.StatusOK
}

// requestWriter carries a Request through http.ServeMux.
type requestWriter struct {
	http.ResponseWriter
	request *Request
}

func (s *Server) routes() *http.ServeMux {
	byPath := map[string][]*Route{}
	for _, route := range slices.Concat(s.service.Routes, s.ownRoutes()) {
		byPath[route.Path] = append(byPath[route.Path], &route)
	}
	mux := http.NewServeMux()
	handle := func(pattern string, routes []*Route) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, raw *http.Request) {
			r := w.(*requestWriter).request
			r.Request = raw
			s.dispatch(r, routes)
		})
	}
	for path, routes := range byPath {
		if path == "/" {
			path = "/{$}"
		}
		handle(path, routes)
	}
	handle("/", nil)
	return mux
}

func (s *Server) ownRoutes() []Route {
	document := sync.OnceValue(func() any { return s.service.openAPI() })
	metrics := s.metrics.handler(s.service)
	ok := Raw{ContentType: "text/plain; charset=utf-8", Body: []byte("ok\n")}
	return []Route{
		{Method: "GET", Path: "/livez", Status: 200, Handle: func(*Request) (any, error) { return ok, nil }},
		{Method: "GET", Path: "/readyz", Status: 200, Handle: func(*Request) (any, error) {
			if s.service.Ready != nil {
				if err := s.service.Ready(); err != nil {
					return nil, Errorf(503, "%v", err)
				}
			}
			return ok, nil
		}},
		{Method: "GET", Path: "/metrics", Handle: func(r *Request) (any, error) {
			r.sent = http.StatusOK
			metrics.ServeHTTP(r.writer, r.Request)
			return nil, nil
		}},
		{Method: "GET", Path: "/openapi.json", Status: 200, Produces: []string{"application/json"},
			Handle: func(*Request) (any, error) { return document(), nil }},
	}
}

// serve is the handler of every request.
func (s *Server) serve(w http.ResponseWriter, raw *http.Request) {
	r := &Request{Request: raw, server: &s.requestEnv, writer: w, ContentType: s.service.ContentType}
	defer s.finish(r, time.Now(), raw.URL.EscapedPath())
	if s.config.Headers != nil {
		s.config.Headers(w.Header())
	}
	if done := s.checkBrowser(r); done {
		return
	}
	// A trailing slash makes no difference.
	if u := raw.URL; len(u.Path) > 1 && strings.HasSuffix(u.EscapedPath(), "/") {
		u.Path = strings.TrimSuffix(u.Path, "/")
		u.RawPath = strings.TrimSuffix(u.RawPath, "/")
	}
	if s.service.Rewrite != nil {
		s.service.Rewrite(raw)
	}
	// ServeMux would redirect such a path to another resource.
	if path := raw.URL.EscapedPath() + "/"; path != "//" && (path[0] != '/' || strings.Contains(path, "//") || strings.Contains(path, "/./") || strings.Contains(path, "/../")) {
		s.dispatch(r, nil)
		return
	}
	s.mux.ServeHTTP(&requestWriter{ResponseWriter: w, request: r}, raw)
}

// finish reports a panic, releases the request's memory, and records the request.
func (s *Server) finish(r *Request, started time.Time, path string) {
	if p := recover(); p != nil {
		s.log.Error("a request handler panicked", "method", r.Method, "path", path, "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
		r.respond(nil, Errorf(500, "Internal error; the server's log has the details."))
	}
	s.buffered.Add(-r.charged)
	s.audit(r, path)
	s.observe(r, path, time.Since(started))
}

func (s *Server) dispatch(r *Request, routes []*Route) {
	i := slices.IndexFunc(routes, func(route *Route) bool {
		return route.Method == r.Method || (route.Method == http.MethodGet && r.Method == http.MethodHead)
	})
	if i >= 0 {
		r.route = routes[i]
	}
	switch err := s.authenticate(r); {
	case err != nil:
		r.respond(nil, err)
	case len(routes) == 0:
		r.respond(nil, Errorf(404, "There is no such path; /openapi.json lists the paths."))
	case i < 0:
		var allowed []string
		for _, route := range routes {
			allowed = append(allowed, route.Method)
		}
		r.writer.Header().Set("Allow", strings.Join(allowed, ", "))
		r.respond(nil, Errorf(405, "The path supports only %s.", strings.Join(allowed, ", ")))
	default:
		if err := r.negotiate(); err != nil {
			r.respond(nil, err)
			return
		}
		r.respond(r.route.Handle(r))
	}
}
