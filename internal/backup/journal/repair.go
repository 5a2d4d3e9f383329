package journal

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"barnabas/internal/backup/state"
)

// Finding is the damage of a span.
type Finding struct {
	// Span is the name of the span's object, which changes whenever it is replaced. It is empty if nothing is damaged.
	Span string
	// Gaps are the offsets of its damaged packs that no patch has, and that a kept point may need.
	Gaps []Gap
	// Cost is that of finding them, in the unit of Inventory.Cost.
	Cost int64
}

// Spans returns the spans in ascending order, with one for each chapter that has packs and is not folded.
// It sends no request.
func (e *Editor) Spans() []Span { return e.snapshot().spans() }

// spanOf returns the newest span that begins at or before an entry.
func (e *Editor) spanOf(entryNumber int64) (Span, bool) {
	for _, s := range slices.Backward(e.Spans()) {
		if s.First <= entryNumber {
			return s, true
		}
	}
	return Span{}, false
}

// Examine finds the damage in the span that has an entry. It reads the index of each pack. It also reads the batches
// of the marked packs, and of the pack with the name suspect, which may be "". It marks the damaged packs, and
// unmarks those that are intact again.
//
// Marks are stored in the object of a span. So if a damaged pack belongs to a chapter that is not folded, Examine
// folds that chapter first, and ends it before that if it is open.
func (e *Editor) Examine(ctx context.Context, entryNumber int64, suspect string) (Finding, error) {
	s, found := e.spanOf(entryNumber)
	if !found {
		return Finding{}, nil
	}
	o := e.w.objects
	c, err := e.stableContents(ctx, s)
	if err != nil {
		return Finding{}, err
	}
	a, err := o.assess(ctx, c, func(p pack) bool { return p.Name == suspect })
	if err != nil {
		return Finding{}, err
	}
	if s.unfolded != nil && len(a.damaged) > 0 {
		if err := e.foldThrough(ctx, entryNumber); err != nil {
			return Finding{}, err
		}
		return e.Examine(ctx, entryNumber, suspect)
	}
	f := Finding{Cost: int64(s.Packs)}
	for _, p := range a.damaged {
		if len(p.broken) > 0 {
			f.Cost += 2 * p.Size / smallObject
		}
	}
	s, err = e.mark(ctx, s, c, a.damaged)
	if err != nil || !s.Damaged {
		return f, err
	}
	f.Span = s.Name
	f.Gaps, err = o.dropExpired(ctx, e.snapshot(), s, a.lost)
	return f, err
}

// stableContents is contentsOf, but returns only the packs for a chapter that is not folded, because the writer may
// be changing the ranges of such a chapter.
func (e *Editor) stableContents(ctx context.Context, s Span) (*contents, error) {
	if s.unfolded != nil {
		return &contents{Packs: s.unfolded.Packs}, nil
	}
	return e.w.objects.contentsOf(ctx, s)
}

// foldThrough folds the chapters up to the one that has an entry.
func (e *Editor) foldThrough(ctx context.Context, entryNumber int64) error {
	for v := e.snapshot(); v.folded < entryNumber; v = e.snapshot() {
		if len(v.unfolded) < 2 {
			if err := e.EndChapter(ctx); err != nil {
				return err
			}
		}
		err := e.Fold(ctx)
		foldedAroundDamage := errors.Is(err, ErrDamaged) && e.snapshot().folded > v.folded
		if err != nil && !foldedAroundDamage {
			return err
		}
	}
	return nil
}

// mark returns a span like s in which exactly the damaged packs are marked. If s has other marks, it replaces s in
// the catalog.
func (e *Editor) mark(ctx context.Context, s Span, c *contents, damaged []damagedPack) (Span, error) {
	names := map[string]bool{}
	for _, p := range damaged {
		names[p.Name] = true
	}
	packs := c.allPacks()
	changed := false
	for i, p := range packs {
		changed = changed || p.Damaged != names[p.Name]
		packs[i].Damaged = names[p.Name]
	}
	if !changed {
		return s, nil
	}
	marked := *c
	marked.Packs = packs[:len(c.Packs)]
	marked.Patches = packs[len(c.Packs):]
	return e.replaceSpan(ctx, s, &marked)
}

// replaceSpan replaces a span by one with all its packs, and returns that.
func (e *Editor) replaceSpan(ctx context.Context, s Span, c *contents) (Span, error) {
	spans, err := e.writeSpan(ctx, c, s)
	if err != nil {
		return Span{}, err
	}
	return spans[0], e.replace(ctx, []Span{s}, spans, nil)
}

// Patch stores runs that were copied again as a patch of the finding's span, and returns the finding with the gaps
// that remain. Each run must be within a gap, and have the batches that the gap had there. The Aborted of the runs is
// ignored, because the span lists those transactions already.
//
// Reads of all points then use the patch for the offsets that the damaged pack does not yield. That pack stays in the
// journal (invariant 7). If upkeep has replaced the span since Examine, Patch does nothing.
func (e *Editor) Patch(ctx context.Context, f Finding, copied []Run) (Finding, error) {
	spans := e.Spans()
	i := slices.IndexFunc(spans, func(s Span) bool { return s.Name == f.Span })
	if i < 0 || len(copied) == 0 {
		return f, nil
	}
	var runs []run
	pieces := map[state.CopyID][]state.Piece{}
	for _, added := range copied {
		r := run{Piece: added.Piece(), batches: added.Batches}
		if err := r.check(); err != nil {
			return f, err
		}
		if !slices.ContainsFunc(f.Gaps, func(g Gap) bool { return g.Overlaps(r.Piece) && r.Within(g.From, g.To) == r.Piece }) {
			return f, fmt.Errorf("BUG: the %s are patched, but are in no gap", r.Piece)
		}
		runs = append(runs, r)
		pieces[r.CopyID] = append(pieces[r.CopyID], r.Piece)
	}
	c, err := e.w.objects.contentsOf(ctx, spans[i])
	if err != nil {
		return f, err
	}
	patch, err := e.w.objects.writePack(ctx, e.newName(packsDir), runs)
	if err != nil {
		return f, err
	}
	c.Patches = append(c.Patches, patch)
	patched, err := e.replaceSpan(ctx, spans[i], c)
	if err != nil {
		return f, err
	}
	f.Span = patched.Name
	_, f.Gaps = splitGaps(f.Gaps, pieces)
	return f, nil
}

// Cursor is the position of a scan that reads the packs back to find damage, from the newest to the oldest.
type Cursor struct {
	// Entry is the first entry of the span whose packs are being read. The scan goes on with the span before it.
	Entry int64
	// packs are those of the span that are left.
	packs []pack
}

// Checked is the result of CheckNext.
type Checked struct {
	// Suspect is the name of the pack if it seems damaged. Upkeep may only have replaced it since the cursor read its
	// span, so Examine must confirm the damage.
	Suspect string
	// Bytes is the size of what was read, plus 64 KiB as the cost of the requests. It is 0 at the end of the scan.
	Bytes int64
}

// CheckNext takes one step of a scan. It reads a span, or compares a pack with its checksums. It skips
// what is marked as damaged.
func (e *Editor) CheckNext(ctx context.Context, at *Cursor) (Checked, error) {
	if len(at.packs) == 0 {
		return e.enterNextSpan(ctx, at)
	}
	p := at.packs[len(at.packs)-1]
	at.packs = at.packs[:len(at.packs)-1]
	s, err := e.w.objects.salvageOnce(ctx, p, allRuns, new([]byte))
	checked := Checked{Bytes: p.Size + smallObject}
	if s.cause != nil {
		checked.Suspect = p.Name
	}
	return checked, err
}

func (e *Editor) enterNextSpan(ctx context.Context, at *Cursor) (Checked, error) {
	next, found := e.spanOf(at.Entry - 1)
	if !found {
		return Checked{}, nil
	}
	at.Entry = next.First
	s, err := e.w.objects.openSpan(ctx, next)
	// An inventory reports a damaged span.
	if err == nil && s.damage == nil {
		at.packs = slices.DeleteFunc(s.contents.allPacks(), func(p pack) bool { return p.Damaged })
	}
	return Checked{Bytes: next.Size + smallObject}, err
}
