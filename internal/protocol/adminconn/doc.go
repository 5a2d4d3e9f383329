// Package adminconn sends the requests of a client.Admin to the right node: any node, a
// node by id, or the active controller. It connects through brokers or, with
// bootstrap.controllers, directly to the controller quorum (KIP-919).
//
// Each Admin owns one Conn. The command-line tools obtain it through clientopt and use it
// for the requests that Admin has no method for, so they share its connections, its
// properties and its retries.
//
// The import path of this package is part of the released type client.Option, which test/release
// compares. That is why it and clientopt, which imports it, are not below internal/protocol.
//
// A Conn is safe for concurrent use. Every method retries while its node is unreachable
// and returns within Conn.Timeout. Except where a method says so, the caller checks the
// error codes inside a response.
//
// Files:
//
//	conn.go        Conn; requests to any node and to one node; the retry loop
//	engine.go      the franz-go client behind an interface
//	controller.go  finding and following the active controller
//	cluster.go     nodes and topics, never from a cache
//	acl_names.go   the enumerations of ACLs
//	errors.go      errors of responses; which failures are retried
//	kubernetes_names.go  the next step after a name of Kubernetes does not resolve
package adminconn
