// Package transactions is the transaction coordinator of a broker: the cores of package
// txn in their runtime, with producer ids from the broker's block, and the markers of
// transactions that end, which are sent until each partition has its own.
//
//	c := transactions.New(transactions.Options{...})
//	c.Lead(3, leadership)                       // as package runtime
//	c.AddPartitions(txn.Partitions{...}, func(code kafka.ErrorCode) { ... })
//	c.Close()
//
// A partition leader calls Enlist before the first write of a transaction (KIP-890).
// Enlist goes to the local coordinator, or by AddPartitionsToTxn to a remote one.
//
// Callbacks run once, on any goroutine, possibly before the call returns. Besides those
// of package txn, the errors are those of package runtime: COORDINATOR_LOAD_IN_PROGRESS,
// NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE.
//
// # Markers
//
// Each transaction has one job, from its committed decision to its committed completion.
// The job has a share for each local disk and each remote leader of its partitions.
// Shares that queue for a disk are written together, with one append per partition.
// Shares that queue for a broker form one WriteTxnMarkers request. A disk or a broker
// that hangs blocks only the transactions that need it.
//
// The response of a partition decides what happens next:
//
//   - INVALID_PRODUCER_EPOCH: the partition has a later producer epoch, so it has no open
//     transaction of this one and needs no marker. Apache Kafka gives the transaction up
//     and leaves its id blocked.
//   - TRANSACTION_COORDINATOR_FENCED: a newer coordinator exists, and the job ends.
//   - Any other error: the marker is resent after a pause, or at once when the leader
//     changes, for as long as the job's core is the coordinator. The next load of the
//     partition, on any broker, finds the transaction and starts a new job.
//
// A deleted partition needs no marker.
//
// # Invariants
//
//  1. A marker carries the coordinator epoch under which its job began.
//  2. A transactional id has one running job on this broker, so the number of ids bounds
//     the number of jobs.
//  3. A partition that a response omits is neither marked nor verified.
//
// Files:
//
//	coordinator.go     Coordinator: operations
//	enlist.go          partitions that are written to
//	sender.go          marker jobs
//	channel.go         which entries share a request to a remote broker
//	remote_markers.go  WriteTxnMarkers to remote leaders
//	remote_enlist.go   AddPartitionsToTxn to remote coordinators
package transactions
