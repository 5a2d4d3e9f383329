// Package groupmember is a member of a classic group of any protocol type, like the Java
// client's AbstractCoordinator. Metadata and assignments are opaque bytes, so it serves
// Connect workers, leader elections and consumers with their own assignor alike.
//
// The owner reads events and decides when to join:
//
//	for event := range member.Events() {
//		switch e := event.(type) {
//		case groupmember.Rebalance: // commit, stop what must stop, then:
//			e.Join(groupmember.Protocol{Name: "default", Metadata: metadata})
//		case groupmember.Assigned:  // start e.Assignment; commit with e.Generation
//		case groupmember.Lost:      // drop everything without a commit
//		case groupmember.Failed:    // Close
//		}
//	}
//
// Nothing that the owner calls blocks, except Commit and Close, so it can keep working
// during a cooperative rebalance. Heartbeats run in the background at all times, also while
// a join or the leader's assignment is in progress. The package does not watch the owner:
// one that hangs stays a member until it misses the timeout of a rebalance.
//
// Invariants:
//
//  1. The member joins only in reply to the latest Rebalance event, so metadata that was
//     built before a loss is never sent after it.
//  2. Lost follows an Assigned at most once, and a Rebalance or Failed follows each Lost.
//  3. An unreachable coordinator causes Lost only after session.timeout.ms without a
//     response, counted from when the last acknowledged heartbeat was sent.
//  4. A generation always names a member, so a commit under it cannot pass as that of a
//     client outside the group.
//
// Files:
//
//	config.go       Config and the properties that are read
//	events.go       events, protocols and the leader's input
//	member.go       Member: the calls of the owner
//	loop.go         the goroutine that owns the membership
//	session.go      whether the membership lasts, by the clock
//	requests.go     JoinGroup, SyncGroup, Heartbeat and LeaveGroup
//	commit.go       offset commits
//	coordinator.go  finding the coordinator, and which errors are retried
package groupmember
