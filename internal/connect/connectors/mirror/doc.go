// Package mirror holds the connectors of MirrorMaker 2, with Apache Kafka's class names, keys,
// topics, source offsets and record formats. docs/connect/mirror-maker.md is the manual.
//
// An offset sync (U, D) states that the source record at offset U is in the target at offset D.
// The source connector writes syncs, and the checkpoint connector translates the offsets of
// consumer groups with them.
//
// Invariants:
//
//  1. A sync is written only after the target has acknowledged its record or, with
//     exactly-once, has committed it. The syncs of a partition are written in order.
//  2. Each source record after U has a copy after D, because a task writes in order and its
//     successor resumes at or before the first record that is missing.
//  3. A translation uses only the last sync at or before the offset, and never the distance
//     from it. Compaction, transaction markers and duplicates make distances differ.
//
// Files:
//
//	plugins.go      the class names
//	config.go       the keys that the connectors share, and the properties of their clients
//	filter.go       which topics, groups and configurations are mirrored
//	connect_configs.go  leaving out Connect's configuration topic
//	policy.go       the names of remote and internal topics
//	formats.go      offset syncs, checkpoints and heartbeats as bytes
//	source.go       MirrorSourceConnector: keys and planning
//	source_task.go  copying records
//	source_positions.go  offsets, and the logs that they belong to
//	source_coverage.go   records that were deleted before a partition had an offset
//	topics.go       creating topics and copying their configurations
//	retention.go    the retention that a source topic inherits from its brokers
//	acls.go         copying ACLs
//	sync_writer.go  writing offset syncs
//	sync_store.go   translating offsets
//	checkpoint.go   MirrorCheckpointConnector: keys and planning
//	checkpoint_task.go  writing checkpoints
//	group_offsets.go    committing translated offsets in the target
//	heartbeat.go    MirrorHeartbeatConnector
package mirror
