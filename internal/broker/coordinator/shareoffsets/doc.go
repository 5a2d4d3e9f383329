// Package shareoffsets creates, resets, describes and deletes the state of share partitions
// (KIP-932) for the groups that this broker coordinates. Each change has three steps: the
// group's core records the intent, the share coordinators make the change, and the core records
// the result. The steps run on goroutines of this package, never on a coordinator's executor.
//
// It knows no connections and no authorization. No method blocks except Close, and each reply
// function runs once, on any goroutine.
//
// Resets and deletions need a group without members. A topic is marked as deleting in the group's log before its
// state is deleted, so a request that fails halfway can be repeated.
//
// Invariants:
//
//  1. The changes of one group run one at a time, in the order of their arrival.
//  2. The group's log names a topic before a share coordinator has state for it, and until that
//     state is deleted.
//  3. Only AlterShareGroupOffsets resets state that shows progress. An initialization adopts it.
//
// Limits: 10,000 requests wait or run, and further ones get COORDINATOR_NOT_AVAILABLE. Each has
// at most 1,000 operations at the share coordinators.
//
// Files:
//
//	coordinator.go  Coordinator: the queues, and waiting for cores and share coordinators
//	initialize.go   new partitions of subscribed topics
//	alter.go        AlterShareGroupOffsets
//	delete.go       DeleteShareGroupOffsets, and DeleteGroups for a share group
//	describe.go     DescribeShareGroupOffsets
package shareoffsets
