// Package remoterec has the records of __remote_log_metadata: a Go type for each value that Apache
// Kafka 4.4 writes, generated from schema/remotelog.def, and the partition that a record goes to.
// The records have no key, and there are no tombstones. docs/formats/remote-log-metadata.md
// describes the format. Package catalog knows what the records mean.
//
// Invariants:
//
//  1. Every value that Apache Kafka wrote is read and written back byte for byte.
//  2. Decoding takes all bytes or fails, and its result shares no memory with them.
//
// Files:
//
//	frame.go          a value: frame version, record type, version and message
//	partition.go      the partition of the topic that holds a partition's records
//	remotelog.gen.go  the messages (generated)
package remoterec

//go:generate go run barnabas/internal/dev/gen/recordgen -def ../../../schema/remotelog.def -out remotelog.gen.go
