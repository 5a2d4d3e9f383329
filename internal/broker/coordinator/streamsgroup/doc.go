// Package streamsgroup is a streams group (KIP-1071) as the records 17 to 23 of
// __consumer_offsets describe it: its topology, its members, the tasks that each holds and
// the tasks that each is to hold. A Group is immutable. Apply returns another one, so a
// coordinator can keep groups in a timeline and roll back what the log refused.
//
// A Draft is a group under decision: each change adds a record and is visible at once.
// The steps of a decision are pure. Package group chooses the steps, and owns requests,
// errors and time. Package topology derives the tasks from the cluster's topics, and
// package sticky assigns them.
//
// The records are those of Apache Kafka 4.4 to the byte, so a group can move between the
// two servers at any moment.
//
// A new group has epoch 1. The group epoch grows with each change that needs a new target.
// The target has the group epoch that it was computed for, and a member has the epoch of
// the target that it has reached. An active task carries the member epoch at which it was
// assigned.
//
// Invariants:
//
//  1. A Group, a Member and what they refer to do not change once they are visible.
//  2. No task is active on two members. A task that is being revoked is held until its
//     member reports that it has closed it.
//  3. No two members of one process hold the same task in any role, because they share a
//     state directory.
//  4. The indexes count what the members hold, so they depend on the last record of each
//     key and not on the order of the records.
//
// Files:
//
//	group.go      Group, its states and its topology
//	member.go     Member
//	tasks.go      sets of tasks, by role
//	index.go      what follows from the members
//	apply.go      from records to state
//	draft.go      from decisions to records
//	target.go     the target of all members, and the settings that it depends on
//	reconcile.go  a member's next step towards its target
//	endpoints.go  the partitions behind each endpoint, for interactive queries
package streamsgroup
