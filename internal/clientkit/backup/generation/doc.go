// Package generation is the format of what backups and restores store under _backup/ in a bucket.
// docs/formats/backup.md describes it.
//
// Invariants:
//
//  1. A generation with an index has all its objects: the index is written last and deleted first.
//  2. A read returns what was written, or an error that names the object.
//
// Files:
//
//	index.go     the content of a generation
//	store.go     lists, reads, writes and deletes generations
//	records.go   the records of one partition of a compacted topic
//	progress.go  how far the restore of a topic is
package generation
