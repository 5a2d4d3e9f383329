package why

import (
	"fmt"

	"barnabas/internal/protocol/kafka"
)

// ConflictAdvice says how an operator ends a conflict between the logs of a partition.
const ConflictAdvice = "compare the replicas with barnabas dump-log --print-data-log, " +
	"stop each broker that has a wrong one, run barnabas storage set-aside --config FILE --topic TOPIC --partition N --execute, and start the broker again"

// Reason is one thing that keeps records or lets them go.
type Reason struct {
	// Rule is a word for programs: offline, conflict, restoring, held, empty, cleanup-policy, retention-ms,
	// retention-bytes, uncommitted, future-timestamp, segment, log-start,
	// transaction, compaction, failure, file-delete-delay, tiered, upload, local-retention.
	Rule string `json:"rule"`
	Text string `json:"text"`
	// At is when it happens, in milliseconds since 1970; 0: not known, or never.
	At kafka.TimestampMs `json:"at,omitempty"`
}

// explanation collects reasons.
type explanation struct {
	f   *Facts
	now kafka.TimestampMs
	out []Reason
}

// Explain says what keeps the records of a partition and what deletes them.
func Explain(f *Facts, now kafka.TimestampMs) []Reason {
	x := explanation{f: f, now: now}
	if f.State != "online" {
		x.add("offline", 0, "the replica is %s, so nothing is deleted", f.State)
		return x.out
	}
	if f.Conflict != "" {
		x.add("conflict", 0, "this replica waits for an operator because %s; %s", f.Conflict, ConflictAdvice)
	}
	if f.Restoring != "" {
		x.add("restoring", 0, "the partition is unavailable until its empty leader knows what remote storage has: %s", f.Restoring)
	}
	if f.Failure != "" {
		x.add("failure", 0, "the retention check at %s failed: %s", when(f.FailureAt), f.Failure)
	}
	if f.Follows != "" {
		readers := "Reads are refused too, because its follower has not set " + kafka.RestoreReadableKey
		if f.Readable {
			readers = "Clients can read it"
		}
		x.add("held", 0, "the topic belongs to a standby (%s=%s) and has reached offset %d: until barnabas cluster promote, writes are refused, "+
			"nothing is uploaded, and the log start follows that of the source instead of the topic's retention. %s", kafka.RestoreFollowsKey, f.Follows, f.HighWatermark, readers)
		x.logStart()
		x.compaction()
	} else if f.RestoreInProgress {
		x.add("held", 0, "a restore holds the topic (%s) and has reached offset %d: clients are refused, and nothing is deleted, compacted or uploaded. "+
			"If the restore was interrupted, run it again or delete the topic", kafka.RestoreInProgressKey, f.HighWatermark)
	} else if f.Tiering != nil {
		x.tiered()
	} else if f.Bytes == 0 {
		x.add("empty", 0, "there are no records")
	} else {
		x.policy()
		x.logStart()
		x.segment()
		x.transaction()
		x.compaction()
	}
	if f.WaitingFiles > 0 {
		x.add("file-delete-delay", f.WaitingUntil, "%s of deleted segments will be removed from the disk by %s (file.delete.delay.ms)",
			count(int64(f.WaitingFiles), "file"), when(f.WaitingUntil))
	}
	return x.out
}

func (x *explanation) add(rule string, at kafka.TimestampMs, format string, args ...any) {
	x.out = append(x.out, Reason{rule, fmt.Sprintf(format, args...), at})
}

// policy says which rules are in force, and what each means for the oldest segment.
func (x *explanation) policy() {
	f := x.f
	switch {
	case f.Delete:
		if f.Oldest.End > f.HighWatermark {
			x.add("uncommitted", 0, "the oldest segment extends beyond the high watermark %d, and only committed records are deleted", f.HighWatermark)
		}
		x.byTime()
		x.bySize()
	case f.Compact:
		x.add("cleanup-policy", 0, "cleanup.policy is compact: age and size delete nothing, and a record is removed only after a newer one with the same key")
	default:
		x.add("cleanup-policy", 0, "cleanup.policy is empty: only segments below the log start offset are deleted")
	}
}

// check is the first check of retention at or after a time.
func (x *explanation) check(at kafka.TimestampMs) kafka.TimestampMs {
	next := x.f.NextCheck
	if at > next && x.f.CheckEveryMs > 0 {
		next += (at - next + x.f.CheckEveryMs - 1) / x.f.CheckEveryMs * x.f.CheckEveryMs
	}
	return next
}

func (x *explanation) byTime() {
	f, oldest := x.f, x.f.Oldest
	if f.RetentionMs < 0 {
		x.add("retention-ms", 0, "retention.ms is -1: there is no time limit")
		return
	}
	due := oldest.LargestTimestamp + f.RetentionMs
	if due < oldest.LargestTimestamp || due > latest {
		x.add("future-timestamp", 0, "the oldest segment has a record from %s, so it never expires under retention.ms=%d (%s)",
			when(oldest.LargestTimestamp), f.RetentionMs, span(f.RetentionMs))
		return
	}
	gone := x.check(due + 1)
	if oldest.LargestTimestamp > x.now {
		x.add("future-timestamp", gone, "the oldest segment has a record dated %s, which is %s in the future; retention.ms=%d (%s) keeps it until %s",
			when(oldest.LargestTimestamp), span(oldest.LargestTimestamp-x.now), f.RetentionMs, span(f.RetentionMs), when(due))
		return
	}
	if due < x.now {
		x.add("retention-ms", gone, "the oldest segment has expired: its newest record, dated %s, is older than retention.ms=%d (%s). The next retention check deletes it at %s",
			when(oldest.LargestTimestamp), f.RetentionMs, span(f.RetentionMs), when(gone))
		return
	}
	x.add("retention-ms", gone, "retention.ms=%d (%s) counts from a segment's newest record, which in the oldest segment is dated %s. That segment expires at %s and is deleted at the retention check at %s",
		f.RetentionMs, span(f.RetentionMs), when(oldest.LargestTimestamp), when(due), when(gone))
}

func (x *explanation) bySize() {
	f := x.f
	if f.RetentionBytes < 0 {
		x.add("retention-bytes", 0, "retention.bytes is -1: there is no size limit")
		return
	}
	if missing := f.RetentionBytes + f.Oldest.Bytes - f.Bytes; missing > 0 {
		x.add("retention-bytes", 0, "the log has %s and retention.bytes is %s. The oldest segment (%s) is deleted once the other segments reach that limit, after %s more",
			size(f.Bytes), size(f.RetentionBytes), size(f.Oldest.Bytes), size(missing))
		return
	}
	x.add("retention-bytes", f.NextCheck, "the log has %s and retention.bytes is %s. The next retention check deletes the oldest segment (%s) at %s",
		size(f.Bytes), size(f.RetentionBytes), size(f.Oldest.Bytes), when(f.NextCheck))
}

func (x *explanation) logStart() {
	f := x.f
	switch {
	case f.Segments > 1 && f.Oldest.End <= f.LogStart:
		x.add("log-start", f.NextCheck, "the oldest segment is below the log start offset %d. The next retention check deletes it at %s", f.LogStart, when(f.NextCheck))
	case f.LogStart > f.Oldest.Base:
		x.add("log-start", 0, "offsets %d to %d are below the log start offset and cannot be read. Their space is freed with the segment, which ends at offset %d",
			f.Oldest.Base, f.LogStart-1, f.Oldest.End-1)
	}
}

// segment says when the active segment ends, which is what most of the rules wait
// for.
func (x *explanation) segment() {
	f := x.f
	if f.Active.Bytes == 0 {
		return
	}
	which := "the active segment"
	if f.Segments == 1 {
		which = "all records are in the active segment, which"
	}
	x.add("segment", f.RollsAt, "%s has %s. It rolls at %s (segment.bytes), or at the first record dated %s or later (segment.ms)",
		which, size(f.Active.Bytes), size(f.SegmentBytes), when(f.RollsAt))
}

func (x *explanation) transaction() {
	f := x.f
	if f.LastStableOffset < f.HighWatermark {
		x.add("transaction", 0, "an open transaction begins at offset %d. Compaction and read_committed consumers stop there, but retention does not", f.LastStableOffset)
	}
}

func (x *explanation) compaction() {
	c := x.f.Cleaning
	if c == nil {
		return
	}
	if c.LastEnd > 0 {
		x.add("compaction", 0, "the last compaction ended at %s; offsets below %d are compacted", when(c.LastEnd), c.FirstDirty)
	}
	switch {
	case c.Disabled:
		x.add("compaction", 0, "the log cleaner is disabled (log.cleaner.enable, log.cleaner.threads), so nothing is compacted")
	case c.Aside != "":
		x.add("compaction", 0, "the partition is marked uncleanable and is no longer compacted: %s", c.Aside)
	case c.Busy:
		x.add("compaction", 0, "the partition is being compacted now")
	case c.Due:
		x.add("compaction", 0, "compaction starts as soon as a cleaner thread is free: %s", x.ratio(c))
	case c.FirstDirty >= c.FirstUncleanable:
		x.add("compaction", 0, "nothing can be compacted now: the records from offset %d on are in the active segment, blocked by an open transaction, not synced, or younger than min.compaction.lag.ms=%d (%s)",
			c.FirstUncleanable, c.MinLagMs, span(c.MinLagMs))
	default:
		x.add("compaction", 0, "compaction is not due: %s", x.ratio(c))
	}
}

func (x *explanation) ratio(c *Cleaning) string {
	return fmt.Sprintf("offsets %d to %d are not compacted yet, the dirty ratio is %.2f, and min.cleanable.dirty.ratio is %.2f",
		c.FirstDirty, c.FirstUncleanable-1, c.DirtyRatio, c.MinRatio)
}
