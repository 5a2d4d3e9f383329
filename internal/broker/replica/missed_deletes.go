package replica

import (
	"time"

	"barnabas/internal/broker/replica/fetcher"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logdir"
	"barnabas/internal/storage/logmanager"
)

// Compaction removes tombstones and transaction markers after delete.retention.ms. Suppose that a follower
// has a record, and is offline while the leader appends a tombstone for its key and later removes both. The
// follower then sees only a gap in the leader's offsets. It would keep the record, and bring it back as a leader.
//
// So a follower passes a gap only if no such removal can have made the gap, and otherwise empties its log
// and copies it again. The leader removes no tombstone or marker while a follower catches up,
// so that one copy is enough however long it takes (invariant 10).

const (
	// catchUpRetention is how long a leader keeps tombstones and markers after a fetch below its high
	// watermark. A follower that dies while it catches up delays their removal by no more.
	catchUpRetention = time.Hour
	// maxCatchUpPause is how long after its last fetch a follower relies on the leader's catchUpRetention.
	maxCatchUpPause = catchUpRetention / 2
)

// holdsDeletesLocked implements compaction.Options.HoldsDeletes.
func holdsDeletesLocked(replica logmanager.Replica) bool {
	p := replica.(storedReplica).p
	return p.leader != nil && p.leader.CatchingUpSince(p.env.now().Add(-catchUpRetention))
}

// tombstoneEvidence is a follower's evidence that its leader still has every tombstone and marker beyond
// the follower's log end. The fetcher's goroutine owns it.
type tombstoneEvidence struct {
	// requestedAt is a time at or before the request whose response comes next. The evidence is dated by
	// requests, not by responses, because a response can wait in a socket while the process is frozen.
	requestedAt time.Time
	// completeAt is a time at which the log lacked no committed record, or zero.
	completeAt time.Time
	// lastCatchUpFetch is the time of the last fetch of a catch-up that began while the leader had every
	// tombstone and marker that the follower lacked, or zero. The leader keeps them while the catch-up goes on.
	lastCatchUpFetch time.Time
	// estimated says that the follower has tried to estimate completeAt from the log since it fell behind.
	estimated bool
}

// isValid reports whether the evidence is recent enough, so that no gap can hide a tombstone or a marker.
//
// With a delete.retention.ms of one day, a log that was complete 11 hours ago lacks only newer tombstones,
// which the leader still has. After 12 hours that no longer counts: the other half of the day allows for
// differences between the clocks of producers and brokers. A catch-up that began in time may take longer,
// as long as it never pauses for maxCatchUpPause. The rule assumes that delete.retention.ms was not raised
// during the absence.
func (e *tombstoneEvidence) isValid(now time.Time, deleteRetentionMs int64) bool {
	return isWithin(e.completeAt, now, deleteRetentionMs/2) || isWithin(e.lastCatchUpFetch, now, maxCatchUpPause.Milliseconds())
}

// isWithin reports whether since is set and less than ms milliseconds before now by both clocks. Neither clock
// is enough: the monotonic one stops while a machine sleeps, and the wall clock can be set back.
func isWithin(since, now time.Time, ms int64) bool {
	return !since.IsZero() && max(now.Sub(since).Milliseconds(), now.UnixMilli()-since.UnixMilli()) < ms
}

// appendCompacted is Append for a compacted topic.
func (f *following) appendCompacted(r *role, in fetcher.Fetched) (kafka.Offset, error) {
	e := &f.tombstones
	now := f.p.env.now()
	requested := e.requestedAt
	e.requestedAt = now
	snap := r.log.Snapshot()
	if snap.LogEnd() < in.HighWatermark {
		if f.mayPassGaps(snap, now, r.settings.topic.DeleteRetentionMs) {
			e.lastCatchUpFetch = requested
		} else if gap, found := firstGap(in, snap.LogEnd()); found {
			return f.copyAgain(in.LogStart, gap)
		}
	}
	end, err := f.appendAligned(in)
	if err == nil && end >= in.HighWatermark {
		*e = tombstoneEvidence{requestedAt: now, completeAt: requested}
	}
	return end, err
}

// mayPassGaps reports whether a log that is behind may pass gaps. An empty log may, because it has no record
// that a missed tombstone could delete. Without valid evidence, as after a restart, the time of the log's
// last batch is taken as the time at which the log was complete.
func (f *following) mayPassGaps(snap *commitlog.Snapshot, now time.Time, deleteRetentionMs int64) bool {
	e := &f.tombstones
	if snap.LogStart() == snap.LogEnd() || e.isValid(now, deleteRetentionMs) {
		return true
	}
	if e.estimated {
		return false
	}
	e.estimated = true
	at, err := lastWritten(snap)
	if err != nil {
		return false // copying again is safe without this evidence
	}
	e.completeAt = time.UnixMilli(at)
	return e.isValid(now, deleteRetentionMs)
}

// lastWritten estimates when the leader wrote the last batch of a log that is not empty. The
// records' timestamps are too late if a producer's clock is ahead, and the file's time is too
// late after a catch-up or a restore, so the earlier one counts.
func lastWritten(snap *commitlog.Snapshot) (kafka.TimestampMs, error) {
	last := 0
	snap.SealedSizes(func(_, next kafka.Offset, _ int64) {
		if next < snap.LogEnd() {
			last++
		}
	})
	stamped, err := snap.LargestTimestamp(last)
	if err != nil {
		return 0, err
	}
	modified, err := snap.Modified(last)
	return min(stamped, modified), err
}

// firstGap finds the first batch of a response before or in which committed offsets are missing,
// and returns the offset at which it was expected. An entry of an old format has no count, and so
// counts as a gap.
func firstGap(in fetcher.Fetched, next kafka.Offset) (gap kafka.Offset, found bool) {
	for raw := in.Records; ; {
		h, err := record.ParseHeader(raw)
		if err != nil || h.Size > len(raw) || h.LastOffset() >= in.HighWatermark {
			return 0, false
		}
		if h.BaseOffset > next || h.Count <= h.LastOffsetDelta {
			return next, true
		}
		next = h.NextOffset()
		raw = raw[h.Size:]
	}
}

// copyAgain empties the log, so that the follower fetches from the leader's log start. It refuses while the
// replica may be in the ISR or the ELR, because the controller could then elect the emptied replica. The old
// segments are kept as files of truncated records. A crash during the removal leaves a prefix of the log,
// with which the follower meets a gap again.
func (f *following) copyAgain(leaderStart, gap kafka.Offset) (kafka.Offset, error) {
	p := f.p
	if p.standing() != fetcher.OutOfSync {
		return kafka.NoOffset, fetcher.ErrMayBeElectable
	}
	before, err := p.cutLog(f.lock, func(r *role) *commitlog.Keeper {
		return r.dir.NewKeeper(p.id.TopicPartition(), logdir.KeptUnconfirmed)
	}, func(r *role, k *commitlog.Keeper) (commitlog.Garbage, error) {
		return r.log.RestartKeeping(leaderStart, p.env.now().UnixMilli(), k)
	})
	if err != nil {
		return kafka.NoOffset, err
	}
	p.env.log.Warn("copying a compacted log again, because the leader may have removed tombstones or transaction markers that this replica has missed; "+
		"a delete.retention.ms of more than twice the absence avoids this",
		"partition", p.id.TopicPartition().String(), "gap", gap, "log_end", before.LogEnd(), "bytes", before.Size(), "leader", f.leader)
	return leaderStart, nil
}
