// Package foreignkey lets a sink write tables that have foreign keys. Topics have no common order, but such tables
// assume one: a parent's delete that is applied late cascades to children that were written after it.
//
// A Sink describes each record as a Relation. The worker passes the records that have one through a Merger, which
// restores the order in which they were produced. A row that the database still refuses, as a child in a snapshot is
// refused before its parent, has a Violation as its cause, and package delivery keeps it waiting.
//
// The package has no clock and does no I/O. One task's goroutine uses a Merger.
//
// Invariants:
//
//  1. The records of a partition are released in their order, and its offset does not pass one that is held.
//  2. A record is released only after the older records of all partitions. That is certain if their producer has
//     transactions, and otherwise holds for those that were below the high watermark a second after it.
//     Package cdc puts the records that a delete depends on there before it sends the delete.
//     A topic that delivery has paused holds back only deletes, because it may be waiting for the others.
//  3. A delete is left out if its row is written again and a child of that new row has already been released.
//  4. Records that Uncommitted admits together can be repeated after a crash, and leave the tables as they were.
//
// Files:
//
//	relation.go     what a sink says about records and refusals
//	position.go     the place of a record among those of its source
//	merger.go       holding records until the other partitions have caught up
//	ties.go         the order of records with the same timestamp
//	uncommitted.go  which records may be repeated together
package foreignkey
