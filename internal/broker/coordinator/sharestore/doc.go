// Package sharestore runs the share coordinator of a broker, and gives the broker's other
// parts access to the share coordinators of the whole cluster.
//
// A Coordinator serves the partitions of __share_group_state that this broker leads, with one
// shareshard.Core for each in package runtime. A Router implements sharestate.Store: it calls
// the Coordinator for a key of this broker, on the caller's goroutine, and sends Apache Kafka's
// requests for any other key. It finds the coordinator in the metadata.
//
// A request names one group. Each remote broker therefore has several connections, and a group
// always uses the same one. A connection has one request in flight; the operations that queue
// meanwhile form the next request, so nothing waits for a timer.
//
// Invariants:
//
//  1. Each operation calls its callback once, also when the Router is closed.
//  2. An operation is in one place at a time: at the Coordinator, in a channel, or waiting
//     for a retry. An attempt that timed out may still be applied later, which is harmless
//     because writes commute (shareshard, invariant 2).
//  3. A key that a response omits has not succeeded.
//  4. An initialization whose request got no response is not sent again. The group
//     coordinator repeats it with a higher state epoch, which fences the first.
//
// Files:
//
//	coordinator.go  Coordinator: the shards of this broker
//	router.go       Router: routing and retries
//	requests.go     operations as requests to another broker
//	responses.go    their results
package sharestore
