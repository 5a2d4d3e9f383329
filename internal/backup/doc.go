// Package backup runs the rounds that copy a cluster into a journal. It is a client, so it works
// against any Kafka. docs/design/backup.md explains a round, and docs/operate/backup.md is the manual.
//
// # Terms
//
//   - Journal: the objects of a backup in the store. Package journal defines its entries, packs and spans.
//   - Restore point, or point: the topics, offsets and settings of the cluster that a restore brings back.
//   - Round: one pass that reads the cluster's offsets, copies the new batches, and writes a point if one is needed.
//   - Attempt: one run through the steps of a round. If the cluster changes meanwhile, the round makes another. The
//     type round holds the state of one attempt.
//   - Position: an offset that a group or a connector has committed, or a start offset of a share group.
//   - End: a partition's high watermark as an attempt has read it. The batches are fetched up to it.
//   - First end: an earlier high watermark of the same attempt, which decides the transactions of the cut.
//   - Reading: one pass over the high watermarks. The first ends are reading 0. Later readings separate the
//     transactions of version 1, which is the protocol before KIP-890.
//   - Idle: a round is idle if it finds no change. A producer is idle while it has no transaction in PrepareCommit.
//   - Cut: an end for each partition, with a choice of transactions, such that nothing in it depends on anything
//     outside it. An attempt "is a cut" if a new cut can be chosen from it: it has read all partitions to their ends,
//     in the order of invariant 3. Partitions that the backup has no permission to read do not count.
//   - Undecided: transactions that a point may have in part, or without their positions. They are neither a lack nor a
//     warning. The point names their topics in Cluster.Undecided, and a restore of such a topic reports them.
//   - Lack: something that a round could not read. A point lists its lacks, and is complete if it has none.
//   - Note: an event that leaves a point complete, such as a truncation. The point stores it, unlike a warning.
//   - Copy: a numbered series of stored batches of one partition. An extent says from which offset on a point uses a
//     copy. A copy from the log start is fresh until it has reached the end for the first time.
//   - Recopy: a new copy of a compacted partition, which is read between rounds and replaces the older ones.
//   - History: the batches that a log has at its offsets. A truncation, as after an unclean election, begins another.
//   - Sparse: a range of offsets is sparse if some of them have no record, as after compaction.
//   - Fence: the batch with which Redpanda begins a transaction in a partition. It has an offset, but is never sent.
//   - Scope: the topics whose records are copied. The user chooses them.
//   - Protected: a record is protected if the point can restore it. Lost offsets are those that retention deleted
//     before they were copied.
//   - Followed: __consumer_offsets is followed, which means that its batches are fetched and decoded into positions,
//     but not stored. If that fails, the positions are requested with OffsetFetch. Package cut uses "follow" in a
//     wider sense, for tracking the transactions of any partition.
//   - Role: what a topic is recognized to hold: schemas, or Connect's offsets, configurations or status.
//   - Settings: the state that belongs to no topic: ACLs, quotas, users, and configurations of groups and brokers.
//   - Gap: offsets whose stored batches are missing or damaged. A repair fetches them again, and stores them as a
//     patch.
//   - Upkeep: the merging and expiry of the journal's objects, which runs beside the rounds.
//   - Session: what a Runner knows beyond the journal's newest point.
//
// # Ownership and rules
//
// A Runner belongs to one goroutine, except for Status. After a failure of the store it drops its session
// and continues from the newest point, as it would after a crash.
//
// Invariants:
//
//  1. Nothing is written beside another cluster's backups.
//  2. A point says what it lacks.
//  3. Log starts are older than positions, positions older than records, and records older than schemas.
//  4. Log starts, positions and the choice of transactions advance only in an attempt that is a cut. A log start also
//     moves when a copy begins again, or when retention has deleted offsets that were not copied.
//  5. The batches of a point are of one history of each log.
//  6. A point has the newest record of each key of a compacted log, up to its end.
//  7. No record of Connect that can hold a password is stored unless Options.ConnectConfigs is set.
//  8. A damaged object is patched only with the batches that it had.
//  9. Offsets that retention deletes before they are copied are named by each point for the backup's retention.
//
// Its subpackages:
//
//	state       what a restore point holds
//	cut         chooses the transactions and committed offsets of a point
//	source      reads offsets and batches
//	inspect     reads the other state of a cluster
//	journal     writes and reads the objects; upkeep merges and expires them
//	generation  reads the backups of 0.3
//	status      the reports that the services serve at /status
//	standby     keeps a second cluster up to date from a backup
//	restore     brings topics back, with importer and progress
//	verify      compares a cluster's catalog with its bucket
//
// Files:
//
//	api.go        options, results and the status
//	runner.go     Once and Run: repetition, standing by, upkeep
//	open.go       the checks of the store and of the cluster's identity
//	session.go    what is known between rounds, and how it is resumed
//	round.go      the steps of a round
//	readings.go   reads the ends again, for transactions of version 1
//	topics.go     follows the listing and the configurations of topics
//	restored_topics.go  adds the unused offsets of a restored topic to its configuration
//	partition.go  the progress of one partition
//	copy.go       fetches and stores batches
//	unsent.go     tells offsets that a source never sends from those that compaction has removed
//	lost.go       keeps the ranges that were deleted before they were copied
//	roles.go      recognizes schemas and Connect's topics
//	history.go    notices truncated and replaced logs
//	recopy.go     reads grown compacted logs again
//	damage.go     checks the stored objects, and describes their damage
//	repair.go     fetches the offsets of damaged objects again
//	positions.go  turns commits into positions
//	first_ends.go the ends of a topic at a group's first commit in it
//	publish.go    makes the restore point and the result
//	uncopied.go   reads the offsets of the topics whose records are withheld
//	admin.go      what only requests can give: configurations, and in access.go, groups.go and
//	              share.go ACLs, quotas, users and the state of groups
package backup
