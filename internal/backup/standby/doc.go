// Package standby keeps a second cluster at the newest restore point of a backup, and promotes it.
// docs/design/standby.md explains both, and docs/formats/standby.md has the saved state.
//
// # Terms
//
//   - The source is the cluster that the backup copies, and the standby the cluster that this package writes to.
//   - A point is a restore point of the backup.
//   - The follower is the process that applies points to the standby. It is no replica of a partition.
//   - A held topic is closed to clients while it gets imports, and releasing it opens it. A followed topic is a
//     held topic of the standby that names the source's topic in its configuration. Clients may be allowed to read it.
//   - A promotion is a restore that finishes followed topics, and releases them. It is planned if the source is
//     still running, and is compared with the point. A part is the topics that it promotes from one point.
//   - A denial is an ACL with which a planned promotion denies writes or commits at the source.
//   - The writer is the one follower or promotion that may change the standby at a time.
//   - The saved state is what the writer keeps in a topic of the standby. A session is what it knows about the
//     standby in memory, and a round applies one point within a session.
//   - The saved point is the standby's own copy of what a promotion reads from the backup (package savedpoint).
//   - A copy is one reading of a partition's log by the backup, and extents say which copy has which offsets. The
//     backup renews the copy of a compacted log by reading the log again.
//   - A history is one sequence of records that a partition has had. To reload a partition is to empty it, and to
//     import it again from its start.
//   - A group's mark is its value of kafka.StandbyGroupKey. A closed group is marked as followed, and takes no member.
//   - A position is a committed offset, or a start offset of a share group. A share group has drained a partition
//     if it has finished all its records.
//
// # Ownership
//
// A Follower and a Promotion each belong to one goroutine, except for Follower.Status. What the writer
// knows about the standby is in a session, which it drops after an error, as a crash would.
//
// # Invariants
//
//  1. A followed partition has no record at or after the first one of a transaction that its point has not finished.
//  2. Its records are of one history of the source's log, and it misses no tombstone. Otherwise it is emptied
//     before anything is appended.
//  3. Only followed topics, and ACLs and quotas that were saved before their creation, are changed or deleted.
//  4. A topic that the source has deleted stays until a point is later than its retention, or a promotion takes its name.
//  5. A promotion is saved before it appends or releases anything, and no follower touches its topics afterwards.
//  6. A planned promotion reports no loss only if the source equals its point before and after the release. It begins
//     only with denials that are expected to stop the source's clients, or with the user's word that they have stopped.
//  7. An ACL with which a promotion denies writes at the source does not reach the standby.
//  8. A standby follows one backup, and a follower never goes back to an older point.
//  9. The saved point covers each record of a followed partition, so that a promotion needs no backup.
//  10. Clients can read a followed topic only after its load, and only while the standby has its ACLs.
//  11. While a topic is readable, each group that has a position in it at the point is closed. A group that reads a
//     promoted topic is never closed again, and keeps its positions there.
//  12. No change of an ACL opens a topic of the standby's own, or allows again what an operator has revoked. A follower
//     opens no promoted topic, and a promotion no topic that it leaves followed.
//
// # Files
//
//	api.go          the options and the status of a follower
//	follower.go     looks for new points, and applies them
//	writer.go       the group that chooses the writer
//	saved_state.go  what is kept in the standby's own topic
//	saved_point.go  the steps that keep the saved point, and keep a round whole
//	session.go      the steps that apply one point
//	topics.go       creates, extends and configures topics
//	deleted.go      keeps and removes the topics that the source has deleted
//	history.go      decides whether a partition can continue, and empties it if not
//	records.go      imports records, and raises log starts
//	readable.go     opens loaded topics to readers
//	readable_acls.go      finds the topics that the standby protects less than the source
//	groups.go       the marks and positions of the standby's groups, and the requests that change them
//	groups_follow.go      closes the groups of a point, and gives them its positions
//	groups_promote.go     opens the groups of a promotion
//	acls.go         follows ACLs
//	producer_ids.go keeps the producer ids above the source's
//	acl_scope.go    keeps the source's ACLs from opening other topics
//	in_use.go       refuses a cluster that has records
//	automatic_topics.go   keeps clients from creating topics by asking for them
//	quotas.go       follows quotas
//	promotion.go    the request, the report, and which points are promoted
//	promotion_plan.go     what a promotion tells its user, and the restores that it runs
//	left_behind.go        refuses a planned move of a cluster whose backup lacks topics
//	promotion_execute.go  the order of its changes
//	promotion_alone.go    a promotion from the saved point, without the backup
//	follower_state.go     what a comparison must know of the follower
//	promoted_ends.go      saves and reads where the promoted partitions end
//	source_watch.go       looks for the records that the source takes after a promotion
//	source.go       reads the source for a planned promotion
//	switchover.go   waits until the source's clients have stopped
//	source_clients.go     names its recent writers and members
//	source_alive.go       notices that a source which is said to be lost is alive
//	differences.go  compares the source with a point
//	share_groups.go finds the acknowledgements that a start offset does not show
//	promoted_earlier.go   compares the source with promotions that have ended
//	members.go      removes the members that have stopped without leaving their groups
//	denial.go       denies writes at the source, and words the result by its effect
package standby
