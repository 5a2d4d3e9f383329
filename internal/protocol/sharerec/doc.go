// Package sharerec holds the records of __share_group_state: a Go type for each key and
// value of Apache Kafka 4.4, with its codec and its JSON as Apache Kafka's tools print it.
// The types are generated from schema/share.def.
//
// A key is the record type as int16, then the key message. A value is its version as int16,
// then the value message; a record without a value is a tombstone. Make a message with its
// New function, because some defaults are not Go's zero values.
//
// Invariants:
//
//  1. Every message that Apache Kafka wrote is read and written back byte for byte.
//  2. Decoding consumes all bytes or fails, and its result shares no memory with them.
//
// Files:
//
//	record.go     keys and values with their prefixes
//	share.gen.go  the messages (generated)
package sharerec

//go:generate go run barnabas/internal/dev/gen/recordgen -def ../../../schema/share.def -out share.gen.go
