// Package tiered restores the remote segments of tiered topics. ReadSource finds them, Partition.Plan chooses those
// of one history, and a Copier writes them to the target's bucket. Nothing in the source is changed.
//
// # Terms
//
//   - A history is one sequence of records that a partition has had. A truncation begins another.
//   - A piece is a remote segment that is restored, up to the offset at which it leaves the chosen history.
//
// # Files
//
//	source.go     the remote segments that the source has
//	partition.go  the history of a partition, its segments and its gaps
//	rebuild.go    rebuilds the indexes of a segment from its log
//	markers.go    the segments that abort open transactions
//	copy.go       copies and deletes the segments in the target's bucket
package tiered
