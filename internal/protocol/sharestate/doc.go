// Package sharestate describes the durable state of a share partition (KIP-932): which
// records of one partition one share group has finished with, and how often the others
// were delivered. The share coordinator stores it in __share_group_state. The partition's
// leader reads and writes it, and the group coordinator creates and deletes it.
//
// Files:
//
//	state.go  the state and its key
//	key.go    the key as FindCoordinator names it
//	store.go  the operations of the share coordinators
package sharestate
