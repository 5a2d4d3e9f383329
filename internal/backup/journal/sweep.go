package journal

import (
	"cmp"
	"context"
	"slices"

	"barnabas/internal/base/sorting"
)

// Confirm returns an ErrOtherWriter unless the newest entry that the editor knows is the newest of the journal.
func (e *Editor) Confirm(ctx context.Context) error {
	w := e.w
	if err := w.lockAppend(ctx); err != nil {
		return err
	}
	defer w.unlockAppend()
	if w.view.newest.number == 0 {
		return ErrNoBackup
	}
	// The order of the checks matters. In the other order, another writer could delete this entry and its successor
	// between the two, and both would pass. As it is, a successor that is missing either never existed or was
	// deleted, and in the second case this entry was deleted before it (invariant 2).
	if err := w.checkFree(ctx, w.view.newest.number+1); err != nil {
		return err
	}
	return w.checkNewestExists(ctx)
}

// Sweep deletes the folded entries and the unreferenced objects that crashes, errors and other writers have left
// over. It lists all objects, and reads all spans.
//
// It does nothing before this writer has appended an entry. Until then another writer may be in the middle of a
// round, and can still commit an entry that references the packs which it has uploaded.
func (e *Editor) Sweep(ctx context.Context) error {
	// The limit is read before the view. In the other order, a round could commit between the two: its packs would be
	// missing from the view and below the new limit, and would be deleted. As it is, the packs of such a round are
	// either in the view, or at or above the limit.
	limit := e.sweepLimit()
	if limit == 0 {
		return nil
	}
	v := e.snapshot()
	if err := e.Confirm(ctx); err != nil {
		return err
	}
	o := e.w.objects
	referenced := referencesOf(v)
	for object, err := range o.list(ctx, "") {
		if err != nil {
			return err
		}
		var obsolete bool
		if object.dir == entriesDir {
			obsolete = object.number <= v.folded
		} else {
			found, err := referenced.lookUpAndForget(ctx, o, object)
			if err != nil {
				return err
			}
			obsolete = !found && object.number < limit
		}
		if !obsolete {
			continue
		}
		if err := o.delete(ctx, object.name); err != nil {
			return err
		}
	}
	return nil
}

// sweepLimit returns a number such that no future entry can reference an unreferenced object with a lower number in
// its name. It returns 0 if the writer has appended no entry.
//
// An object has the number of the entry that was next when it was written. If another writer has uploaded it, and
// this writer has appended an entry with that number or a higher one, the other writer's view is outdated, and it can
// append no valid entry (invariant 2). This writer's own round has packs that wait for their entry, so the limit is
// never above the first of those.
func (e *Editor) sweepLimit() int64 {
	e.w.mu.Lock()
	defer e.w.mu.Unlock()
	if e.w.lastAppended == 0 {
		return 0
	}
	return cmp.Or(e.w.firstPackNumber, e.w.lastAppended+1)
}

// referencedNames tells which objects of a listing a view references. A journal can have too many packs to keep all
// their names in memory. So a span is read only when the listing, which is sorted by name, reaches the span's lowest
// pack, and each name is forgotten when the listing has passed it.
type referencedNames struct {
	known map[string]bool
	// unread has the spans that have not been read yet, in the order of Lowest.
	unread []Span
	// last is the name that the listing has reached.
	last string
}

func referencesOf(v *view) *referencedNames {
	n := &referencedNames{known: map[string]bool{}, unread: slices.Clone(v.catalog.Spans)}
	sorting.SortFunc(n.unread, func(a, b Span) int { return cmp.Compare(a.Lowest, b.Lowest) })
	for _, s := range v.catalog.Spans {
		n.known[s.Name] = true
	}
	for _, c := range v.catalog.Chapters {
		n.known[c.Name] = true
	}
	for _, u := range v.unfolded {
		n.add(u.Packs)
	}
	return n
}

func (n *referencedNames) add(packs []pack) {
	for _, p := range packs {
		n.known[p.Name] = true
	}
}

// lookUpAndForget reports whether the view references an object, and forgets its name. It must be called in the
// order of the listing.
func (n *referencedNames) lookUpAndForget(ctx context.Context, o *objects, object listed) (bool, error) {
	for object.dir == packsDir && len(n.unread) > 0 && n.unread[0].Lowest <= object.number {
		c, err := o.contentsOf(ctx, n.unread[0])
		if err != nil {
			return false, err
		}
		n.add(c.allPacks())
		n.unread = n.unread[1:]
	}
	if object.name <= n.last {
		// The listing has repeated a name or gone back. That name may be forgotten already, and must not
		// look unreferenced.
		return true, nil
	}
	n.last = object.name
	found := n.known[object.name]
	delete(n.known, object.name)
	return found, nil
}
