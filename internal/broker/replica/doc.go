// Package replica is every replica that this node hosts: it opens the logs of all
// log directories, gives each partition the role that the metadata says, appends
// what producers send, and reads what consumers fetch.
//
//	m, err := replica.Open(options)   // reads the directories; serves nothing yet
//	m.Apply(delta)                    // for each image, in order; the first opens the logs
//	m.Produce(run)                    // answers by ProduceCaller
//	m.Import(request)                 // likewise
//	m.Fetch(f)                        // answers by fetchserver.Caller
//	m.Led(topic, partition, epoch)    // for the coordinator that lives in it
//	m.FinalReads()                    // for ListOffsets, OffsetForLeaderEpoch and DescribeProducers
//	m.Close(epoch)                    // clean shutdown
//
// It knows no connections, no versions of requests beyond what changes a meaning,
// no authorizer (its callers ask), and not the controller but through two small
// interfaces. What a log is on disk, package commitlog knows.
//
// A partition leads or follows. A leader serves its followers' fetches and keeps the
// ISR and the high watermark (package isr). A follower copies the leader's log (package
// fetcher) and refuses writes with NOT_LEADER_OR_FOLLOWER. docs/design/replication.md
// describes both sides.
//
// # How a produce request goes
//
// On the connection's goroutine: the partition is found, the records are
// validated, the run is grouped so that each partition gets one append, and
// appendLeader writes under the append lock. What the change means for others
// (effects) is collected under the lock and done after it (settle). Answers that
// wait sit in queues of the partition: first until the bytes are synced, where
// that is required, then until the high watermark has come. With flush.messages=1,
// and for acks=all while it is the only in-sync replica, the leader counts itself
// in the high watermark only as far as it is synced, so nothing is visible or
// acknowledged that a power cut could take away; one sync per log is under way and
// all that arrives meanwhile rides on the next.
//
// # Who owns what
//
//   - Log, ISR and roles of a partition: its append lock (Partition.mu). It is the
//     one lock that is held across I/O, and only across one append (or the small
//     writes of a checkpoint). No sync of records runs under
//     it, but for what a roll adds to a segment that was synced before, or that ends in
//     records of which this is the only copy (holdLocked).
//   - What clients see of a partition: an immutable role behind an atomic pointer,
//     and the log's snapshot.
//   - The table of partitions: Manager.mu; written by who calls Apply.
//   - A log directory's checkpoints and deletions: its background goroutine.
//   - What is written in the place of a log's segments: the cleaner thread that took
//     the partition; putting it in place takes the append lock.
//   - Repairs: one goroutine, which keeps the cleaner away while it replaces segments
//     (package repair).
//   - Fetches and their sessions: package fetchserver.
//
// # Invariants
//
//  1. Under the append lock only locks are taken under which it is never taken: those
//     of wait queues, the fetcher pool, comparisons, log starts, checkpoint files,
//     the checks of the ISR, the lease and the timing wheel.
//     No callback runs under a lock.
//  2. What is acknowledged lies below the high watermark, or at acks=1 in the log;
//     with flush.messages=1 it is synced besides.
//  3. What comes after a failed write or sync in a log directory is never
//     acknowledged, and a sync is never repeated: the directory is offline.
//  4. A change of role first publishes the role and then ends all waits; whoever
//     queues a wait looks at the role afterwards. So no wait outlives its role.
//  5. A clean-shutdown mark is written only where every log was opened and closed
//     without an error.
//  6. Each request is answered exactly once.
//  7. A log is truncated only by Partition.cutLog, and only as a follower, while it is blank, or for a reset.
//     A fetcher changes a log only in the leader epoch for which it sent its request.
//  8. A leader in the state RECOVERING that has other replicas serves neither clients nor
//     followers, so nobody truncates to its log before it has compared that with theirs.
//  9. The leader of a blank tiered log serves nobody before it has continued after the remote
//     segments, or knows that there are none.
//  10. A follower of a compacted topic passes no gap in which it may have missed a tombstone or
//     a marker. It empties its log instead, but not while it is in the ISR or the ELR.
//  11. After a start or a possibly unclean election, a follower fetches only when its last batch in common
//     with the leader has been compared. So a log of another history does not join the ISR.
//  12. Only imports append to the log of a topic that is being restored, and only at its end. Every log end
//     that an import's answer gives is committed.
//  13. A write with acks=1 is acknowledged only when every replica that may succeed the leader has it, or
//     while the broker has a lease (package lease).
//  14. A replica that knows of a reset neither leads nor follows with a log from before it, and the reset
//     removes nothing that was appended after it.
//  15. With config.Topic.SyncSoleReplica, a leader that may be the only in-sync replica neither commits nor
//     acknowledges a record with acks=all before it has synced it. It proposes an ISR of itself alone only
//     when it has synced all that may have been acknowledged.
//  16. A client gets an offset, or an error about its position or its producer, only from a broker that is
//     known to have led after the request arrived (Led.Leads, Led.Confirm). Committed records need no such check.
//  17. A leader takes a step that ends its leadership only after a handover: it stops acknowledging alone, and
//     waits for its in-sync followers. If it gives up on them, it reports so at once.
//  18. After a release, no record or marker gets an offset below the one that the restore has stored for it.
//
// # Files
//
//	manager.go             Manager: options, the table of partitions
//	apply.go               the metadata publisher: replicas come, change, go
//	removal.go             deleting a dropped replica, or keeping it as a stray
//	start.go               a partition as package startup sees it; replicas dropped while they open
//	create.go              new replicas and the choice of their directory
//	open.go                giving a partition its log
//	assignment.go          the directory that the controller is to know; leaving a full disk
//	aside.go               a broker with a hung disk hands over, and refuses the partitions that it has given up
//	moves.go               AlterReplicaLogDirs; a partition as package move sees it
//	close.go               clean shutdown
//	dir.go                 log directories (package logmanager) and their failure
//	stored.go              a partition as packages logmanager and compaction see it
//	deleterecords.go       DeleteRecords
//	deleterecords_wait.go  its wait for followers
//	log_start.go           which log start is on disk
//	tiered.go              refusing tiered replicas on a broker without tiered storage
//	tiered_replica.go      a tiered replica as the uploads and deletions use it
//	tiered_settings.go     tiering that is turned off, or whose configuration cannot be read
//	tiered_explain.go      the facts of a tiered replica for Why
//	tiered_history.go      whether a partition is tiered, and its history for the catalog
//	unuploaded.go          the records that remote storage does not have yet
//	remote.go              what tiered replicas need of the remote store
//	settings.go            what a topic's configuration means here
//	env.go, executor.go    what partitions need of their surroundings
//	simulation.go          running without goroutines; a replica as a checker sees it
//	partition.go           Partition, its published role, effects of a change
//	partition_role.go      becoming leader, another configuration, leaving
//	follower.go            the follower role: appending what the leader sent
//	missed_deletes.go      tombstones and markers that a follower may have missed
//	fetchers.go            the pool of fetchers and its settings
//	fetcher_count.go       how many fetchers a follower uses for each leader
//	truncate.go            truncation
//	full_tail.go           a full follower that drops its uncommitted records
//	rebuild.go             a follower that continues after a remote segment
//	restore.go             leaders of blank tiered logs
//	append.go              the append under the lock
//	flush.go               group commit
//	gather.go              delaying a sole replica's sync until more batches share it
//	consumed.go            syncing consumed records before their offsets are committed
//	produce.go             a run of Produce requests
//	produce_refusals.go    refused batches, which later ones must not overtake
//	produce_remote.go      retries of batches that are only in remote storage
//	produce_wait.go        answers that wait
//	readable.go            which held topics serve consumers
//	import.go              topics that are being restored, and batches that keep their offsets
//	import_end.go          where the imported records end, and where new ones begin
//	reset.go               emptying a partition of a followed topic
//	verify.go              producers whose transaction begins in a partition
//	leader.go              the leader role: driving package isr
//	leader_sync.go         which records a leader counts only when they are synced
//	leader_stalls.go       the check for followers that block writes
//	leader_resign.go       a leader that is cut off from its followers gives up
//	leader_acks.go         when a write with acks=1 may be acknowledged
//	leader_lease.go        the broker's lease, and the heartbeats that renew it
//	leader_check.go        whether this broker still leads; without a lease it asks the other replicas
//	final_reads.go         responses that wait for that check
//	leader_handover.go     the wait for followers before a leader gives up a partition, and all reasons for it
//	offline_handover.go    a leader that has gone offline still serves its followers
//	follower_ends.go       where the followers fetch, known without the append lock
//	acknowledged_losses.go acknowledged records that are lost, but not truncated yet
//	stopped_followers.go   followers whose processes have stopped, for which acks=1 does not wait
//	outage_check.go        whether the other brokers have no controller either, which keeps the lease
//	comparison.go          a replica that compares its log with others; package logcompare has the rules
//	comparisons.go         their requests to other brokers
//	leader_comparison.go   what a leader that may lack records concludes
//	last_served.go         the last leader epoch in which a leader may have served
//	follower_comparison.go what a follower concludes before it fetches
//	losses.go              committed records that no replica has any more
//	early_checkpoint.go    stores the high watermark soon after a change of the leader, as evidence for a comparison
//	peers.go               single requests to other brokers
//	alter.go               proposals to the controller
//	fetch.go               a partition as package fetchserver sees it
//	uncommitted.go         how many bytes a rise of the high watermark gives parked fetches
//	led.go                 a led partition for a coordinator: append, read, wait
//	reader.go              a led partition for a share partition: read and watch
//	marker.go              markers of transactions
//	offsets.go             ListOffsets, OffsetForLeaderEpoch, DescribeProducers
//	offsets_remote.go      ListOffsets in remote storage
//	logdirs.go             DescribeLogDirs
//	opentxn.go             which transactions hold up committed records
//	explain.go             why old records are there; package why has the reasons
//	damage.go              damage that reads, followers and the start come across
//	repairs.go             a partition as package repair sees it
//	flags.go               the conditions of a partition that are read without its lock
//	stats.go               numbers
//	topic_stats.go         numbers by topic and partition
package replica
