// Package sharegroup is a share group (KIP-932) as records 10 to 15 of __consumer_offsets
// describe it: its members, their assignments, its epochs, and which of its partitions have
// state at a share coordinator. A Group is an immutable value and Apply returns the next one,
// so a coordinator's timeline can roll back the records that the log refuses.
//
// A Draft collects the records of one decision and shows their effect at once. The package
// knows no requests, errors, clocks or share coordinators: package group decides which step
// to take, and package shareoffsets talks to the share coordinators.
//
// A new group has epoch 1. The group epoch rises with each change that needs a new target
// assignment. It is also the state epoch with which a share partition is created or reset. A
// member moves to its target in one step, because partitions are shared and nothing has to
// be revoked first.
//
// Invariants:
//
//  1. A Group, a Member and their slices do not change once another function can see them.
//  2. Assign assigns only initialized partitions, and each one that a member subscribes to.
//  3. Apply gives the same group for a log and for any compaction of it.
//
// Files:
//
//	group.go       Group and Member
//	partitions.go  sets of partitions; which are initializing, initialized and deleting
//	apply.go       from records to a group
//	draft.go       Draft: from decisions to records
//	target.go      the target assignment, and a member's step to it
//	simple.go      the assignor
package sharegroup
