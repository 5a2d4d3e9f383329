// Package restore brings topics back into a Barnabas cluster, from the remote segments and a backup
// generation of another cluster. NewPlan only reads, and Plan.Execute makes the changes.
//
// Invariants:
//
//  1. Nothing in the source is written or deleted.
//  2. A partition gets the records of one history, each at its offset.
//  3. A gap is refused unless the operator accepts it.
//  4. A transaction whose marker is not restored is aborted, and no producer state is restored.
//  5. A topic's ACLs exist before the topic does.
//  6. An execution may end at any step, and a new plan continues it. No topic id is used twice.
//  7. A topic, a group's offset, a quota or a group's setting that the target has is never replaced.
//
// Files:
//
//	plan.go       options, the plan, and the checks of both stores and the target
//	source.go     the segments that the source has
//	selection.go  which topics are restored, and from what
//	topic.go      the plan of one topic
//	partition.go  the history of a partition, its segments and its gaps
//	rebuild.go    rebuilds the indexes of a segment from its log
//	markers.go    the segments that abort open transactions
//	access.go     ACLs, quotas and the configurations of groups
//	execute.go    the steps of a topic
//	segments.go   copies and records the segments of a topic
//	records.go    produces the records of a compacted topic
//	offsets.go    translates and commits the offsets of groups
//	share.go      the start offsets of share groups
//	streams.go    warns that a Streams application has no consistent state
package restore
