// Package shareshard is the pure core of the share coordinator (KIP-932): the state of the
// share partitions that one partition of __share_group_state holds. It implements
// machine.Machine, and package sharestore runs it.
//
// A snapshot record holds the whole state of a share partition, and an update record holds
// one write. The topic is not compacted. Instead the core reports the offset below which
// no share partition needs a record, and rewrites old snapshots so that this offset moves.
//
// The core does not know what a leader does with the state, or which keys belong to its
// partition. One goroutine at a time calls it.
//
// Invariants:
//
//  1. The batches of a share partition are sorted, do not overlap, and lie at or above its
//     start offset. Adjacent batches differ in state or delivery count.
//  2. Writes commute and are idempotent: the start offset only rises, and each offset keeps
//     the highest delivery count that was written, then the highest state. So a write that
//     is repeated or arrives late undoes nothing. Only Initialize and Delete go back.
//  3. A read or write with a leader epoch below that of an earlier read is refused, and so
//     is a write or an initialization with a state epoch below the stored one.
//  4. A response, also a refusal, is given only when the state that it rests on is committed.
//  5. Replaying the log from any offset that was passed to Options.Prune gives every share
//     partition the same state as replaying all of it.
//
// Files:
//
//	core.go         Core, its options and its state
//	operations.go   initialize, read, write, summary and delete
//	merge.go        merging of batches
//	records.go      encoding and replay of records
//	maintenance.go  cold snapshots, deleted topics and pruning
package shareshard
