// Package progress stores how far the restore of a tiered topic is, in the bucket of the target.
// Topic specifies the objects, and docs/formats/backup.md says where they are.
//
// # Terms
//
//   - Source: the topic that was backed up. Target: the restored topic, which has a new id, and its cluster.
//   - Phase: the step that the restore of a topic has reached. It is stored before the step has any effect.
//
// # Layout
//
// Files:
//
//	progress.go  the phases, and reading and writing them
package progress
