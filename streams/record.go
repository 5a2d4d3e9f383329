package streams

import (
	"time"

	"barnabas/client"
	"barnabas/serde"
)

// Record is a decoded record. Operators share a record's key, value and headers, so they must
// not change them.
type Record[K, V any] struct {
	Key   K
	Value V
	// NullKey and NullValue are true if the record has no key or no value. Key or Value is
	// then the zero value.
	NullKey, NullValue bool
	// Time is the event time. It is stored in milliseconds.
	Time    time.Time
	Headers []client.Header
}

// withValue returns r with a value of another type.
func withValue[K, V, W any](r *Record[K, V], value W) Record[K, W] {
	return Record[K, W]{Key: r.Key, NullKey: r.NullKey, Value: value, Time: r.Time, Headers: r.Headers}
}

// Topic is a topic with the serdes of its keys and values.
type Topic[K, V any] struct {
	Name  string
	Key   serde.Serde[K]
	Value serde.Serde[V]
	// TimeFrom, if set, extracts the event time of a record that is read. It receives the
	// record with its Kafka timestamp.
	TimeFrom func(Record[K, V]) time.Time
	// Partition, if set, chooses among n partitions for a record that is written. The default
	// is the Java producer's: murmur2 of the key. Queries call it with only a key, to find the
	// owner of that key in a store that is filled from the topic.
	Partition func(r Record[K, V], n int32) int32
}

// NewTopic returns a Topic.
func NewTopic[K, V any](name string, key serde.Serde[K], value serde.Serde[V]) Topic[K, V] {
	return Topic[K, V]{Name: name, Key: key, Value: value}
}

// Pair is the result of a join. In a left or outer join one side can be missing.
type Pair[L, R any] struct {
	Left              L
	Right             R
	HasLeft, HasRight bool
}

// JoinKind says which records without a partner are in the result of a join.
type JoinKind int

// The kinds of joins.
const (
	Inner JoinKind = iota // none
	Left                  // those of the left side
	Outer                 // those of both sides
)
