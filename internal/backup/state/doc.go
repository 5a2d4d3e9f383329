// Package state is what a restore point holds: the topics, offsets, positions and access rules of a
// cluster at one cut. It is pure, and knows neither the cluster nor the store. The JSON names of its
// fields are part of the format in docs/formats/backup-journal.md.
//
// # Terms
//
//   - Point: a restore point, which is a Header and a State. Package backup defines round, cut, position and lack.
//   - Copy: a numbered series of stored batches of one partition. A partition gets a new copy after a truncation, and
//     when a compacted log is read again, because stored batches are never changed.
//   - Extent: the offsets for which a point uses one copy.
//   - Piece: a range of offsets of one copy.
//   - Recopy: a new copy of a compacted partition that is still being read, and that no extent names yet.
//   - Left out: a transaction is left out if its batches are below the point's end, but a restore skips them.
//   - Needs: the stored offsets that a point restores or is still copying. The upkeep must not delete them.
//
// # Ownership
//
// A State has one owner. Its clones share the values of its maps, so nothing changes those in place.
//
// Files:
//
//	state.go        a restore point and its tables
//	groups.go       the records that a group without an offset cannot have missed
//	brokers.go      the settings of the brokers that clients notice
//	dialect.go      translates the vendors' values of topic settings
//	partition.go    a partition
//	transaction.go  the part of a transaction in one partition
//	progress.go     how far a partition has been copied
//	lost.go         the offsets that were deleted before they were copied
//	pieces.go       which stored offsets a point restores, and which it needs
package state
