package backend

import (
	"net/http"
	"time"

	"barnabas/internal/httpd"
)

// Timeout bounds a request that is not a stream.
const Timeout = 15 * time.Second

// Route is one operation of the console's API.
type Route struct {
	Method, Path, Summary string
	// Safe marks a route that changes nothing although its method is not GET.
	Safe bool
	// Change names the operation in the audit log. Each route that Changes has one.
	Change string
	// Streams exempts the route from Timeout. Its context ends with the session or the server.
	Streams bool
	// Endless marks a stream that only the user ends. It does not keep an idle session alive.
	Endless bool
	// Params, Body and Response are for the OpenAPI document.
	Params         []httpd.Param
	Body, Response any
	// Handle may return the errors of clients as they are.
	Handle func(*Request) (any, error)
}

// Changes reports whether read-only mode refuses the route.
func (r Route) Changes() bool { return r.Method != http.MethodGet && !r.Safe }

// Request is an HTTP request with the session of its user.
type Request struct {
	*httpd.Request
	*Session
}

const defaultPageRows, maxPageRows = 50, 500

// Paged is a part of a list.
type Paged[T any] struct {
	Partial
	Rows  []T `json:"rows"`
	Total int `json:"total"`
}

// PageParams returns the parameters of a route that calls Page: its own, then offset and limit.
func PageParams(own ...httpd.Param) []httpd.Param {
	return append(own, httpd.Param{Name: "offset", Type: "integer"}, httpd.Param{Name: "limit", Type: "integer"})
}

// Page returns the rows that the query parameters offset and limit select.
func Page[T any](r *Request, rows []T) (Paged[T], error) {
	offset, err := r.QueryInt("offset", 0)
	if err != nil {
		return Paged[T]{}, err
	}
	limit, err := r.QueryInt("limit", defaultPageRows)
	if err != nil {
		return Paged[T]{}, err
	}
	if offset < 0 || limit < 1 || limit > maxPageRows {
		return Paged[T]{}, httpd.Errorf(400, "offset must not be negative, and limit must be from 1 to %d.", maxPageRows)
	}
	rest := rows[min(offset, int64(len(rows))):]
	return Paged[T]{Rows: append([]T{}, rest[:min(int(limit), len(rest))]...), Total: len(rows)}, nil
}

// WithBody makes a handler that decodes the request's JSON body and passes it to handle.
func WithBody[T any](handle func(*Request, T) (any, error)) func(*Request) (any, error) {
	return func(r *Request) (any, error) {
		var body T
		if err := r.ReadJSON(&body); err != nil {
			return nil, err
		}
		return handle(r, body)
	}
}
