// Package commitlog keeps the bytes of one replica: segments of record batches
// with their indexes, the state of producers and transactions, the history of
// leader epochs. It appends, reads, truncates, and opens again what a stop or a
// crash has left, in Apache Kafka's files to the byte.
//
// It has never heard of a topic, starts no goroutine and reads no clock. All
// methods of Log but Snapshot are called under its owner's append lock; readers
// work on a Snapshot, which is immutable, without a lock. A sync is never done
// under the lock: a flush has three steps (BeginFlush, Sync, EndFlush).
//
// Invariants:
//
//  1. The log file of the active segment is written only at its known end. After
//     a failed write it is cut back to that end; if that fails too the log takes
//     no more appends.
//  2. What a producer, a transaction or an index says of a batch becomes true
//     after the batch was written, and visible to readers with it.
//  3. Slices that a snapshot shows (segments, epochs, index entries) only grow
//     behind what it shows, or are replaced; they are never changed in place.
//  4. A segment whose files are removed, cut or renamed is marked gone first, and
//     what remains of it in the log is a new object. A reader who finds gone set,
//     before or after a read, has found nothing and asks for a new snapshot
//     (ErrStale). So a descriptor or a position never serves other bytes than
//     those that were promised. A slice that was handed out before its segment was
//     cut is revoked (vfs.ErrRevoked), unless it is a copy in memory.
//  5. Readers see a shorter log before the files are shortened.
//  6. Below the recovery point everything has been synced: logs, indexes of sealed
//     segments, names. Indexes of the segment in which it lies may be behind;
//     recovery makes them anew. What a truncation takes away is durably gone when
//     it returns: a power cut must not bring it back beside what is written next.
//  7. An index is a hint. Whatever it says, a read begins at an entry whose header
//     says that it is the right one.
//  8. Recovery cuts only above the recovery point, or where nothing good follows. It
//     keeps what it cuts off if any of it was good (but see 15). Segments behind a cut go
//     before the cut is made, so that an opening which is interrupted is repeated.
//  9. The epoch file may lack epochs that begin at or above the checkpointed recovery
//     point, which recovery finds in the batches. It never has an epoch that is newer
//     than a batch at or above that epoch's start offset. It lacks none below a producer
//     snapshot inside the active segment.
//  10. partition.metadata is durable before the log first changes (Options.TopicID).
//  11. A read returns no byte of a range that is marked as damaged. A mark ends only with its
//     segment, or with a check that finds the bytes good.
//  12. A batch that a truncation with a Keeper removes is, after any crash, in the log or in a
//     kept file, if it was synced or the truncation has returned.
//  13. The log start is below the first segment only in a tiered log. Before a segment goes whose
//     records stay readable, local-start-checkpoint has the log start, and the leader epochs and
//     the producer state up to the first segment that stays. Only a full disk excuses it.
//  14. A log counts as closed only if it ends as the clean stop has left it: at the recovery point,
//     with a producer snapshot there, and with Options.Closed. Any other is recovered as after a
//     crash. Open changes no file before it has decided that.
//  15. Open needs no disk space, except to keep synced bytes that it cuts off, or to replace lost segments. A
//     segment whose indexes are owed has no offset index on the disk.
//  16. Free and FreeUncommitted succeed without a free byte, and the next Open takes nothing that they
//     removed for lost.
//  17. A file that is missing from an open log's directory is damage (ErrRemoved). No read skips its
//     offsets before the owner has dismissed the gap.
//  18. A summary takes the place of files only while each has the stamp that it had before it was read,
//     or right after it was written. Open then returns the same log and report as without the summary.
//     There is one exception: a close in steps takes the last index entry and the first timestamp from
//     memory if the files have the expected sizes, even if another program has changed those bytes.
//  19. A close in steps gives the epoch file its name only after its bytes are durable. It may leave the file
//     as it is if only epochs without batches differ.
//
// An idle log costs no descriptor and three objects that the garbage collector
// looks at: Log, Snapshot and one segment.
//
// Differences to Apache, on purpose: indexes are not preallocated (it opens short
// ones), the index of a new segment is made with it, a segment that is empty is
// not rolled, a duplicate does not roll, damage below the recovery point is left
// in place, read errors fail the opening instead of emptying the segment, a
// segment that has offsets of the next one ends before them, an epoch file that
// cannot be read is made from the batches, a new epoch does not write it, and the
// recovery point does not follow the log start. A segment that a follower rolls begins at
// the log end, even if its first batch comes after a gap.
// Segments whose offsets do not fit into 31 bits, which Kafka before
// 2.0 could write and Apache splits, are cut there when they are scanned (and what
// is cut off is kept).
//
// Files:
//
//	options.go          what is given to Open, and what it reports
//	log.go              Log: its state, high watermark, log start
//	changes.go          the bit by which an owner finds the logs that have changed
//	append.go           appends of a leader: check, stage, write, commit
//	append_marker.go    transaction markers
//	refusals.go         refused batches, which later ones of their producers must not overtake
//	append_import.go    batches that keep their offsets
//	append_gap.go       the unused offsets before the first new batch of a restored log
//	append_follower.go  appends of a follower
//	active.go           the active segment; the rules for indexes and rolls
//	roll.go             a new segment
//	flush.go            flush, checkpoint, close
//	batched_sync.go     closing and partition.metadata in steps, for many logs at once
//	truncate.go         truncation; Garbage
//	keep.go             saving the batches that a truncation removes
//	retention.go        which old segments go
//	retention_full.go   removing them without free space
//	removed.go          files that are removed under an open log
//	tiered.go           the local log start: removing uploaded segments, restarting after them
//	tiered_file.go      local-start-checkpoint
//	tiered_open.go      the log start and the epochs of a tiered log that is being opened
//	tiered_producers.go the producer state at the base of a segment
//	tiered_upload.go    a sealed segment and its indexes, for an upload
//	sealed.go           sealed segments as a cleaning sees them
//	replacement.go      new segments in the place of old ones, while they are written
//	swap.go             putting them in place
//	succeed.go          a copy in another directory takes the place of a log
//	snapshot.go         Snapshot
//	read.go             reads by offset; aborted transactions
//	lookup.go           lookups by timestamp, and of single records
//	identity.go         the identity of the batch at an offset
//	read_unheld.go      slices beyond the descriptor budget
//	read_ahead.go       small slices of a sequential reader, served from memory
//	view.go             a segment as a reader sees it: search by index and walk
//	scanner.go          walks over headers
//	segment.go          the segment and its files
//	files.go            names
//	index.go            entries and search of offset and time index
//	txnindex.go         the transaction index
//	producer_recall.go  reading a producer's earlier batches, which a snapshot leaves out
//	snapshots.go        the producer snapshot files of a log
//	producers_load.go   the producer state (package producerstate) after opening and truncation
//	epochs.go           leader epochs and their checkpoint file
//	partitionmeta.go    partition.metadata
//	copies.go           which of several directories of one replica to keep
//	open.go             opening: carrying out the plan
//	open_plan.go        opening: reading the directory, and planning cleanup and recovery
//	summary.go          what opening reads from the files of a closed log, for the owner to store
//	owed.go             files that stay in memory while the disk is full
//	outline.go          the range and last batch of a log that is not open
//	open_leftovers.go   .deleted, .cleaned and .swap files
//	segment_link.go     the extended attribute that names the next segment
//	open_gaps.go        segments that were removed or overwritten while the log was closed
//	recover.go          recovery after a crash
//	cut_path.go         names for the files in which recovery keeps what it cuts off
//	recover_epochs.go   the leader epochs after opening: from the file or from the batches
//	verifier.go         whole batches, checked from front to back
//	check.go            a check of a log that is in use, with package scrub
//	check_segment.go    the damaged ranges of one segment file
//	check_indexes.go    offset, time and transaction index against the batches
//	check_tail.go       batches that are missing between two segments
//	check_epochs.go     the leader epoch that a batch should have; rebuilding the history
//	damage.go           marks of damage; keeping it from readers and followers
//	txn_doubts.go       offsets for which the transaction indexes may be wrong
//	repair.go           segments written again with batches of another replica
//	repair_files.go     producer snapshots and partition.metadata written again
//	scratch.go          reused memory
package commitlog
