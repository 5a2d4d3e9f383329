package upkeep

import (
	"context"
	"time"

	"barnabas/internal/backup/journal"
)

// Old spans are merged while the result stays below these limits. Larger ones would save few requests.
const (
	maxMergedPacks = 64
	maxMergedSize  = 256 << 10 // of the span's own object
)

// trimSpans trims the old spans that are due, and marks those that have begun to waste space.
func (u *Upkeep) trimSpans(ctx context.Context, now time.Time) error {
	var p problems
	var unmarked []journal.Span
	for _, s := range u.editor.OldSpans() {
		usage, err := u.measure(ctx, s)
		switch {
		case err != nil || usage.Wasted == 0:
		case usage.Needed == 0 || u.trimIsDue(s, usage, now):
			err = u.editor.Trim(ctx, s)
		case s.Wasted.IsZero():
			unmarked = append(unmarked, s)
		}
		if !p.noteAndContinue(err) {
			return p.err()
		}
	}
	if len(unmarked) > 0 {
		p.noteAndContinue(u.editor.MarkWasted(ctx, unmarked, now))
	}
	return p.err()
}

// trimIsDue reports whether to copy the needed part of a span. With a retention of 8 days, a span that is
// at least half wasted is due one day after it began to waste space, and any other after 8 days.
//
// Even the first kind waits, because the partitions of a topic delete their segments at about the same
// time. Often nothing is left to copy a little later.
func (u *Upkeep) trimIsDue(s journal.Span, usage journal.Usage, now time.Time) bool {
	var age time.Duration
	if !s.Wasted.IsZero() {
		age = now.Sub(s.Wasted)
	}
	return age >= u.retention || (usage.Wasted >= usage.Needed && age >= u.retention/8)
}

func (u *Upkeep) measure(ctx context.Context, s journal.Span) (journal.Usage, error) {
	if horizon := u.editor.Horizon(); horizon != u.usageAt {
		u.usage = map[string]journal.Usage{}
		u.usageAt = horizon
	}
	if usage, found := u.usage[s.Name]; found {
		return usage, nil
	}
	usage, err := u.editor.Measure(ctx, s)
	if err == nil {
		u.usage[s.Name] = usage
	}
	return usage, err
}

// mergeSpans merges small old spans. Newer ones stay apart, because a span expires only after its last entry.
func (u *Upkeep) mergeSpans(ctx context.Context) error {
	var p problems
	for spans := u.editor.OldSpans(); len(spans) > 0; {
		n := mergeable(spans)
		if n > 1 && !p.noteAndContinue(u.editor.Merge(ctx, spans[:n])) {
			break
		}
		spans = spans[max(1, n):]
	}
	return p.err()
}

// mergeable returns how many of the first spans fit into one.
func mergeable(spans []journal.Span) int {
	var packs int
	var size int64
	for i, s := range spans {
		packs += s.Packs
		size += s.Size
		if packs > maxMergedPacks || size > maxMergedSize {
			return i
		}
	}
	return len(spans)
}
