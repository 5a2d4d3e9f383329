// Package assign divides connectors and tasks among the workers of a Connect group, and encodes
// what the workers exchange through the group coordinator. It is pure: the time is an argument.
//
// Invariants of Incremental:
//
//  1. A job is given to a worker only if no member reports it. A job that moves is therefore
//     revoked in one round and given away in the next.
//  2. Safety depends only on the members' reports. The leader's Memory affects where and when a
//     job without an owner is placed, so a new leader starts with none.
//  3. Unless jobs wait for an absent worker, the numbers of connectors on any two workers differ by
//     at most one after two rounds, and so do the numbers of tasks. No more jobs move than that takes.
//
// KeepOwnedApart keeps the first two, and adds:
//
//  4. A job of an owned connector is given only to a member that confines it, and is revoked from any other.
//
// Files:
//
//	job.go          jobs
//	wire.go         member metadata and assignments in Apache Kafka's formats
//	incremental.go  incremental cooperative assignment (KIP-415)
//	eager.go        round-robin assignment of everything
//	owned.go        groups in which only some members run owned connectors
package assign
