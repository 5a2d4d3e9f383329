// Package backups is the subcommands of "cluster" that list, verify and restore backups: their
// options and their output. Package internal/backup and those below it do the work.
//
// Files:
//
//	backups.go        the commands, the cluster that they open, and what their output shares
//	store.go          the store that a URL or a file names
//	restore*.go       cluster restore
//	promote.go        cluster promote
//	promote_store.go  its --from, which is optional
//	promote_ends.go   the ends of the partitions in its result
//	lost_records.go   cluster lost-records
//	promote_source.go its options for the source, and its questions
//	points.go         cluster restore-points
//	verify_backup.go  cluster verify-backup
//	verify_standby.go cluster verify-standby
//	freshness.go      the --max-age of verify-backup
//	lost.go           the ranges that were never copied, which both commands list
//	damage.go         what verify-backup and restore print about damaged objects
//	verify.go         cluster verify-remote
package backups
