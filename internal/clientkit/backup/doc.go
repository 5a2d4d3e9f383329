// Package backup writes generations of a cluster's backup into its bucket. It is a client, so it works
// against any Kafka. docs/operate/restore.md is the manual.
//
// Invariants:
//
//  1. Nothing is written to a store that the cluster does not use, or beside another cluster's generations.
//  2. A generation says what it lacks.
//  3. The newest complete generation is never deleted.
//
// Its subpackages:
//
//	generation  the format of the objects under _backup/
//	inspect     reads the state of a cluster
//	restore     brings topics back from the segments and a generation
//	verify      compares a cluster's catalog with its bucket
//
// Files:
//
//	backup.go     one backup, and the rotation of generations
//	topics.go     topics, and the positions of tiered partitions
//	compacted.go  the records of compacted topics
//	access.go     ACLs, quotas, users, and what the principal may not see
//	groups.go     the offsets and configurations of groups
//	share.go      the start offsets of share groups
package backup
