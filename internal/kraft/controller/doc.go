// Package controller is the active controller of the cluster: it decides what is
// written into the metadata log. Registrations and heartbeats of brokers, creation
// and deletion of topics, who leads a partition and who is in sync,
// reassignments, blocks of producer ids.
//
// The one shape of every operation: decide → append → replay → answer on commit.
// Deciding reads the pending state, an image that has everything appended, and
// makes records and an answer; nothing is changed. The records are replayed on
// that image, appended to the log, and the image that came out becomes the pending
// state. The answer is given when the log has committed the records, so that
// nobody is told what could still be lost. An operation without records is
// answered when everything before it is committed.
//
// It knows nothing of the wire and of the quorum: requests come as kmsg structs
// with a function for the answer, the log is an interface of one method, and
// whoever listens to the quorum tells BecomeLeader, Resign and Committed.
// Authorization is a function in the request's Context. A standby controller refuses
// operations with NOT_CONTROLLER; its only state is that of fast failover, for which
// it verifies the addresses of brokers.
//
// State belongs to one serial executor: an operation runs on the goroutine that
// brings it when the controller is free. The exceptions are the sessions of brokers
// and the state of fast failover, which have a lock each: a heartbeat counts before
// it waits.
//
// Where partitions of a broker are sought (fencing, unfencing, shutdown), all
// partitions are looked at: at 200,000 that takes a few milliseconds, it happens
// when a broker comes or goes, and there is no second account of who leads what
// that could be wrong.
//
// Invariants:
//
//  1. Only replay changes the pending image; what was not appended is not in it. What
//     the log gives up on a full disk leaves it again (CutBack), with its operations.
//  2. Offsets are as the log gives them: nobody else appends data in our epoch, but
//     the quorum's control records may lie between two appends.
//  3. Each request is answered once: on commit, or with an error code. After
//     Resign none is left.
//  4. The records of a user's request are one batch, and at most 10,000. Elections
//     are independent of each other and may be more.
//  5. After each operation, of each partition: ISR and ELR are subsets of the
//     replicas without a common member; if there is a leader, it is in the ISR, and
//     all members of the ISR are active brokers. Without ELR the ISR is never empty.
//  6. A broker id has one live incarnation: another is refused until the session
//     is over, unless it proves that the old one has stopped (by its clean-shutdown
//     epoch, a refused connection, or Registration.HoldsDirectories). Silence proves nothing.
//  7. An operation succeeds only by a commit in the epoch in which it was decided.
//  8. Fast failover never removes the last member of an ISR, and so never causes
//     an unclean election. Neither does a canceled reassignment while the partition has a leader.
//  9. A topic becomes tiered only while every registered broker declares tiered storage. While one
//     is tiered, only such a broker or one of Apache Kafka gets a new replica of it. No broker of release 0.2 registers.
//  10. While a topic is tiered, __remote_log_metadata is not deleted, gets no partitions, and
//     gets no setting that drops records. It also gets no partitions while a broker serves tiering.
//  11. A coordinator's topic grows only to the number of partitions that is set for it on this node.
//  12. A planned change replaces a leader that keeps a lease only after its handover or a time limit. A
//     broker gets no lease while its metadata lacks a record that has taken a leadership from it.
//
// Files:
//
//	controller.go     Controller, Options, leadership
//	operation.go      the way of an operation; Context
//	active.go         the state while leading; replay
//	activation.go     bootstrap, abandoned transactions, own registration
//	periodic.go       sessions, idle records, elections by the clock
//	refusal.go        error codes with Apache's texts
//	config.go         what topics' configuration means here
//	configs_alter.go  changes of configurations; configs_check.go: which are allowed
//	broker_*.go       registration, heartbeat, unregistration
//	broker_watch.go   fast failover around package failover; prober.go: its probes
//	failover_withheld.go  the log's reasons for a failover that is withheld
//	broker_failover.go what a detected failure changes
//	broker_stalled.go what the report of a hung disk changes
//	controller_*.go   registration and unregistration of controllers
//	acls.go           creation and deletion of ACLs
//	draft.go          partition changes that see the earlier ones of their request
//	leaders_elect.go  elections on request
//	reassignments.go  start, cancel and list reassignments
//	stats.go          counters for metrics
//	features.go       levels of features
//	partitions.go     changes of partitions when a broker comes or goes
//	handover.go       brokers' leases, and the wait for them before a planned change of leaders
//	leader_resignation.go a leader that is cut off from its followers, and asks to be replaced
//	leader_recovery.go leaders that may lack records, and their comparison of logs
//	topics_*.go       create, restore, reset, import ends, delete, more partitions; assignments.go: replicas of new ones
//	topics_replicas.go the default replication factor, and the wait for the brokers of a new cluster
//	topics_keyed.go   the topics whose number of partitions must not change
//	tiered_brokers.go which brokers may host tiered topics
//	tiered_metadata.go the protection of __remote_log_metadata
//	alterpartition.go the ISR that leaders tell
//	directories.go    in which directory replicas lie
//	producerids.go    blocks of producer ids
//	scram.go          SCRAM credentials, and the secret of the decoy salts
//	tokens.go         delegation tokens
//	tokens_deleted_users.go  their end with the last SCRAM credential of their owner
//	quotas.go         client quotas
//
// Parts with owners of their own: election (who leads, who is in sync), placement
// (brokers of new partitions), heartbeat (what a heartbeat changes; sessions),
// failover (when a broker is dead or silent).
package controller
