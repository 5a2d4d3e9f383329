// Package audit writes a node's audit log: logins, denials and administrative changes, as JSON lines.
//
// Callers encode an event and queue it; one goroutine writes the file. So a slow or full disk delays no
// request, and the price is that a crash loses the lines that were still queued.
//
// Invariants:
//
//  1. No line holds a password, a token or the value of a configuration key that may be secret.
//  2. Every event is written, or counted in a later line of the event "repeated" or "dropped".
//  3. Events that any client can cause at will never take the place of a change that took effect.
//
// Files:
//
//	event.go        the kinds of lines, whose format is that of package auditline
//	log.go          the queue and its writer
//	repeats.go      the limits of events that clients can cause at will
//	file.go         the file and its rotation
//	changes.go      which requests are changes
//	changes_*.go    their resources and details, by subject
package audit
