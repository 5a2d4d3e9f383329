// Package repair checks a broker's logs in the background and repairs them, with batches of other
// replicas or from their own. docs/design/repair.md has the design.
//
//	s := repair.New(options)
//	go s.Run()                    // the repairs, one at a time
//	go s.Scrub(dir, recovered)    // for each log directory
//	s.Suspect(partition, offset)  // a read has met something wrong
//
// It knows a partition only through the interface Partition, and changes a log only under that
// partition's append lock. Packages commitlog and scrub find the damage and write the files.
//
// A log is checked at once when a reader finds something wrong, or when a follower asks for the same records again.
// On Linux the scrub uses direct I/O, so it sees the bytes on the disk and evicts nothing from the page cache. A
// leader checks the first batch of each response, so that a follower copies no wrong header. A read_committed fetch
// fails while a transaction index is known to be wrong, because it could return aborted records.
//
// Invariants:
//
//  1. A partition has at most one job, and only Run's goroutine works on jobs.
//  2. Nothing of a segment changes before a good copy of each of its damaged ranges was seen.
//  3. A segment is replaced by the cleaner's steps, with the cleaner kept away, so a crash leaves
//     the old or the new one.
//  4. Copies of a compacted log that were compacted to different degrees are never mixed.
//  5. A leader hands over its leadership at most once for a finding.
//
// Files:
//
//	service.go  Service; what it needs of the broker and of a partition
//	scrub.go    the background check of each log directory
//	queue.go    the partitions that wait for a check or a repair
//	attempt.go  one partition's repair: checks, handover, derived files
//	segment.go  replacing a segment
//	gaps.go     removed segments, and the gaps that no replica can fill
//	remains.go  gaps that the replicas can only fill in part
//	fetch.go    fetching a range from another replica
//	clock.go    waiting, which a simulation can replace
//	stats.go    numbers
package repair
