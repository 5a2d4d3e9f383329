package scrub

import (
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// CompactionSigns collects what batches show of an earlier compaction. The cleanup.policy does
// not tell, since it can change, and a follower copies gaps without a record of its own.
type CompactionSigns struct {
	gaps      int  // before batches
	rewritten bool // a batch has lost records, or has a delete horizon
}

// IsRewritten reports whether a batch has lost records or has a delete horizon.
func IsRewritten(h *record.Header) bool {
	return h.Magic >= record.MagicV2 && (h.Count <= h.LastOffsetDelta || h.Attributes.HasDeleteHorizon())
}

// Visit takes in a verified batch. next is the offset at which it would begin without a gap.
func (c *CompactionSigns) Visit(h *record.Header, next kafka.Offset) {
	if h.Magic >= record.MagicV2 && h.BaseOffset > next {
		c.gaps++
	}
	c.rewritten = c.rewritten || IsRewritten(h)
}

// Any reports whether there was a sign.
func (c *CompactionSigns) Any() bool { return c.gaps > 0 || c.rewritten }

// probeFetches bounds the fetches of SourceShowsCompaction from each of its two offsets.
const probeFetches = 8

// SourceShowsCompaction reports whether a source that lacks offsets of a damaged range was
// compacted. It reads from the range on and from the log start. One gap alone may be a loss.
func SourceShowsCompaction(log Log, d *Damage, src Source) bool {
	return probeCompaction(log, src, max(d.FirstLost, log.LocalStart())) || probeCompaction(log, src, log.LocalStart())
}

func probeCompaction(log Log, src Source, next kafka.Offset) bool {
	var signs CompactionSigns
	for n := 0; n < probeFetches && next < log.HighWatermark(); n++ {
		raw, err := src.Fetch(next)
		if err != nil {
			return false
		}
		headers, err := splitCopy(raw, 0)
		if err != nil {
			return false
		}
		for i := range headers {
			h := &headers[i]
			if record.Verify(raw[:h.Size]) != nil {
				return false
			}
			signs.Visit(h, next)
			if signs.rewritten || signs.gaps > 1 {
				return true
			}
			raw = raw[h.Size:]
			next = h.NextOffset()
		}
	}
	return false
}
