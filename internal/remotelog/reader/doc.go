// Package reader serves reads by offset and by time from remote segments. It implements
// remotelog.Reads, and docs/design/tiered-reads.md describes it.
//
// It knows no leaders, clients or local logs. A call never blocks: it uses what is in memory and
// starts the downloads that are missing. One mutex guards all state. Downloads, checks of their
// bytes, catalog lookups and wake-ups happen outside it.
//
// Records are downloaded in blocks. A block is a range of a segment that begins at a batch. The
// offset index says where ranges begin, so several can be downloaded and checked in parallel.
//
// A cold read takes three requests: the manifest, the offset index and the block. A sequential reader gets a
// read-ahead of four times what it has read so far, up to a limit.
//
// An abort is indexed where its marker is. So a read_committed fetch searches the transaction indexes of later
// segments too, and then the local log, until the last stable offset is beyond its records.
//
// Only the log decides that an offset is out of range. No error ends the wait of a fetch early, so clients do not
// spin. A search by time never falls back to the local log after a failure, because it would skip remote records.
//
// # Invariants
//
//  1. A byte is served only as part of a whole batch whose CRC, offsets and leader epoch have been
//     checked. A block's bytes never change afterwards.
//  2. A block serves the offsets [from, next), and the segment has no other batch in that range. So
//     no record is skipped, whatever an index says.
//  3. A segment serves only the offsets that it shares with the caller's history.
//  4. Blocks take at most Options.MemoryBytes, from their admission until they are evicted and no
//     response holds them. A batch larger than that is admitted alone.
//  5. A block that has not been read to its end is not evicted within a lease of its last use.
//     Readers that find no memory wait in line instead.
//  6. No batch of a download is served if the object has another size than the manifest says, or if
//     the download contradicts the segment's last offset or most of its entries in the offset index.
//
// # Files
//
//	reader.go     Reader, its options and its periodic cleanup
//	read.go       a read by offset
//	aborted.go    the aborted transactions of a read
//	search.go     searches by timestamp
//	segment.go    the blocks of a segment, and where the next one begins
//	ahead.go      read-ahead
//	block.go      the download of a block
//	batches.go    the check of a block, and finding batches in it
//	identity.go   whether a block belongs to its segment
//	memory.go     the memory budget: eviction and loans
//	downloads.go  the line, the queues and the threads
//	failure.go    failed downloads: retries and log messages
//	unreadable.go the segments that reads have found damaged or missing
//	cache.go      the cache of manifests and indexes
//	index.go      the formats of the indexes
//	objects.go    the requests to the bucket
//	stats.go      counters
package reader
