// Package sticky is the task assignor of streams groups (KIP-1071). It spreads active and
// standby tasks evenly over the members, and keeps a task where its state is when it can.
//
// A member is one thread of a process, and the threads of a process share a state directory.
// An active task goes to the first of these that is below its quota: the member that had it,
// a member that had its standby or reports offsets for it, and the least loaded process. A
// standby task is placed in the same way, among the processes that do not have the task.
//
// The results are those of Apache Kafka 4.4, so that a group that moves between the two
// servers moves no task. Where the order of a Java hash map breaks a tie, this package uses
// the same order. Like that version, it ignores racks and client tags and assigns no warm-up
// tasks. There is one difference. If several threads of a process report state for a task and
// the preferred one is full, another of them gets the task. Apache Kafka then gives it to any
// process, which must restore the state.
//
// Assign is pure. It does not change or keep its arguments.
//
// Invariants:
//
//  1. If there is a member, each task is active on exactly one member.
//  2. No process has a task twice, in any role.
//  3. A stateful task has the requested number of standbys, or one in every other process if
//     there are too few processes. A stateless task has none.
//
// Files:
//
//	sticky.go   Assign, its arguments and its result
//	round.go    the state of one assignment: tasks, members and processes
//	history.go  who had a task, and who has state for it
//	load.go     quotas, and the queues that find the least loaded process and member
//	active.go   the placement of active tasks
//	standby.go  the placement of standby tasks
package sticky
