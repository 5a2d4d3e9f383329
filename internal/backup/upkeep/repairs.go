package upkeep

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
)

const (
	// RepairBytes is about the size of the gaps of one Repair, unless a single one is larger.
	RepairBytes = 16 << 20
	// minGapBytes is the least that a gap counts, which limits their number.
	minGapBytes = 16 << 10
	// retriesPerInterval is how often the gaps of a span are tried while the cluster cannot serve them.
	retriesPerInterval = 10
)

// finding is the damage of a span, and how far it has been repaired since it was examined.
type finding struct {
	journal.Finding
	entry int64
	// tried has the gaps that the caller could not copy. postponed is when it last could not try one.
	tried     map[state.Piece]bool
	postponed time.Time
}

func (c *Checker) newestFirst() []*finding {
	return sorting.SortedFunc(maps.Values(c.findings), func(a, b *finding) int { return cmp.Compare(b.entry, a.entry) })
}

// Repair is some gaps of one span. Whoever copies them may have it in another goroutine until FinishRepair.
type Repair struct {
	Gaps []journal.Gap
	// Copied gets the parts of gaps that were copied again, and Postponed the gaps that are worth another try soon.
	Copied    []journal.Run
	Postponed []state.Piece

	finding journal.Finding
}

// NextRepair returns gaps that have not been tried, or nil. The last Repair must be finished.
func (c *Checker) NextRepair(now time.Time) *Repair {
	for _, f := range c.newestFirst() {
		if !elapsed(f.postponed, now, c.options.Interval/retriesPerInterval) {
			continue
		}
		r := &Repair{finding: f.Finding}
		var size int64
		for _, g := range f.Gaps {
			bytes := max(g.Bytes, minGapBytes)
			if !f.tried[g.Piece] && (size == 0 || size+bytes <= RepairBytes) {
				r.Gaps = append(r.Gaps, g)
				size += bytes
			}
		}
		if len(r.Gaps) > 0 {
			return r
		}
	}
	return nil
}

// FinishRepair stores what was copied, and reports whether it has done so. If upkeep has replaced the span
// meanwhile, its gaps are found and copied again.
func (c *Checker) FinishRepair(ctx context.Context, r *Repair, now time.Time) (patched bool, err error) {
	f := c.findings[r.finding.Span]
	if f == nil {
		return false, nil
	}
	rest, err := c.editor.Patch(ctx, r.finding, r.Copied)
	if err != nil {
		f.postponed = now
		return false, err
	}
	if f.tried == nil {
		f.tried = map[state.Piece]bool{}
	}
	for _, g := range r.Gaps {
		f.tried[g.Piece] = !slices.Contains(r.Postponed, g.Piece)
	}
	if rest.Span == f.Span {
		if len(r.Postponed) > 0 {
			f.postponed = now
		}
		return false, nil
	}
	delete(c.findings, f.Span)
	f.Finding = rest
	c.findings[f.Span] = f
	return true, nil
}
