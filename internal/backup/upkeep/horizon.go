package upkeep

import (
	"context"
	"slices"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
)

// minPoints is the number of points that are kept at any age.
const minPoints = 10

// keptPoints counts the newest points, going back in time, and says whether one of them is complete.
type keptPoints struct {
	points   int
	complete bool
}

// enough reports whether these points satisfy invariant 1, so that no older one must be kept. ended is when the oldest
// of them ended, and cutoff is where the retention begins.
func (k keptPoints) enough(ended, cutoff time.Time) bool {
	return k.points >= minPoints && k.complete && !ended.After(cutoff)
}

// findHorizon returns the oldest point that invariant 1 keeps. It returns false if the invariant asks for a point that
// is older than all that are left. It reads the index of at most one chapter, unless the clock has been set back.
func (u *Upkeep) findHorizon(ctx context.Context, now time.Time) (state.Header, bool, error) {
	cutoff := now.Add(-u.retention)
	oldest := u.editor.Horizon()
	chapters := u.editor.Chapters()
	// A backup that has never been complete must expire too.
	newer := keptPoints{complete: !slices.ContainsFunc(chapters, func(c journal.Chapter) bool { return c.Complete })}
	for _, c := range slices.Backward(chapters) {
		with := keptPoints{points: newer.points + c.Points, complete: newer.complete || c.Complete}
		if !with.enough(c.Earliest, cutoff) {
			newer = with
			continue
		}
		headers, err := u.headersIn(ctx, c)
		if err != nil {
			return state.Header{}, false, err
		}
		for _, h := range slices.Backward(headers) {
			newer.points++
			newer.complete = newer.complete || len(h.Lacks) == 0
			if newer.enough(h.Ended, cutoff) {
				return h, h.Number >= oldest, nil
			}
		}
	}
	return state.Header{}, false, nil
}

func (u *Upkeep) headersIn(ctx context.Context, c journal.Chapter) ([]state.Header, error) {
	if c.Name != "" && c.Name == u.headersOf {
		return u.headers, nil
	}
	headers, err := u.editor.Headers(ctx, c)
	if err != nil {
		return nil, err
	}
	u.headers = headers
	u.headersOf = c.Name
	return headers, nil
}
