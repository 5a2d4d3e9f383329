// Package progress stores how far the restore of a tiered topic is, in the bucket of the target.
// Topic specifies the objects, and docs/formats/backup.md says where they are.
//
// Files:
//
//	progress.go  the phases, and reading and writing them
package progress
