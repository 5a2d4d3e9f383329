// Package rest is the REST API of a Connect worker, with Apache Kafka's paths, bodies and statuses.
// It parses requests, calls the herder, and forwards a request that another worker has to serve.
// Its only state is the log levels that were set.
//
// Invariants:
//
//  1. No response contains a literal secret of a connector or a value from a config provider.
//  2. A masked value is never stored. Sent back unchanged, it keeps the stored value; otherwise the
//     request is refused.
//  3. A request is forwarded as it arrived, and at most twice.
//  4. Each route states its audience, and its handler reaches connectors only through the caller's view.
//  5. A request that concerns an owner is served only by workers that know owners.
//
// Files:
//
//	api.go         API, the table of routes, health
//	access.go      who may use a route
//	forward.go     deadlines of requests, and forwarding
//	client.go      the HTTP client for requests to workers
//	connectors.go  connectors, tasks, their states and topics
//	offsets.go     offsets of connectors
//	plugins.go     plugins, their keys, and validation
//	loggers.go     log levels
package rest
