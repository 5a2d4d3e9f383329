// Package metatopic writes and follows __remote_log_metadata as a client of the brokers, over the
// inter-broker listener. It does not know what the records mean.
//
// One goroutine for each leader fetches the partitions that are followed. Every other request
// takes a connection of its own, so a partition that waits for its replicas delays no other.
//
// Invariants:
//
//  1. A Sink gets each committed record once and in order, unless it has been told of a loss.
//  2. CaughtUp, Sync and Append rest on ListOffsets or on an acknowledgment, never on the high
//     watermark of a fetch, which may be stale on a new leader.
//  3. A Sink is called by one goroutine at a time.
//
// Files:
//
//	topic.go     Topic: the leaders, and which partitions are followed
//	cursor.go    the position in one partition, and the detection of lost records
//	fetcher.go   the fetches from one leader
//	requests.go  Append, Sync and Ends
//	pool.go      idle connections
//	create.go    the request that creates the topic
package metatopic
