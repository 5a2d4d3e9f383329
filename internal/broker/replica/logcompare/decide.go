package logcompare

import (
	"cmp"
	"fmt"
	"slices"

	"barnabas/internal/protocol/kafka"
)

// Decision is what a recovering leader concludes.
type Decision struct {
	// Successor should lead instead, if HandOver is set. Another log may be ahead of that one too, so
	// the successor compares again.
	Successor Report
	HandOver  bool
	// Conflict, if not empty, says why only an operator can tell which log is the right one. The other
	// fields then follow the later epoch, for a topic that allows unclean elections.
	Conflict string
}

// standing is how another log relates to the leader's.
type standing int8

const (
	behind     standing = iota // it has no committed record that the leader lacks, or none that still counts
	ahead                      // it has every committed record of the leader's that still counts
	mayBeAhead                 // the logs diverge, and the other replica can tell whether its own is Latest
	undecided                  // the logs diverge, and either may have committed records there
	clashing                   // the log with the later epoch lacks committed records
)

// Decide compares the log of a recovering leader with the reports of all live replicas.
//
// The leader serves if the other log is a prefix of its own, and hands over if the other log continues it. For logs
// that diverge:
//
//   - Below one of the two high watermarks, the log with the committed records leads.
//   - Below both, after a shared batch, the later epoch wins, as in the earlier unclean election.
//   - Above both, the leader hands over to the later epoch. That replica serves if no leader has served after its
//     last batch.
func (l Log) Decide(reports []Report) (d Decision) {
	// A high watermark also vouches for this log, as far as the two logs agree.
	for _, r := range reports {
		l.HighWatermark = max(l.HighWatermark, min(r.HighWatermark, r.Common))
	}
	by := map[standing][]Report{}
	for _, r := range reports {
		if r.Foreign {
			d.Conflict = r.Contradiction()
		}
		if !wouldHandOn(r, reports) {
			by[l.standingOf(r)] = append(by[l.standingOf(r)], r)
		}
	}
	// A successor may have what decides the other logs.
	successors := by[ahead]
	if len(successors) == 0 {
		successors = by[mayBeAhead]
	}
	if open := append(by[clashing], by[undecided]...); len(successors) == 0 && len(open) > 0 {
		d.Conflict = cmp.Or(d.Conflict, l.describe(open[0]))
		successors = slices.DeleteFunc(open, func(r Report) bool { return !r.Later })
	}
	if len(successors) > 0 {
		d.HandOver = true
		d.Successor = slices.MaxFunc(successors, func(a, b Report) int {
			return cmp.Or(cmp.Compare(a.HighWatermark, b.HighWatermark), cmp.Compare(a.End, b.End))
		})
	}
	return d
}

func (l Log) standingOf(r Report) standing {
	switch {
	case r.Common >= r.End:
		return behind
	case r.Common >= l.End:
		return ahead
	case r.HighWatermark == kafka.NoOffset || (r.Start == r.End && !r.Later):
		return behind // it has no records
	}
	// The logs diverge. Suppose that they agree up to offset 100, after which this one has records of
	// epoch 5, and the other of epoch 6. The later epoch alone decides nothing: a leader of epoch 7 may
	// have committed the records of epoch 5 without appending any. A high watermark above 100 shows which
	// records were committed.
	own := l.HighWatermark > r.Common
	theirs := r.HighWatermark > r.Common
	// If both are committed beyond the divergence, an unclean election has chosen the later epoch. But
	// without a shared batch, one log could be another partition's.
	switch {
	case r.Later && theirs && (r.Shared || l.HighWatermark <= max(r.Common, l.Start)):
		return ahead
	case !r.Later && own && r.Shared:
		return behind
	case (r.Later && theirs) || r.HighWatermark > max(r.Common, r.Start, l.Start):
		return clashing
	case own || (l.Latest && !r.Later):
		return behind
	case r.Later:
		return mayBeAhead
	}
	return undecided
}

// wouldHandOn reports whether a replica has no records, and so would hand over to a longer log of any
// epoch.
//
// Suppose that the leader ends at 100, replica A is empty at 150 because its records were deleted, and
// replica B ends at 200 with an earlier epoch than the leader's. A would hand over to B, and B back to the
// leader, without end (invariant 1).
func wouldHandOn(r Report, reports []Report) bool {
	return r.Start == r.End && slices.ContainsFunc(reports, func(other Report) bool { return other.End > r.End })
}

// Contradiction describes a report that is Foreign.
func (r Report) Contradiction() string {
	return fmt.Sprintf("the batch at offset %d on broker %d is of another history than the one here", r.Common-1, r.Replica)
}

func (l Log) describe(r Report) string {
	switch {
	case l.standingOf(r) == undecided:
		return fmt.Sprintf("the log of broker %d diverges from the leader's at offset %d with an earlier epoch, and no stored high watermark proves that its records were never committed",
			r.Replica, r.Common)
	case r.Later:
		return fmt.Sprintf("broker %d is ahead but lacks records below the leader's high watermark %d", r.Replica, l.HighWatermark)
	}
	return fmt.Sprintf("the leader lacks records below the high watermark %d of broker %d", r.HighWatermark, r.Replica)
}
