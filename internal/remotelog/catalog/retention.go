package catalog

import (
	"sort"
	"time"

	"barnabas/internal/protocol/kafka"
)

// planLogStart applies retention to the whole log, including the sealed segments that were never
// uploaded. The log start does not pass the last stable offset.
func (pl *planner) planLogStart() {
	start := pl.afterDeleted(pl.plan.LogStart)
	if limit := pl.view.Policy.RetentionBytes; limit >= 0 {
		start = max(start, pl.startBySize(limit))
	}
	if pl.view.Policy.Retention >= 0 {
		start = pl.startByTime(start)
	}
	pl.plan.LogStart = max(pl.plan.LogStart, min(start, pl.view.LastStable))
}

// afterDeleted skips the offsets at the log start that no segment holds, if the log start has been
// above them before: another leader has deleted their segments, or their leader epochs were trimmed.
// Without that evidence the metadata may be incomplete, and reads must fail instead of skipping.
func (pl *planner) afterDeleted(start kafka.Offset) kafka.Offset {
	passed := max(pl.partition.deletedEnd, pl.knownFrom())
	return max(start, min(pl.nextHeld(start), passed))
}

// knownFrom returns the first offset whose leader epoch the replica knows.
func (pl *planner) knownFrom() kafka.Offset {
	h := pl.view.History
	if len(h.Epochs) == 0 {
		return h.LogEnd
	}
	return h.Epochs[0].Start
}

// heldEnd returns the end of the part of a segment that belongs to the log, or may belong to it
// because the replica does not know the epochs of those offsets.
func (pl *planner) heldEnd(e *entry) kafka.Offset {
	return max(e.sharedEnd(pl.view.History), min(e.end, pl.knownFrom()))
}

// nextHeld returns the first offset from a given one on that is local or in a finished segment.
func (pl *planner) nextHeld(from kafka.Offset) kafka.Offset {
	h := pl.view.History
	finished := pl.partition.finished
	for _, e := range finished[finished.reaching(from):] {
		if e.start >= h.LocalStart {
			break
		}
		if first := max(from, e.start); pl.heldEnd(e) > first {
			return min(first, max(from, h.LocalStart))
		}
	}
	return max(from, h.LocalStart)
}

// startBySize returns the highest start of a segment from which the log has at least limit bytes,
// or NoOffset. It counts backward from the log end, and only segments that do not overlap one that
// it has counted. So no byte counts twice (invariant 3).
func (pl *planner) startBySize(limit int64) kafka.Offset {
	h := pl.view.History
	sealed := pl.view.Sealed
	start := h.LocalStart
	if len(sealed) > 0 {
		start = sealed[len(sealed)-1].Next
	}
	missing := limit - pl.view.ActiveSize
	for i := len(sealed) - 1; i >= 0 && missing > 0; i-- {
		missing -= sealed[i].Size
		start = sealed[i].Start
	}
	x := pl.partition.finished
	for end := x.startingAfter(start); end > 0 && missing > 0; {
		first := x.chainStart(end - 1)
		end = x.wholeEnd(h, first, end)
		end = first + sort.Search(end-first, func(n int) bool { return x[first+n].end > start })
		if end > first {
			enough := sort.Search(end-first, func(n int) bool { return x.amount(first+n, end).Bytes < missing })
			from := first + max(0, enough-1)
			missing -= x.amount(from, end).Bytes
			start = x[from].start
		}
		end = first
	}
	if missing > 0 {
		return kafka.NoOffset
	}
	return start
}

// startByTime moves from an offset past expired segments, up to the first one that is kept. It
// passes offsets that no segment holds only if the segment after them has expired.
func (pl *planner) startByTime(start kafka.Offset) kafka.Offset {
	for start < pl.view.LastStable {
		held := pl.nextHeld(start)
		end := pl.expiredEnd(held)
		if end == held {
			break
		}
		start = end
	}
	return start
}

// expiredEnd returns the highest end of the expired segments that hold an offset, or the offset.
func (pl *planner) expiredEnd(offset kafka.Offset) kafka.Offset {
	end := offset
	for e := range pl.partition.finished.holders(offset) {
		newest := e.maxTimestamp
		if newest < 0 {
			newest = e.eventTime
		}
		if held := pl.heldEnd(e); held > offset && pl.isExpired(newest) {
			end = max(end, held)
		}
	}
	sealed := pl.view.Sealed
	i := sort.Search(len(sealed), func(i int) bool { return sealed[i].Next > offset })
	if i < len(sealed) && sealed[i].Start <= offset && pl.isExpired(sealed[i].MaxTimestamp) {
		end = max(end, sealed[i].Next)
	}
	return end
}

func (pl *planner) isExpired(newest kafka.TimestampMs) bool {
	return pl.isDue(later(later(newest, pl.view.Policy.Retention), time.Millisecond))
}
