// Package verify compares the catalog of a running cluster with its bucket, in both directions. It
// changes nothing.
//
// # Terms
//
//   - Catalog: the metadata of the remote segments, as read from the topic __remote_log_metadata.
//   - Finished: a remote segment whose upload has finished, and whose deletion has not begun.
//   - Finding: one disagreement between the catalog, the bucket and the partitions.
//   - Orphan: an object with the name of a segment that the catalog does not have.
//   - Gap: offsets of a partition that are neither in its leader's local log nor in a finished segment.
//   - Observation: one comparison of the catalog with the topics and the offsets of their partitions.
//
// # Concurrent changes
//
// Brokers upload and delete segments during a verification. They write a record to the catalog before they
// upload an object, and another before they delete it. Three invariants use that order to avoid false findings:
//
//  1. A segment's objects are reported only if the segment was finished before the listing and still is after it.
//  2. An object is an orphan only if it still exists after a reading of the catalog that lacks its segment.
//  3. A gap or an unknown topic is reported only if several observations in a row show it.
//
// # Files
//
//	verify.go   options, the report, and the order of the checks
//	objects.go  missing, damaged and orphaned objects
//	state.go    gaps, unknown topics, and unfinished uploads and deletions
package verify
