// Package cut follows the transactions and committed offsets in the batches of a backup, and chooses
// those that belong to a restore point. It is pure. docs/design/backup.md gives the reasons for its rules.
//
// # Terms
//
//   - Cut: the transactions and committed offsets that one restore point has. A restore leaves out all other
//     transactions, even if their records are stored.
//   - Part: the batches of one transaction in one partition. It is open until its marker has been followed.
//   - Follow: to pass the next batches of a partition through its Log, which tracks their transactions.
//   - Position: an offset that a group or a connector has committed. A commit is a record of __consumer_offsets that
//     sets or deletes one.
//   - Version 2: the transaction protocol of KIP-890. Each transaction has a producer epoch of its own, which
//     identifies its parts in all partitions.
//   - Version 1: the earlier protocol. Nothing in the batches shows which parts form one transaction.
//   - Reading: one pass of a round over the high watermarks of the partitions. It is not atomic.
//   - First end: the high watermark of reading 0. A transaction of version 2 with a marker below it is in the cut.
//   - End: the high watermark that a round reads last, and up to which a log is followed.
//   - Idle: a producer is idle while it has no transaction in PrepareCommit, so that none of its markers is pending.
//   - Separate: a reading separates the transactions of a producer if none of them can have one marker below the
//     reading's ends and another above them.
//   - Undecided: the transactions of a producer of version 1 are undecided if no reading both separates them and has
//     all of them that the cut depends on.
//
// # Rules
//
// Invariants:
//
//  1. A transaction is in a cut in all its partitions, with its offsets, or in none, unless the cut names it as undecided.
//  2. A transaction that is not undecided is in a cut only with those whose records it may have read.
//  3. The positions of an undecided transaction are in a cut only with all its records.
//  4. Of the commits of one key in a cut, the one at the highest offset counts.
//  5. A committed schema is in every cut that has its marker.
//
// Files:
//
//	log.go      the transactions of one partition
//	commits.go  the records of __consumer_offsets
//	choose.go   the rules of a cut
//	order.go    separates the transactions of version 1 by their order
package cut
