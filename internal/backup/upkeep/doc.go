// Package upkeep decides when the objects of a backup are folded, merged and deleted. journal.Editor
// does the work, and keeps it safe. The package has no clock, and keeps nothing that a new process needs,
// so it also serves one that runs once a night.
//
// # Terms
//
//   - Horizon: the oldest restore point that is kept. An expiry moves it.
//   - Period: the time between two expiries. It is an eighth of the retention, and at most an hour.
//   - Pack: an object with record batches.
//   - Chapter: a journal entry with the full state, and the entries up to the next such one.
//   - Fold: to replace the entries of a chapter by one object with its points, and a span.
//   - Span: the list of the packs of folded entries.
//   - Wasted: stored bytes are wasted if no kept point needs them. Trimming rewrites a span without them.
//   - Sweep: the deletion of the objects that no entry names, such as those that a crash has left.
//   - Scan: a pass that reads packs back to compare them with their checksums.
//   - Suspect: a pack that a listing or a scan has found missing or changed. Examining its span gives a finding.
//   - Gap: offsets that a damaged pack had. A patch stores their batches again.
//   - Generation: a backup in the format of 0.3.
//
// # Ownership and rules
//
// An Upkeep belongs to one goroutine, which may run beside that of its writer.
//
// Invariants:
//
//  1. The points of the retention are kept, with the last one before it, the newest ten and the newest complete one.
//  2. Batches that no kept point needs are deleted within another retention and a period, unless their pack is damaged.
//  3. A generation of 0.3 is deleted only if it is older than a point that invariant 1 makes the horizon.
//
// Files:
//
//	upkeep.go       what is due
//	horizon.go      which points are kept
//	spans.go        which spans are trimmed and merged
//	generations.go  deletes the backups of 0.3
//	checker.go      when the objects are listed and examined
//	scan.go         which packs are read back, at what rate
//	repairs.go      which gaps are copied again
package upkeep
