package logcompare

import (
	"cmp"
	"fmt"
	"slices"

	"barnabas/internal/protocol/kafka"
)

// Decision is what a recovering leader concludes. The zero value says that it may serve.
//
// The caller must check Conflict first. Decide does not know whether the topic allows unclean elections, so
// it may set HandOver together with a conflict.
type Decision struct {
	// Successor should lead instead, if HandOver is set. Another log may be ahead of the successor's too, so
	// the successor compares again.
	Successor Report
	HandOver  bool
	// Conflict, if not empty, says why only an operator can tell which log is the right one. The caller must
	// then neither serve nor hand over, unless the topic allows unclean elections. For such a topic, the caller
	// ignores the conflict and follows the other fields, which prefer the log with the later epoch.
	Conflict string
}

// relation is how another replica's log relates to the leader's.
type relation int8

const (
	// behind says that the other log is no reason not to serve. It has no committed record that the leader
	// lacks, except for those that are deleted or that an earlier unclean election has given up.
	behind relation = iota
	// ahead says that the other replica should lead. Its log continues the leader's, or has committed
	// records after the divergence and a later epoch.
	ahead
	// mayBeAhead says that the logs diverge, that neither high watermark is past the divergence, and that the
	// other log has the later epoch. Only that replica can tell whether Log.NoLaterLeader is true of its log,
	// so it should compare next.
	mayBeAhead
	// undecided says that the logs diverge, that the other has no later epoch, and that either may have
	// committed records after the divergence. The leader's high watermark is not past the divergence. The
	// other's is not either, or the records between the divergence and that high watermark are deleted.
	undecided
	// conflicting says that the log with the later epoch lacks committed records of the other, and that
	// no earlier unclean election is known to have given them up.
	conflicting
)

// Decide compares the log of a recovering leader with the reports of all live replicas.
//
// The leader may serve if every other log is a prefix of its own, and hands over if another log continues
// its own. If two logs diverge, the result depends on which high watermarks are past the divergence:
//
//   - If the other replica's is, and its log has the later epoch, the leader hands over.
//   - If the other replica's is, and its log has no later epoch, invariant 1 forbids a handover. There is a
//     conflict, unless the leader's high watermark is past the divergence too.
//   - If only the leader's is, the leader's log wins.
//   - If neither is, the replica with the later epoch decides, after a handover if necessary. It serves if no
//     leader has served after its last batch. Otherwise there is a conflict.
//
// If both are past the divergence, an unclean election has already chosen the later epoch, and that log wins
// again. This requires equal last common batches; if they could not be compared, there is a conflict.
//
// Committed records that have been deleted need not be kept; relationOf has the details. Last common
// batches that differ are always a conflict.
func (l Log) Decide(reports []Report) (d Decision) {
	// The leader's own high watermark may be stale. A record that both logs have is also known to be
	// committed if it is below the other replica's high watermark.
	for _, r := range reports {
		l.HighWatermark = max(l.HighWatermark, min(r.HighWatermark, r.CommonEnd))
	}
	by := map[relation][]Report{}
	for _, r := range reports {
		if r.LastCommonBatch == BatchDifferent {
			d.Conflict = r.Contradiction()
		}
		if !isEmptyBesideLongerLog(r, reports) {
			by[l.relationOf(r)] = append(by[l.relationOf(r)], r)
		}
	}
	// Logs that are conflicting or undecided count only if there is no successor. A successor compares again,
	// and its log or its high watermark may settle what this leader's cannot.
	successors := by[ahead]
	if len(successors) == 0 {
		successors = by[mayBeAhead]
	}
	if unresolved := append(by[conflicting], by[undecided]...); len(successors) == 0 && len(unresolved) > 0 {
		d.Conflict = cmp.Or(d.Conflict, l.describeConflict(unresolved[0]))
		// With a conflict, a successor matters only to a topic that allows unclean elections. There the later
		// epoch wins, so the leader serves if none of these logs has one.
		successors = slices.DeleteFunc(unresolved, func(r Report) bool { return !r.HasLaterEpoch })
	}
	if len(successors) > 0 {
		d.HandOver = true
		d.Successor = slices.MaxFunc(successors, func(a, b Report) int {
			return cmp.Or(cmp.Compare(a.HighWatermark, b.HighWatermark), cmp.Compare(a.End, b.End))
		})
	}
	return d
}

// relationOf classifies the log of another replica. The order of the cases matters.
func (l Log) relationOf(r Report) relation {
	switch {
	case r.CommonEnd >= r.End:
		return behind // the other log is a prefix of this one, or equal to it
	case r.CommonEnd >= l.End:
		return ahead // the other log continues this one
	case r.HighWatermark == kafka.NoOffset || (r.Start == r.End && !r.HasLaterEpoch):
		// The other log has no records. An empty log with a later epoch is not dismissed here: its high
		// watermark still shows that records of that epoch were committed, in place of this log's records
		// after the divergence. It is judged below like any other log that diverges.
		return behind
	}
	// The logs diverge. Suppose that they agree up to offset 100, after which this one has records of
	// epoch 5, and the other of epoch 6. The later epoch alone decides nothing: a leader of epoch 7 may
	// have committed the records of epoch 5 without appending any. A high watermark above 100 shows which
	// records were committed.
	ownCommitted := l.HighWatermark > r.CommonEnd
	otherCommitted := r.HighWatermark > r.CommonEnd
	// Giving up a log loses its committed records after the divergence, except for those that are deleted.
	// The leader's log start counts for both logs: if this leader serves, the other replica adopts that log
	// start and deletes the records below it anyway. The other's log start counts only for its own log. If it
	// is past the divergence, no batch was compared, so it may be another partition's, and must not be a
	// reason to give up committed records that the leader still has.
	ownHasRecordsToLose := l.HighWatermark > max(r.CommonEnd, l.Start)
	otherHasRecordsToLose := r.HighWatermark > max(r.CommonEnd, r.Start, l.Start)
	// If both logs are committed beyond the divergence, an unclean election has chosen the later epoch and
	// given up the other records. That conclusion needs equal last common batches. Without them, the log
	// with the later epoch could be another partition's, and would replace the right one.
	sameHistory := r.LastCommonBatch == BatchEqual

	// The other log is committed past the divergence, and has the later epoch.
	if otherCommitted && r.HasLaterEpoch {
		if ownHasRecordsToLose && !sameHistory {
			return conflicting // nothing shows that an unclean election has given up this log's records
		}
		return ahead
	}
	// The other log is committed past the divergence, and has no later epoch, so it cannot be the successor.
	if otherHasRecordsToLose {
		if ownCommitted && sameHistory {
			return behind // an unclean election has given up the other log's records
		}
		return conflicting
	}
	// The other log has no records after the divergence that are known to be committed and must be kept.
	switch {
	case ownCommitted:
		return behind // this log's records were committed, so the other's were not, or are deleted
	case r.HasLaterEpoch:
		return mayBeAhead // neither log is known to be committed, so the later epoch decides
	case l.NoLaterLeader:
		return behind // this log has the later epoch, and no leader since can have committed the other's records
	}
	return undecided
}

// isEmptyBesideLongerLog reports whether a replica has no records while another reported log ends after it.
// Such a replica must not be the successor: it has no epoch to compare, so it would hand over to the longer
// log whatever the epoch of that log is.
//
// Suppose that the leader ends at 100, replica A is empty at 150 because its records were deleted, and
// replica B ends at 200 with an earlier epoch than the leader's. A would hand over to B, and B back to the
// leader, without end (invariant 1).
func isEmptyBesideLongerLog(r Report, reports []Report) bool {
	return r.Start == r.End && slices.ContainsFunc(reports, func(other Report) bool { return other.End > r.End })
}

// Contradiction describes a report whose LastCommonBatch is BatchDifferent.
func (r Report) Contradiction() string {
	return fmt.Sprintf("the batch at offset %d on broker %d is of another history than the one here", r.CommonEnd-1, r.Replica)
}

// describeConflict describes a report that is conflicting or undecided.
func (l Log) describeConflict(r Report) string {
	if l.relationOf(r) == undecided {
		return fmt.Sprintf("the log of broker %d diverges from the leader's at offset %d with an earlier epoch, and no stored high watermark proves that its records were never committed",
			r.Replica, r.CommonEnd)
	}
	// If both logs are committed past the divergence, equal last common batches would have settled the conflict.
	var uncompared string
	if r.LastCommonBatch == BatchUnknown && l.HighWatermark > r.CommonEnd {
		uncompared = ", and the last common batch could not be compared because it is deleted or unreadable, or there is none"
	}
	if r.HasLaterEpoch {
		return fmt.Sprintf("broker %d is ahead but lacks records below the leader's high watermark %d%s", r.Replica, l.HighWatermark, uncompared)
	}
	return fmt.Sprintf("the leader lacks records below the high watermark %d of broker %d%s", r.HighWatermark, r.Replica, uncompared)
}
