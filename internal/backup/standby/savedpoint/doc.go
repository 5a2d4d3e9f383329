// Package savedpoint keeps in a standby what a promotion would otherwise read from the backup, and presents it as
// restore points. docs/formats/standby.md has the records. The package imports nothing into followed topics.
//
// # Terms
//
// Package standby defines round, follower and writer.
//
//   - The saved point is the newest point that a round has begun to apply, with the partitions and positions of the
//     last point that each partition has reached.
//   - A goal is where a partition ends at the saved point, and a lag says since when it has not reached its goals.
//   - A tail is the committed batches of a partition after the first record of an unfinished transaction. The
//     follower cannot import them yet.
//   - A frozen topic stays at an earlier point, because the source has deleted it, or a promotion has begun with it.
//   - A sample is the issued offsets at an earlier point. A margin of offsets follows from them.
//   - An entry is one atomic change of all that. A full entry replaces everything.
//
// # Ownership
//
// A Log belongs to one goroutine, which drops it after an error. A View may be read by several, and must not be used
// after its Log has changed, except by View.Save.
//
// # Invariants
//
//  1. A round saves its goals before it imports anything, so the standby has no offset that its goals do not cover.
//  2. A position is saved together with the partition that it refers to, and only for the history that the standby has.
//  3. An entry counts only if its records are at the offsets that its writer expected. So it continues all entries
//     before it, even if two writers overlap.
//  4. Records are deleted only below a full entry.
//  5. A View reports a loss unless all its partitions are at their goals. Its point began no later than the time up
//     to which they are complete, except for those that a loss names as having no such time.
//
// # Files
//
//	contents.go  what is saved, and the entries that change it
//	log.go       reads and appends the entries
//	begin.go     saves the goals of a round, and freezes topics
//	samples.go   keeps earlier issued offsets
//	round.go     saves the partitions that have reached their goals
//	tails.go     reads the tails from the backup
//	scan.go      keeps the records of the registry and of Connect that a plan needs
//	view.go      the restore points for a promotion
//	losses.go    compares the partitions with their goals
package savedpoint
