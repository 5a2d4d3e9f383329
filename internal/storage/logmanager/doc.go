// Package logmanager maintains one log directory: it opens and creates the logs stored
// there, writes their checkpoints, applies retention, deletes files after their delay, and
// handles a full or failed disk.
//
//	d := logmanager.New(options)
//	err := d.Read()                  // directories, checkpoints, clean-shutdown mark
//	d.Add(replica)
//	log, err := d.Reopen(o)          // or d.Forget and d.Create
//	d.Watch(replica, log)
//	go d.Background()                // or d.RunChores(now) on the owner's clock
//	err := d.Truncated(replica, log.Snapshot())
//	d.Close(epoch)
//
// It does not know the cluster's metadata or which replica leads. The owner decides which
// replicas a directory has and lends each through the Replica interface. Package logdir has
// the file formats, and package compaction schedules the cleaner.
//
// # Locks
//
// The order is Dir.checkpointMu, a replica's append lock, then either Dir.mu or
// checkpointFiles.mu. Dir.mu is never held across I/O. summaries.mu comes after all others.
//
// # Invariants
//
//  1. When a log accepts an append, neither its recovery point nor its cleaner offset on
//     disk is above its end, whatever truncation, crash or earlier replica came before.
//  2. Retention or compaction that was planned before a truncation changes nothing after it.
//  3. Retention removes only segments that are wholly below the high watermark.
//  4. A full disk leaves the directory online. Any other disk error takes it offline until
//     the next start.
//  5. A clean-shutdown mark is written only if every log was opened and closed without error.
//  6. A job visits a replica after each change of its log or role. It skips the others, unless it
//     has asked to visit them again.
//  7. Retention never raises the start of a tiered log. It removes only segments that are below that
//     start, or that Options.Covered vouches for.
//  8. While the directory is short of space, what is due for deletion goes within seconds, and needs no space.
//  9. The entry of a committed batch that a log lacks at a start stays until its owner has compared it with a
//     leader's log.
//  10. After any sync of the volume has failed, a stop takes no further step and raises no recovery point.
//
// # Files
//
//	dir.go                 Dir: its replicas, failure, delayed deletion
//	replica.go             the Replica interface
//	agenda.go              which replicas each periodic job has to visit
//	open.go                opening and creating logs
//	close.go               clean shutdown
//	batched_sync.go        syncing the volume instead of many logs; deferred partition.metadata
//	write_back.go          syncing the volume while logs are still being closed
//	background.go          periodic chores and checkpoints
//	checkpoint_files.go    the content of the checkpoint files; lowering it after a truncation
//	high_watermarks.go     their checkpoint, and how much of it holds for a log that is opened
//	committed.go           the record of each log's last committed batch
//	reset.go               emptying a log for good, and remembering that
//	summaries.go           what a clean stop stores so that the next start need not read many logs
//	losses.go              committed batches that are missing or lost
//	joined_txns.go         the warning of a transaction that a later producer epoch has joined
//	checkpoint_scrub.go    comparing those files with memory
//	cleaner_checkpoint.go  how far each partition was compacted
//	future.go              the copy of a replica that moves to this directory
//	log_starts.go          durable log starts for DeleteRecords
//	retention.go           which old segments are deleted, and in which order
//	retention_full.go      retention and DeleteRecords while space is short
//	tiered.go              local retention and rolls of tiered logs
//	kept.go                the files with truncated records, and their limits
//	strays.go              the sizes of stray directories
//	full.go                a full disk
//	stop_reserve.go        the space for a clean stop on a full disk
//	stats.go               numbers
package logmanager
