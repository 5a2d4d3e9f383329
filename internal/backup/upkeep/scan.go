package upkeep

import (
	"context"
	"math"
	"time"

	"barnabas/internal/backup/journal"
)

// maxCredit limits the bytes that one step of a scan reads.
const maxCredit = 256 << 20

// scan reads packs from newer to older ones, at a rate.
type scan struct {
	cursor journal.Cursor
	// began is when the cursor was last at the newest pack. ended is set once it has passed the oldest.
	began time.Time
	ended bool
	// credit is the bytes that may be read, as of the time credited. A large pack leaves a debt.
	credit   float64
	credited time.Time
}

func (w *scan) restart(now time.Time) {
	w.cursor = journal.Cursor{Entry: math.MaxInt64}
	w.began = now
	w.ended = false
}

// readPacks gives half of the bytes to the newest packs, because the cluster still has their records, and
// half to all packs in turn.
func (c *Checker) readPacks(ctx context.Context, now time.Time) error {
	spans := c.editor.Spans()
	if c.options.BytesPerDay <= 0 || len(spans) == 0 {
		return nil
	}
	if elapsed(c.recent.began, now, c.options.Interval) {
		c.recent.restart(now)
	}
	switch {
	case c.all.began.IsZero():
		// The clock chooses where a process begins, so that frequent restarts do not keep it from the oldest packs.
		c.all.restart(now)
		c.all.cursor.Entry = spans[uint64(now.UnixMilli())%uint64(len(spans))].First + 1
	case c.all.ended && elapsed(c.all.began, now, c.options.Interval):
		c.all.restart(now)
	}
	if err := c.advance(ctx, &c.recent, now); err != nil {
		return err
	}
	return c.advance(ctx, &c.all, now)
}

// advance reads packs while a scan has credit. A scan saves up credit for at most an interval.
func (c *Checker) advance(ctx context.Context, w *scan, now time.Time) error {
	const scans = 2
	bytesPerHour := float64(c.options.BytesPerDay) / 24 / scans
	limit := min(maxCredit, bytesPerHour*c.options.Interval.Hours())
	w.credit = min(limit, w.credit+bytesPerHour*now.Sub(w.credited).Abs().Hours())
	w.credited = now
	for w.credit > 0 && !w.ended {
		checked, err := c.editor.CheckNext(ctx, &w.cursor)
		w.credit -= float64(checked.Bytes)
		if err != nil {
			return err
		}
		w.ended = checked.Bytes == 0
		if checked.Suspect != "" {
			c.suspect(w.cursor.Entry, checked.Suspect)
			break // An examination takes one suspect of a span.
		}
	}
	return nil
}
