// Package restore brings a restore point, or some of its topics, back into a cluster. NewPlan only
// reads, and Plan.Execute makes the changes. docs/design/backup.md explains the import.
//
// # Steps
//
//  1. Resolve turns the request into a point and its topics (type resolution). NewPlan adds the changes that the
//     target needs, and a review of what the result lacks.
//  2. Apply creates the ACLs, quotas and topics, and loads the records. It can be repeated.
//  3. Release gives the groups their positions, and opens the topics.
//
// No step knows who has asked for it. What a promotion wants differently is in Rules.
//
// Package archive reads the points, timecut extends one to a requested time, and tiered handles remote segments.
// Package groupplan restores groups without their topics. Package apply has the changes that a standby makes too.
//
// # Terms
//
//   - The source is the bucket that has the backup, or remote segments. The target is the cluster that is restored
//     into. A restore is in place if the target is the cluster that the backup was taken of.
//   - A point is a restore point: the state of the cluster that one round of the backup has recorded. The journal
//     has the points of current releases, and a generation is a point in the format of 0.3. Options.Generation and
//     Plan.Generation are the number of either kind. The continuous backup is "barnabas backup", whereas
//     "cluster backup" takes one point each time it is run.
//   - A topic is copied if the backup has its records, tiered if they are in remote segments, and unprotected if
//     neither has them.
//   - A position is a committed offset of a consumer group, or a start offset of a share group.
//   - A problem of a plan prevents its execution. A loss is a warning that names something which is not restored. A
//     note only describes the result.
//   - A run is one execution of a plan. An earlier run is one whose topics the target has, finished or not, and
//     their origin is the point and the topic that they came from.
//   - An import appends batches at their original offsets. A held topic is closed to clients while it gets imports,
//     and releasing it opens it. A target that cannot import gets the records from a producer, at new offsets.
//   - An incarnation is one of the topics that have had the same name, each with its own id.
//   - An offset is issued once the original cluster has given it to a record, even if that record is not restored.
//   - A gap is a range of offsets without restored records. Options.AllowGaps and archive.GapsGroup concern only the gaps
//     that a missing or damaged object leaves. The others are the unused offsets between the last restored record
//     and the first new one.
//   - A margin is a gap above the highest issued offset that the backup knows, so that new records do not reuse
//     the offsets that it has not seen.
//   - A progress.Extent has the offsets at which a restored partition starts, its records end, and its log ends
//     at the release. Brokers add the unused offsets of a partition with its first new record.
//   - A history is one sequence of records that a partition has had. A cut by time adds later records to a point.
//   - A transaction is undecided if it committed while a point was taken, and the backup could not match its parts.
//   - A promotion is a restore that finishes and releases the held topics of a standby.
//
// # Invariants
//
//  1. Nothing in the source is written or deleted.
//  2. A partition gets the records of one history, each at its offset if the target can import.
//  3. A gap between remote segments, or one that a damaged object leaves, is refused unless the operator accepts it.
//  4. A transaction whose marker is not restored is aborted, and no producer state is restored.
//  5. A topic's ACLs exist before the topic does.
//  6. An execution may end at any step, and a new plan continues it. No topic id is used twice.
//  7. A topic, a group's offset, a quota, a default or a group's setting that the target has is never replaced,
//     except an offset past the end of a held topic, and the offsets of a group that is restored by name to a given point.
//  8. A restored group skips no restored record that it can have missed, and a planned promotion invents no position.
//  9. What the restore point lacks or does not protect is one of the plan's losses.
//  10. No offset or schema id that the backup knows is issued again, and no producer id of the source.
//  11. A restore to a time has the records up to it, or a loss that counts them, and none that is known to be later.
//  12. A restore of the whole cluster names the deleted topics, and does not succeed without most or all of them.
//  13. A partition that keeps its offsets continues above its margin, and a group that had read everything is at its log end.
//  14. No position of a group in which restores keep their own state is restored.
//
// # Files
//
//	plan.go          options, the plan, and the order of planning
//	resolution.go    the state and the order of the first step
//	target.go        the checks of the target and its store
//	point.go         chooses the restore point
//	incarnations.go  chooses among the topics that have had one name
//	earlier.go       recognizes the topics of earlier runs
//	earlier_cut.go   recognizes and continues a cut by time
//	rules.go         the choices that a caller can make differently
//	promotion.go     the rules that finish the topics of a standby
//	configurer.go    gives the topics of a standby the configurations of a restore
//	requested_time.go  a time without a restore point
//	deletions.go     the topics that were deleted before the point
//	never_copied.go  the offsets that were never copied
//	finished.go      compares the topics that an earlier run has finished with the request
//	selection.go     which topics are restored, and from what
//	topic.go         the plan of one topic
//	losses.go        what the point has and lacks
//	unseen.go        the time for which the backup was down before a topic was lost
//	undecided.go     the transactions that the point may have in part
//	copied.go        the plan of copied records
//	expiry.go        the records that retention deletes at once
//	damage.go        the offsets of missing and damaged objects
//	skipped_ranges.go  records those offsets in the target, for later runs
//	margin.go        the offsets that stay unused after a loss
//	rate.go          estimates the offsets that the backup has not seen
//	gaps.go          what the plan says about unused offsets
//	schemas.go       reserves schema ids
//	scanned_records.go  which records of the registry and of Connect a plan needs
//	applications.go  warns about Streams applications and source connectors
//	access.go        ACLs, quotas and the configurations of groups
//	producer_ids.go  the lowest producer id of the target
//	broker_settings.go  the settings in which the target's brokers differ
//	refused_configs.go  the values of topics that the target refuses
//	defaults.go      the dynamic defaults of the brokers
//	execute.go       the order of the changes
//	release.go       the last step
//	ends.go          where the restored partitions end, for a promotion to save
//	import.go        appends copied records at their offsets
//	unused_offsets.go  records the gaps of a topic, for the brokers and for the tools that show lag
//	produce.go       produces copied records at new offsets, instead of importing them
//	sender.go        a producer that stops at its first failure
//	offsets.go       translates and commits the offsets of groups
//	missing_positions.go  where a group starts in a partition without a position
//	share.go         the start offsets of share groups
//	segments.go      plans and records the segments of a topic
package restore
