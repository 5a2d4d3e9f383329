package journal

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"barnabas/internal/backup/state"
	"barnabas/internal/objectstore"
)

// Editor folds, rewrites and deletes the objects of a Writer's journal, without changing what a kept point restores.
// It runs beside the writer, and delays a Commit by at most one entry. Each change uploads its new objects, takes
// effect with one entry, and then deletes the objects that it has replaced. After an error or a crash between those
// steps, a later Sweep deletes what is left over.
type Editor struct {
	w *Writer
	// needs caches what the horizon needs, and needsOf is the number of the point for which it was computed.
	needs   state.Needs
	needsOf int64
}

// Editor returns the editor of the writer. There must be only one at a time.
func (w *Writer) Editor() *Editor { return &Editor{w: w} }

// Location returns where the journal is.
func (e *Editor) Location() Location { return e.w.objects.Location }

// Progress is what an editor knows of the newest entries.
type Progress struct {
	// Wrote is the newest entry that its writer has appended, or 0.
	Wrote int64
	// Foldable counts the chapters that have ended, and are not folded.
	Foldable int
	// Open is the chapter that grows. It may have no points.
	Open Chapter
}

// Progress returns the state of the newest entries. It sends no request.
func (e *Editor) Progress() Progress {
	w := e.w
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.view.unfolded) == 0 {
		return Progress{}
	}
	ended := len(w.view.unfolded) - 1
	return Progress{Wrote: w.lastAppended, Foldable: ended, Open: describeChapter(w.view.unfolded[ended].entries)}
}

// snapshot returns a copy of the writer's view, without the state. The caller must not read the ranges of the open
// chapter, because each commit extends them in place.
func (e *Editor) snapshot() *view {
	e.w.mu.Lock()
	defer e.w.mu.Unlock()
	v := *e.w.view
	v.point.State = nil
	v.unfolded = slices.Clone(v.unfolded)
	return &v
}

// Horizon returns the number of the oldest point that is kept. It sends no request.
func (e *Editor) Horizon() int64 { return e.w.Horizon() }

// Chapters returns the chapters in ascending order. The first may begin before the horizon. It sends no request.
func (e *Editor) Chapters() []Chapter { return e.snapshot().chapters() }

// Headers returns the points of a chapter in ascending order.
func (e *Editor) Headers(ctx context.Context, c Chapter) ([]state.Header, error) {
	return e.w.objects.headers(ctx, c)
}

// newName returns the name for an object of the editor.
func (e *Editor) newName(dir string) string {
	e.w.mu.Lock()
	defer e.w.mu.Unlock()
	return newName(dir, e.w.nextLocked())
}

// copyCatalog returns a copy of the catalog for the caller to change and publish. Only the editor replaces the
// catalog, so the copy cannot become outdated meanwhile.
func (e *Editor) copyCatalog() *catalog {
	v := e.snapshot()
	return &catalog{Horizon: v.horizon(), Chapters: slices.Clone(v.catalog.Chapters), Spans: slices.Clone(v.catalog.Spans)}
}

// append appends an entry that makes no point. fill sets what the entry changes.
func (e *Editor) append(ctx context.Context, fill func(*entry)) error {
	if err := e.w.lockAppend(ctx); err != nil {
		return err
	}
	defer e.w.unlockAppend()
	if e.w.view.newest.number == 0 {
		return ErrNoBackup
	}
	next := e.w.nextEntry()
	fill(next)
	return e.w.append(ctx, next, e.w.view.point.State)
}

// publish replaces the catalog, and then deletes the objects that it no longer names (invariant 4).
func (e *Editor) publish(ctx context.Context, c *catalog, replaced []string) error {
	if err := e.append(ctx, func(next *entry) { next.Catalog = c }); err != nil {
		return err
	}
	return e.w.objects.deleteAll(ctx, replaced)
}

// EndChapter appends a full entry, so that all entries before it can be folded.
func (e *Editor) EndChapter(ctx context.Context) error {
	return e.append(ctx, func(next *entry) { next.Full = true })
}

// Fold replaces the entries of the oldest chapter that has ended by an object with its points and a span, and merges
// its small packs. It does nothing if no chapter has ended. If a pack that it would merge is damaged, Fold keeps and
// marks that pack, finishes its work, and then returns the pack's ErrDamaged.
func (e *Editor) Fold(ctx context.Context) error {
	v := e.snapshot()
	if len(v.unfolded) < 2 {
		return nil
	}
	oldest := v.unfolded[0]
	chapter := describeChapter(oldest.entries)
	c := e.copyCatalog()
	if chapter.Points > 0 && chapter.Last >= c.Horizon.Number {
		folded, err := e.writeChapter(ctx, chapter)
		if err != nil {
			return err
		}
		c.Chapters = append(c.Chapters, folded)
	}
	merged, err := e.mergePacks(ctx, &oldest.contents)
	if err != nil {
		return err
	}
	spans, err := e.writeSpan(ctx, &merged.result, Span{First: oldest.first(), Last: chapter.Last})
	if err != nil {
		return err
	}
	c.Spans = append(c.Spans, spans...)
	err = e.append(ctx, func(next *entry) {
		next.Catalog = c
		next.Folded = oldest.last()
	})
	if err != nil {
		return err
	}
	return cmp.Or(e.deleteEntries(ctx, oldest.last()), e.w.objects.deleteAll(ctx, merged.replaced), merged.damage)
}

// writeChapter copies the entries of a chapter, up to its last point, into one object.
func (e *Editor) writeChapter(ctx context.Context, c Chapter) (_ Chapter, err error) {
	var body objectstore.Body
	for raw, err := range e.w.objects.rawEntries(ctx, c, c.Last) {
		if err != nil {
			return Chapter{}, err
		}
		body = append(body, raw.data)
	}
	index := chapterIndex{Entries: entriesUpTo(c.unfolded, c.Last)}
	c.unfolded = nil
	c.reference, err = e.w.objects.write(ctx, e.newName(pointsDir), body, &index)
	return c, err
}

// writeSpan stores contents as a span that has the First, Last and Wasted of template. It returns that one span, or
// none if the contents have no pack.
func (e *Editor) writeSpan(ctx context.Context, c *contents, template Span) (_ []Span, err error) {
	if len(c.Packs) == 0 {
		return nil, nil
	}
	s := c.describe(template.First, template.Last)
	s.Wasted = template.Wasted
	s.reference, err = e.w.objects.write(ctx, e.newName(spansDir), nil, &spanDocument{contents: c.sorted()})
	return []Span{s}, err
}

// deleteEntries deletes the entries up to a number, one at a time and in ascending order (invariant 2). It takes the
// numbers from a listing and not from the view, because a crash during an earlier fold may have left older entries,
// and those must be deleted first.
func (e *Editor) deleteEntries(ctx context.Context, last int64) error {
	numbers, err := e.w.objects.entryNumbers(ctx)
	if err != nil {
		return err
	}
	for _, number := range numbers {
		if number > last {
			break
		}
		if err := e.w.objects.delete(ctx, entryName(number)); err != nil {
			return err
		}
	}
	return nil
}

// Expire makes a kept point the horizon, so that the points before it can no longer be restored. It deletes the
// folded chapters that end before that point. The batches of the expired points stay until Trim removes them.
func (e *Editor) Expire(ctx context.Context, horizon state.Header) error {
	c := e.copyCatalog()
	if horizon.Number < c.Horizon.Number {
		return fmt.Errorf("BUG: the horizon moves back from %d to %d", c.Horizon.Number, horizon.Number)
	}
	c.Horizon = horizon
	var replaced []string
	for len(c.Chapters) > 0 && c.Chapters[0].Last < horizon.Number {
		replaced = append(replaced, c.Chapters[0].Name)
		c.Chapters = c.Chapters[1:]
	}
	return e.publish(ctx, c, replaced)
}

// MarkWasted sets the time Wasted of spans.
func (e *Editor) MarkWasted(ctx context.Context, spans []Span, now time.Time) error {
	marked := map[string]bool{}
	for _, s := range spans {
		marked[s.Name] = true
	}
	c := e.copyCatalog()
	for i, s := range c.Spans {
		if marked[s.Name] {
			c.Spans[i].Wasted = now
		}
	}
	return e.publish(ctx, c, nil)
}
