// Package source reads the topics, offsets and raw batches of a cluster for a backup. It works against
// Apache Kafka 3.0 and later, asks all leaders in parallel, and decompresses nothing. A Source belongs
// to one goroutine, and calls its callbacks there.
//
// # Terms
//
//   - Listing: the topics of a Metadata response. Requests go to the leaders that it names.
//   - Range: the offsets of one partition that a Fetch is asked to read.
//   - Piece: the whole batches that one response has for a range.
//   - Sparse: a piece is sparse if some of its offsets have no record, as after compaction.
//   - Backlog: the rest of a range when the time of its Fetch has run out.
//   - Call: one use of Offsets, EpochEnds or Fetch. A task is its work for one partition.
//   - Pinned: a task is pinned if only the leader of one epoch may serve it.
//
// # Rules
//
// Invariants:
//
//  1. A batch is passed on only if it is whole and its CRC is right.
//  2. The batches of one Range are all from the leader of its epoch.
//
// Files:
//
//	source.go        Source, and the listing of topics
//	leaders.go       sends requests to the leaders of partitions, and repeats them
//	offsets.go       ListOffsets and OffsetForLeaderEpoch
//	fetch.go         Fetch
//	piece.go         checks fetched batches
//	transactions.go  waits for the markers of committed transactions
//	producers.go     which producers are committing
package source
