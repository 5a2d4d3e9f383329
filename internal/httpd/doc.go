// Package httpd is the HTTP server of the schema registry, the REST proxy and later services.
//
// A service is a table of routes whose handlers return a value or an error. The package adds
// listeners, TLS, authentication, limits, JSON errors, an access log, metrics, CORS, a graceful stop, and the
// pages /livez, /readyz, /metrics and /openapi.json. The OpenAPI document is derived from the
// routes and their Go types, so it cannot drift from them.
//
// A node's admin listener has its own routes and responses, and runs on Sockets without a Server.
//
// Invariants:
//
//  1. Every error response, also for an unknown path or a panic, is {"error_code", "message"}.
//  2. A request's memory follows the bytes that have arrived, and all bodies share one budget.
//  3. No read or write waits for a client without a deadline.
//  4. A web page cannot use a service unless its origin is allowed: other origins are refused,
//     and so are foreign host names on a loopback listener (DNS rebinding).
//  5. Each request to a route with a Change gets a line in the audit log's format, at any log level.
//
// Files:
//
//	settings.go     reading a service's properties
//	config.go       the keys that all services share
//	tls.go          key stores and trust stores
//	authentication.go  the methods, and the paths that need none
//	users.go           HTTP Basic authentication with a file of users
//	users_reload.go    following that file
//	metrics_users.go   users who may request only /metrics
//	server.go       a service's start and stop
//	sockets.go      listeners, their limits and the graceful stop
//	connections.go  the limit on connections
//	route.go        Service, Route and dispatch
//	browser.go      Host and Origin checks, CORS
//	request.go      query parameters and media types
//	body.go         request bodies
//	held_body.go    a body that may turn out to be a stream
//	direct_writer.go  a stream's response that net/http would block
//	response.go     responses, errors and streams
//	gather.go       one write for a response of medium size
//	observe.go      metrics and the access log
//	audit.go        the line of a change
//	openapi.go      the OpenAPI document
package httpd
