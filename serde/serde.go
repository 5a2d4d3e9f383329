// Package serde converts keys and values to and from the bytes of Kafka records.
//
// String, Bytes and the number serdes use the encodings of Apache Kafka's Java serializers,
// so that Go and Java programs can share topics. A null key or value never reaches a Serde:
// the caller represents it by other means.
package serde

import (
	"context"
	"errors"

	"barnabas/client"
)

// ErrUnavailable is wrapped by an error that is not the fault of the record: the Serde could not
// get something that it needs, such as a schema from a registry. The record must not be skipped as
// invalid, and package streams does not offer it to the error handler.
var ErrUnavailable = errors.New("a resource that the serde needs is unavailable")

// Serde encodes and decodes values of one type. It is safe for concurrent use.
type Serde[T any] interface {
	// Append appends the encoding of v to dst and returns the extended slice.
	Append(at *Site, dst []byte, v T) ([]byte, error)
	// Decode returns the value that b encodes. The value must not refer to b, which the
	// caller reuses.
	Decode(at *Site, b []byte) (T, error)
}

// Site describes where the bytes are stored, for a Serde whose encoding depends on it. It may
// be nil, and it is valid only during the call.
type Site struct {
	Context context.Context
	Topic   string
	// Key is true for a record's key and false for its value.
	Key bool
	// Headers are those of the record that is decoded.
	Headers []client.Header
}
