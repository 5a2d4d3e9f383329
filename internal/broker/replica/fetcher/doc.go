// Package fetcher copies partitions from their leaders: the follower's half of the Fetch
// protocol.
//
//	pool := fetcher.NewPool(options)
//	pool.Follow(assignment)   // for each leader epoch in which this broker follows
//	pool.Unfollow(partition)
//	pool.Close()
//
// A Pool has one Fetcher for each leader and shard (see Shards). A Fetcher is a
// state machine without goroutines, sockets or a clock: Next builds the next request and
// Handle applies its response. The pool runs each one in a loop over a peer.Client, unless
// Options.Manual leaves that to a simulator.
//
// The package does not know logs, roles or metadata. It reaches a log through Replica,
// which refuses every call once its leader epoch is over, so a late response changes
// nothing.
//
// Invariants:
//
//  1. A Fetcher has at most one request in flight, and only its driver touches its
//     partitions. Other goroutines reach it through its inbox.
//  2. The fetch offset of a partition is the log end that Replica.Position reported. The
//     leader takes it as an acknowledgement of everything below.
//  3. A partition that waits (after an error, for the throttle or for a sync) leaves the
//     fetch session, and no long poll outlasts its wait. A sync delays only the other
//     synced partitions of its shard, and by at most syncGrace.
//  4. An incremental request and its response cost time in proportion to the partitions
//     that changed, not to those in the session.
//  5. No decision depends on the iteration order of a map.
//  6. A rebuild changes the log only with a checkpoint whose last record the leader has.
//
// Files:
//
//	replica.go       Replica and Assignment: what the package needs of a partition
//	pool.go          Pool: which fetcher has which partition; statistics
//	fetcher.go       Fetcher: its inbox, and what to do next
//	partition.go     the state of one partition; backoff
//	request.go       building Fetch requests; the fetch session
//	response.go      applying Fetch responses; truncation by leader epoch
//	out_of_range.go  ListOffsets after OFFSET_OUT_OF_RANGE, and for replicas without space
//	rebuild.go       continuing after a remote segment of a tiered topic
//	rebuild_request.go  the requests of rebuilds
//	loop.go          the goroutine and connection that drive a Fetcher
package fetcher
