// Package remotelog has the types that the parts of tiered storage (KIP-405) share. Brokers and
// client tools both use it. docs/design/tiered-storage.md describes the whole.
//
// Its subpackages:
//
//	remoterec  the generated records of __remote_log_metadata
//	catalog    replays those records, and decides what to upload and to delete; it is pure
//	bucket     the objects of a segment: keys, manifests, uploads, downloads and deletions
//	reader     reads by offset and by time, with bounded caches
//
// Files:
//
//	segment.go  a remote segment, and a replica's history of leader epochs
//	history.go  the part of a segment that belongs to a history
//	upload.go   a local segment on its way to the store
//	source.go   the remote segments of a partition, as a replica uses them
//	replica.go  a replica, as the uploads and deletions use it
//	reads.go    reads and searches below the local log start
package remotelog
