// Package catalog replays one partition of __remote_log_metadata and decides on its basis: which
// remote segment holds an offset, what a leader uploads and deletes, and what a sweep removes. It
// is pure. Replay changes a Catalog and all other methods only read it, so its owner can guard it
// with a read-write lock. The owner also knows whether it has read the topic to its end.
//
// A finished segment is whole, partial or foreign for a replica, by remotelog.History.SharedEnd.
// Reads use whole segments and the shared part of partial ones. Only a whole segment counts as an
// upload, because a replica that starts after a segment takes over its epochs and producer state.
//
// Invariants:
//
//  1. A segment's state only moves forward, so a repeated record has no effect.
//  2. After a record that cannot be understood, nothing is deleted, locally or remotely, from the
//     partitions that it may concern. Reads and uploads continue.
//  3. Retention never removes what the policy keeps. Where overlaps leave the size uncertain, the
//     lower bound counts.
//  4. A finished segment above the log start is deleted only if no replica can need it again.
//  5. A leader that finds a segment of a newer epoch has been replaced, and deletes nothing.
//
// A lookup costs O(log n) for n segments, plus the segments that overlap the offset. A plan also
// costs O(log n) for each leader epoch and overlap, plus the local and the expired segments.
//
// Files:
//
//	catalog.go    the state, and listings of it
//	encode.go     events as records
//	replay.go     records as changes of the state
//	entry.go      the compact form of a segment
//	index.go      the finished segments of a partition, ordered by offset
//	lookup.go     segments by epoch and offset
//	plan.go       what a leader does next
//	upload.go     the next upload
//	retention.go  the new log start
//	deletion.go   the segments that a leader deletes
//	sweep.go      the segments that no leader deletes
package catalog
