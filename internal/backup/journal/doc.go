// Package journal writes and reads the objects of a backup. docs/formats/backup-journal.md describes
// them. It knows no cluster, and does not decide when objects are merged or expire; package upkeep does.
//
// # Terms
//
//   - Entry: a numbered object that records one step of the backup: the changes of the cluster's state, and the packs
//     that were added. The journal is the sequence of its entries. A full entry has the whole state.
//   - Point: a restore point, which is the state of the cluster and the offsets of each partition that a restore
//     yields. It has the number of the entry that made it. The entries of the Editor make no point.
//   - Round: the work between two commits of the Writer, which uploads packs and then appends one entry.
//   - Copy: one reading of a partition's log, whose batches are stored in the order of their offsets. A new copy
//     begins, for example, when the log was truncated, or when a compacted partition is read again.
//   - Piece: a range of offsets of one copy. A run is a piece with its record batches.
//   - Pack: an object with runs of any partitions, followed by their index.
//   - Chapter: a full entry, and the entries up to the next full one. The newest chapter is open: it still grows.
//   - Span: the list of the packs, stored offsets and aborted transactions of one or more consecutive chapters.
//   - Fold: to replace the entries of a chapter by two objects, one with its points and one with its span.
//   - Catalog: the list of the folded chapters and the spans, with the horizon. The newest entry that has a catalog
//     has the current one.
//   - Horizon: the oldest point that is kept. The points before it have expired. A span is old if it has no point
//     after the horizon.
//   - Need: a point needs the offsets that it restores, and those that were already copied for later points.
//   - Rewrite: to replace spans and their packs by new objects. Merge joins small ones, and Trim drops the batches
//     that are not needed. No object is ever changed in place.
//   - Sweep: to delete the objects that nothing references, such as the uploads of a writer that has crashed.
//   - Upkeep: the work of the Editor, which package upkeep directs: folding, expiry, rewrites, sweeps and repairs.
//   - View: the result of applying the entries that are not folded: the newest point, the catalog and the newer
//     chapters.
//   - Hole: offsets that a span or a point lists, but no intact pack yields. A Loss is a hole that a damaged or
//     missing object explains, and a Gap is a Loss with what is known of its batches.
//   - Mark: the flag Damaged, which a span stores for a pack that was found damaged or missing.
//   - Patch: a pack with offsets of a damaged pack that were copied from the cluster again.
//
// # Concurrency
//
// A Writer belongs to one goroutine, and its Editor to another. Both append entries, one at a time. A
// Reader may be used by several goroutines. No lock keeps a second process from opening a Writer for the
// same journal. Invariant 2 stops the one that loses the race for an entry's number.
//
// # Invariants
//
//  1. An entry is written after the objects that it references.
//  2. An entry is valid only if its number was free, and the entry before it still exists after the write. Entries
//     are deleted in ascending order, so a writer that another one has overtaken fails one of the two checks.
//  3. A point references only offsets that the point before it needs, or that were added since. So of an old span, no
//     kept point needs more than the horizon does.
//  4. An object is deleted only after a valid entry has left it unreferenced, and only if no writer can reference it
//     later.
//  5. A rewrite keeps every batch and abort marker that the horizon needs, and touches no span with a newer point.
//  6. A read yields the committed batches of its point, in order and without a hole, or an error that names the
//     damaged object. ReadAround reports each hole instead and goes on, but only if a damaged object explains the
//     hole.
//  7. A damaged pack stays in its span, and is tried by each read, while a kept point may need one of its offsets. So
//     a pack that is put back into the store is used again.
//
// # Files
//
//	objects.go      names, errors, and requests to the store
//	document.go     compressed JSON, and references to it
//	changes.go      the difference between two states
//	changes_api.go  that difference for other packages
//	entry.go        an entry, and the catalog
//	contents.go     the packs, ranges and aborted transactions of an entry or a span
//	pack.go         builds and reads a pack
//	chapter.go      the entries from one full entry to the next, folded or not
//	view.go         what the entries add up to; loads it
//	writer.go       adds runs and commits points
//	append.go       appends one entry, and notices another writer
//	editor.go       folds chapters, and moves the horizon
//	rewrite.go      merges and trims spans
//	sweep.go        deletes objects that nothing references
//	reader.go       finds points
//	positions.go    finds the last point that has a position
//	intact.go       reads up to a damaged entry
//	read_plan.go    finds the spans that a read needs
//	records.go      reads the batches of a point
//	uncommitted.go  reads batches with markers and undecided transactions
//	follow.go       reads new entries, and the batches that they add
//	salvage.go      reads what is intact of a pack
//	holes.go        reads patches in the place of damaged runs, and reports the rest as lost
//	assess.go       finds what the damaged packs of a span contained
//	inventory.go    compares the journal with a listing of the store
//	repair.go       reads packs back, marks the damaged ones, and patches them
//	verify.go       checks all objects and points
//	parallel.go     parallel requests whose results stay in order
package journal
