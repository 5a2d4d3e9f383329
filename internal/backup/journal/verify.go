package journal

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"barnabas/internal/backup/state"
)

// VerifyOptions configure Verify.
type VerifyOptions struct {
	// ReadData checks the batches too, which downloads the whole backup. Otherwise it reads only the indexes of packs.
	ReadData bool
	// Progress, if set, is called with the totals after each span and each chapter.
	Progress func(Report)
}

// Report is what Verify has checked.
type Report struct {
	Points, Packs int
	// Bytes is the size of those packs, and TotalBytes that of all packs when Verify began.
	Bytes, TotalBytes int64
	// Problems has the first MaxProblems damaged or missing objects. Each is an ErrDamaged that names one.
	// That of a pack is a *Damage.
	Problems []error
	// Harmless has the first MaxProblems damaged or missing packs without which no offset is lost.
	Harmless []*Damage
}

// MaxProblems is the number of problems at which Verify stops.
const MaxProblems = 100

// Verify checks that every object exists and is intact, and that every kept point has all its offsets.
// Damage is reported in Problems. An error means that the check could not be finished.
func (r *Reader) Verify(ctx context.Context, options VerifyOptions) (Report, error) {
	v := r.view.Load()
	c := verifier{reader: r, objects: r.objects, options: options, newest: v.point.Number, stored: map[state.CopyID][]state.Piece{}}
	for _, s := range v.spans() {
		c.report.TotalBytes += s.Bytes
	}
	for {
		err := c.checkAll(ctx, r.view.Load())
		if !errors.Is(err, errCatalogChanged) {
			c.report.Problems = c.report.Problems[:min(len(c.report.Problems), MaxProblems)]
			return c.report, err
		}
	}
}

// verifier is one call of Verify.
type verifier struct {
	reader  *Reader
	objects *objects
	options VerifyOptions
	report  Report
	// newest is the last point to check. spansDone and pointsDone are the Last of the newest span and of the newest
	// chapter that have been checked. When upkeep changes the catalog, the check continues after them with the new
	// view.
	newest, spansDone, pointsDone int64
	// stored has the offsets of the spans that have been checked. It is nil once a span was unreadable or
	// inconsistent. The points are then not compared with it, because they would seem to lack that span's offsets.
	stored map[state.CopyID][]state.Piece
}

func (c *verifier) checkAll(ctx context.Context, v *view) error {
	for _, s := range v.spans() {
		if s.Last <= c.spansDone || s.First > c.newest || len(c.report.Problems) >= MaxProblems {
			continue
		}
		found, err := c.checkSpan(ctx, v, s)
		if err := c.accept(ctx, v, found, err); err != nil {
			return err
		}
		if err != nil {
			c.stored = nil
		}
		c.spansDone = s.Last
	}
	for _, chapter := range v.chapters() {
		if chapter.Last <= c.pointsDone || chapter.First > c.newest || len(c.report.Problems) >= MaxProblems {
			continue
		}
		found, err := c.checkChapter(ctx, chapter, v.horizon().Number)
		if err := c.accept(ctx, v, found, err); err != nil {
			return err
		}
		c.pointsDone = chapter.Last
	}
	return nil
}

// accept adds the result of a check to the report. If the check has found damage and the catalog has changed
// meanwhile, accept adds nothing and returns errCatalogChanged, so that the check is repeated.
func (c *verifier) accept(ctx context.Context, v *view, found Report, err error) error {
	if err := found.note(err); err != nil {
		return err
	}
	if len(found.Problems) > 0 || len(found.Harmless) > 0 {
		if err := c.reader.confirmDamage(ctx, v); err != nil {
			return err
		}
	}
	c.report.Harmless = append(c.report.Harmless, found.Harmless...)
	c.report.Harmless = c.report.Harmless[:min(len(c.report.Harmless), MaxProblems)]
	c.report.Points += found.Points
	c.report.Packs += found.Packs
	c.report.Bytes += found.Bytes
	c.report.Problems = append(c.report.Problems, found.Problems...)
	if c.options.Progress != nil {
		c.options.Progress(c.report)
	}
	return nil
}

// note adds damage to the problems, and returns any other error.
func (r *Report) note(err error) error {
	if errors.Is(err, ErrDamaged) {
		r.Problems = append(r.Problems, err)
		return nil
	}
	return err
}

func (c *verifier) checkSpan(ctx context.Context, v *view, s Span) (found Report, err error) {
	named, err := c.objects.contentsOf(ctx, s)
	if err != nil {
		return found, err
	}
	a, err := c.objects.assess(ctx, named, func(pack) bool { return c.options.ReadData })
	if err == nil {
		a.lost, err = c.objects.dropExpired(ctx, v, s, a.lost)
	}
	if err != nil {
		return found, err
	}
	for _, d := range c.objects.damageOf(a) {
		if len(d.Lost) > 0 {
			found.Problems = append(found.Problems, d)
		} else {
			found.Harmless = append(found.Harmless, d)
		}
	}
	found.Packs = s.Packs
	found.Bytes = s.Bytes
	if a.inconsistent {
		return found, c.objects.damaged(s.Name, fmt.Errorf("the packs of the entries %d to %d do not have the offsets that are listed", s.First, s.Last))
	}
	c.addStored(named.Ranges)
	return found, nil
}

func (c *verifier) addStored(ranges []storedRange) {
	if c.stored == nil {
		return
	}
	for _, r := range ranges {
		pieces := c.stored[r.CopyID]
		// A span overlaps with those before if upkeep has merged it with one that has been checked.
		touching := slices.IndexFunc(pieces, func(p state.Piece) bool { return r.From <= p.To && p.From <= r.To })
		if touching < 0 {
			c.stored[r.CopyID] = append(pieces, r.Piece)
			continue
		}
		pieces[touching].From = min(pieces[touching].From, r.From)
		pieces[touching].To = max(pieces[touching].To, r.To)
	}
}

// checkChapter reports the first point of a chapter that lacks offsets.
func (c *verifier) checkChapter(ctx context.Context, chapter Chapter, horizon int64) (found Report, err error) {
	err = c.objects.replay(ctx, chapter, min(chapter.Last, c.newest), func(e *entry, s *state.State) {
		if e.ownPoint() == nil || e.Number < horizon || e.Number <= c.pointsDone {
			return
		}
		found.Points++
		if missing, lacks := c.firstMissing(s); lacks && len(found.Problems) == 0 {
			found.Problems = append(found.Problems, c.objects.holeError(e.Number, missing))
		}
	})
	return found, err
}

func (c *verifier) firstMissing(s *state.State) (state.Piece, bool) {
	if c.stored == nil {
		return state.Piece{}, false
	}
	for id := range s.Partitions {
		for _, piece := range s.Restored(id, 0) {
			if !slices.ContainsFunc(c.stored[piece.CopyID], func(p state.Piece) bool { return p.From <= piece.From && piece.To <= p.To }) {
				return piece, true
			}
		}
	}
	return state.Piece{}, false
}
