// Package mongoconn connects the MongoDB connectors to a deployment, reads change streams, and
// explains the driver's errors. It knows nothing of records or offsets.
//
// Connection strings are read as the Java driver reads them. Each option is honored, logged as
// having no effect, or refused. A server that freezes is noticed by the driver's monitor, which
// ends the operations in flight, and at the latest by the time limit of Client.Bound.
//
// A Client is safe for concurrent use. A Stream belongs to one goroutine.
//
// Invariants:
//
//  1. A stream that starts after Stream.Token returns exactly the events that Next has not returned.
//  2. A stream never starts again from the present: not after an invalidate event, and not after an error.
//  3. No error and no warning contains a password.
//  4. After a gap of more than maxGap, no event and no token is used until the server has confirmed
//     that the oplog has Stream.Token. A stream whose responses are all slow still advances.
//  5. A pipeline or scope that excludes the event of the first token does not end the stream. A token whose event
//     the server does not have at all does.
//  6. No cursor is used on a deployment that is known to be another than that of the position, or to have been restored.
//
// Files:
//
//	config.go   settings, and the keys that MongoDB's own source and sink share
//	uri.go      connection strings
//	limits.go   what a connector with an owner may not name in one
//	tls.go      key stores and trust stores
//	client.go   connecting, and time limits
//	errors.go   classes of errors
//	stream.go   change streams
//	gap.go      checking the position after a long time between requests
//	origin.go   noticing a replaced or restored deployment
//	bridge.go   starting after an event that the pipeline excludes
//	split.go    joining the fragments of large events
//	token.go    the time, the kind and the order of a resume token
package mongoconn
