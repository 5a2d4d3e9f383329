// Package compare compares a standby with its backup while the follower keeps running. It changes nothing.
//
// The follower moves on during a comparison, so the standby is never at exactly one restore point. Its records are
// compared with the point that the follower had last begun, once that is applied. Its settings must equal those of that
// point or of a later one that the follower has begun. What still differs is compared again, because a broker can show
// a change late.
//
// # Invariants
//
//  1. What the follower, compaction or retention does meanwhile is no difference.
//  2. What was not compared is named.
//  3. Memory depends on the number of partitions and positions, and not on that of records or keys.
//
// # Files
//
//	compare.go     the report, the choice of the points, and the repetitions
//	settings.go    topics, their configurations, ACLs and quotas
//	positions.go   the positions of groups
//	partitions.go  which offsets of a partition are compared, and its start and end
//	records.go     reads both sides, and compares their records
//	compaction.go  decides whether compaction explains a record that only one side has
package compare
