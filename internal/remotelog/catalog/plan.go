package catalog

import (
	"errors"
	"math"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// Never is the deadline of a plan or a sweep that time alone does not change.
const Never kafka.TimestampMs = math.MaxInt64

// MaxDeletions limits the segments that one plan or sweep lists. The next one lists more.
const MaxDeletions = 256

// ErrNewerEpoch is the reason why a leader deletes nothing under invariant 5.
var ErrNewerEpoch = errors.New("a remote segment has a newer leader epoch than this leader, so no segment is deleted")

// Plan is what the leader of a partition does next.
type Plan struct {
	// LogStart is at least that of the view. It must be durable before anything in Delete is deleted.
	LogStart kafka.Offset
	// Delete has the segments to delete. Their deletions must begin in this order, so that a later
	// leader finds no gap between segments. Those in the state DeleteStarted have begun already.
	Delete []remotelog.Segment
	// Upload is the next segment to upload, or nil. The uploader sets its ID, Broker, EventTimestamp
	// and TxnIndexEmpty.
	Upload *remotelog.Segment
	// Deadline is the time at which the plan changes if nothing else happens, or Never.
	Deadline kafka.TimestampMs
	// CopyLag is the sealed segments that are due for an upload, or would be without an open
	// transaction. DeleteLag is what remains to be deleted, and Remote is Catalog.Size.
	CopyLag, DeleteLag, Remote Amount
	// Blocked says why retention and deletions are suspended, or is nil.
	Blocked error
}

// Plan decides for a replica at a time. The catalog must have been read to its end since the
// replica became the leader. A replica that does not lead has nothing to do.
func (c *Catalog) Plan(v remotelog.View, now kafka.TimestampMs) Plan {
	id := v.History.Partition
	p := c.partition(id)
	pl := planner{
		partition: p,
		view:      v,
		now:       now,
		plan:      Plan{LogStart: v.History.LogStart, Deadline: Never, Remote: c.Size(id)},
	}
	if !v.Leads {
		return pl.plan
	}
	pl.plan.Blocked = c.Doubt(id)
	if pl.plan.Blocked == nil && p.newestEpoch > v.LeaderEpoch {
		pl.plan.Blocked = ErrNewerEpoch
	}
	if pl.plan.Blocked == nil {
		pl.planLogStart()
		pl.planDeletions()
	}
	if !v.Policy.CopyDisabled && p.deletion == PartitionLive {
		pl.planUpload()
	}
	return pl.plan
}

// planner builds one plan.
type planner struct {
	partition *partition
	view      remotelog.View
	now       kafka.TimestampMs
	plan      Plan
}

// isDue reports whether a time has come. If not, the time becomes a deadline of the plan.
func (pl *planner) isDue(at kafka.TimestampMs) bool {
	if at > pl.now {
		pl.plan.Deadline = min(pl.plan.Deadline, at)
	}
	return at <= pl.now
}

// later adds a duration that is not negative. A record's timestamp can be any number, so the sum
// stops at Never.
func later(t kafka.TimestampMs, d time.Duration) kafka.TimestampMs {
	if t > Never-d.Milliseconds() {
		return Never
	}
	return t + d.Milliseconds()
}
