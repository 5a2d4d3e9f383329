package journal

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
)

// inventory compares the packs of spans with a listing of the store. To bound its memory, it reads a span only when
// the listing reaches the span's lowest pack, as a sweep does, and forgets each pack that the listing has.
type inventory struct {
	objects *objects
	// unread has the spans that have not been read yet, in the order of Lowest.
	unread   []Span
	expected map[string]expectedPack
	// suspects has the first entries of the spans with a pack that is not listed, or has another size.
	suspects map[int64]bool
	// damaged has the ErrDamaged of each span that cannot be read.
	damaged []error
	// cost is in the unit of Inventory.Cost.
	cost int64
}

type expectedPack struct{ size, span int64 }

// takeInventory lists the packs, and compares them with spans. A suspect span is not necessarily damaged, because
// upkeep may have replaced its packs since the caller took its view.
func (o *objects) takeInventory(ctx context.Context, spans []Span) (*inventory, error) {
	n := &inventory{objects: o, unread: slices.Clone(spans), expected: map[string]expectedPack{}, suspects: map[int64]bool{}}
	sorting.SortFunc(n.unread, func(a, b Span) int { return cmp.Compare(a.Lowest, b.Lowest) })
	var count int64
	for object, err := range o.list(ctx, packsDir) {
		if err == nil {
			err = n.expectUpTo(ctx, object.number)
		}
		if err != nil {
			return nil, err
		}
		if p, found := n.expected[object.name]; found && p.size == object.size {
			delete(n.expected, object.name)
		}
		count++
	}
	n.cost += 1 + count/objectstore.PageSize
	for _, p := range n.expected {
		n.suspects[p.span] = true
	}
	for _, s := range n.unread {
		n.suspects[s.First] = true
	}
	return n, nil
}

// expectUpTo reads the spans that may have packs with a number.
func (n *inventory) expectUpTo(ctx context.Context, number int64) error {
	for ; len(n.unread) > 0 && n.unread[0].Lowest <= number; n.unread = n.unread[1:] {
		s, err := n.objects.openSpan(ctx, n.unread[0])
		if err != nil {
			return err
		}
		n.cost += 1 + s.Size/smallObject
		if s.damage != nil {
			n.damaged = append(n.damaged, s.damage)
			continue
		}
		for _, p := range s.contents.allPacks() {
			n.expected[p.Name] = expectedPack{size: p.Size, span: s.First}
		}
	}
	return nil
}

// Inventory is the result of a listing of the journal.
type Inventory struct {
	// Suspects has the first entry of each span with a pack that seems to be missing or resized, in ascending order.
	Suspects []int64
	// Damaged has the ErrDamaged of each other object that is missing or resized, and of each damaged span.
	Damaged []error
	// Cost counts the requests. A large one counts once for each 64 KiB.
	Cost int64
}

// TakeInventory compares the objects that the journal names with a listing. It reads each span, and no pack.
func (e *Editor) TakeInventory(ctx context.Context) (Inventory, error) {
	o := e.w.objects
	v := e.snapshot()
	n, err := o.takeInventory(ctx, v.spans())
	if err != nil {
		return Inventory{}, err
	}
	others, err := o.checkEntriesAndChapters(ctx, v)
	const otherListings = 2 // of the entries and of the chapters
	return Inventory{Suspects: sorting.Keys(n.suspects), Damaged: append(n.damaged, others...), Cost: n.cost + otherListings}, err
}

// checkEntriesAndChapters returns the ErrDamaged of each entry and folded chapter that is missing or resized.
func (o *objects) checkEntriesAndChapters(ctx context.Context, v *view) (damaged []error, err error) {
	sizes := map[string]int64{}
	for _, c := range v.catalog.Chapters {
		sizes[c.Name] = c.Size
	}
	for _, u := range v.unfolded {
		for _, stored := range u.entries {
			sizes[entryName(stored.Number)] = stored.Size
		}
	}
	for _, dir := range []string{entriesDir, pointsDir} {
		for object, err := range o.list(ctx, dir) {
			if err != nil {
				return nil, err
			}
			if sizes[object.name] == object.size {
				delete(sizes, object.name)
			}
		}
	}
	for _, name := range sorting.Keys(sizes) {
		err := o.readAt(ctx, name, sizes[name], make([]byte, 1), sizes[name]-1)
		if errors.Is(err, ErrDamaged) {
			damaged = append(damaged, err)
		} else if err != nil {
			return nil, err
		}
	}
	return damaged, nil
}

// maxListedPacks is the size of the largest journal that FindLosses lists. It takes 100 requests.
const maxListedPacks = 100 * objectstore.PageSize

// FindLosses returns the offsets of some partitions of a point that are lost, as far as that shows without
// reading their batches: those of the packs that the backup has marked as damaged, of damaged spans, and,
// unless the journal is large, of packs that are missing or resized.
func (r *Reader) FindLosses(ctx context.Context, p state.Point, from map[state.PartitionID]kafka.Offset) (losses []Loss, err error) {
	err = r.withView(ctx, func(v *view) error {
		losses, err = r.objects.findLosses(ctx, v, p, from)
		if err != nil || len(losses) == 0 {
			return err
		}
		return r.confirmDamage(ctx, v)
	})
	return sortLosses(losses), err
}

func (o *objects) findLosses(ctx context.Context, v *view, p state.Point, from map[state.PartitionID]kafka.Offset) ([]Loss, error) {
	plan, err := o.planRead(ctx, v, p, from)
	if err != nil {
		return nil, err
	}
	wanted := map[state.CopyID][]state.Piece{}
	for _, pieces := range plan.pieces {
		for _, piece := range pieces {
			wanted[piece.CopyID] = append(wanted[piece.CopyID], piece.Piece)
		}
	}
	suspects, err := o.suspectSpans(ctx, v, slices.Concat(plan.passes...))
	if err != nil {
		return nil, err
	}
	losses := plan.losses()
	for _, span := range suspects {
		c, err := o.contentsOf(ctx, span)
		if err != nil {
			return nil, err
		}
		a, err := o.assess(ctx, c, func(pack) bool { return false })
		if err != nil {
			return nil, err
		}
		gaps, _ := splitGaps(a.lost, wanted)
		for _, g := range gaps {
			losses = append(losses, g.Loss)
		}
	}
	return losses, nil
}

// suspectSpans returns those of some spans that are marked as damaged, or whose packs a listing lacks, once each.
func (o *objects) suspectSpans(ctx context.Context, v *view, spans []Span) ([]Span, error) {
	sorting.SortFunc(spans, func(a, b Span) int { return cmp.Compare(a.First, b.First) })
	spans = slices.CompactFunc(spans, func(a, b Span) bool { return a.First == b.First })
	packs := 0
	for _, s := range v.spans() {
		packs += s.Packs
	}
	var suspects map[int64]bool
	if packs <= maxListedPacks && len(spans) > 0 {
		n, err := o.takeInventory(ctx, spans)
		if err != nil {
			return nil, err
		}
		suspects = n.suspects
	}
	return slices.DeleteFunc(spans, func(s Span) bool { return !s.Damaged && !suspects[s.First] }), nil
}
