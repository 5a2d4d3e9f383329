package sharestate

import "barnabas/internal/protocol/kafka"

// Error is the outcome of an operation. The zero Error means success.
type Error struct {
	Code    kafka.ErrorCode
	Message string
}

// Store routes each operation to the share coordinator of its key, which may be this broker,
// another Barnabas broker or an Apache Kafka broker. Operations that wait for the same broker
// are sent in one request.
//
// No method blocks. Each callback runs once, on any goroutine, possibly before the method
// returns, and must not block. A Store retries for a bounded time while a coordinator moves or
// loads. A write that ends in an error may still have been stored, or be stored later.
// The caller keeps at most one operation that changes a key in flight, and does not change
// the batches that it passed until the callback runs.
type Store interface {
	// Initialize creates the state, or resets it to start. After an error it may still take
	// effect, so the caller repeats it with a higher state epoch.
	Initialize(key Key, stateEpoch int32, start kafka.Offset, done func(Error))
	// Read returns the state and fences leaders with a lower epoch. The result has no
	// LeaderEpoch and no Complete. Its batches are sorted, do not overlap, and must not be changed.
	Read(key Key, leader kafka.LeaderEpoch, done func(State, Error))
	// Write merges a change into the state. done reports success once it is committed.
	// The start offset only rises. Each offset keeps the highest Count that was written, and
	// among equal counts the highest State, so the order of writes does not matter. A final
	// state therefore needs a Count no lower than any that was passed for its offset before.
	Write(key Key, change State, done func(Error))
	// Summary returns the state without its batches, and fences nobody.
	Summary(key Key, done func(State, Error))
	// Delete removes the state.
	Delete(key Key, done func(Error))
}
