package journal

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/record"
)

// OldSpans returns the spans that have no point after the horizon, in ascending order. By invariant 3, no kept point
// needs more of their offsets than the horizon does. It sends no request.
func (e *Editor) OldSpans() []Span {
	v := e.snapshot()
	horizon := v.horizon().Number
	spans := v.catalog.Spans
	if newer := slices.IndexFunc(spans, func(s Span) bool { return s.Last > horizon }); newer >= 0 {
		spans = spans[:newer]
	}
	return slices.Clone(spans)
}

// openOld returns the contents of an old span, and what the horizon needs.
func (e *Editor) openOld(ctx context.Context, s Span) (*contents, state.Needs, error) {
	v := e.snapshot()
	horizon := v.horizon().Number
	if s.Last > horizon {
		return nil, nil, fmt.Errorf("BUG: %q is newer than the horizon %d", s.Name, horizon)
	}
	if e.needsOf != horizon {
		p, err := e.w.objects.point(ctx, v, horizon)
		if err != nil {
			return nil, nil, err
		}
		e.needs = p.Needs()
		e.needsOf = horizon
	}
	c, err := e.w.objects.contentsOf(ctx, s)
	return c, e.needs, err
}

// Usage estimates the bytes of a span that the horizon needs, and the bytes that it does not. Each is 0 only if the
// span has no such offsets.
type Usage struct{ Needed, Wasted int64 }

// Measure returns the usage of an old span.
func (e *Editor) Measure(ctx context.Context, s Span) (Usage, error) {
	c, needs, err := e.openOld(ctx, s)
	if err != nil {
		return Usage{}, err
	}
	return c.usage(needs), nil
}

func (c *contents) usage(needs state.Needs) (u Usage) {
	for _, r := range c.Ranges {
		part := needs.Of(r.Piece)
		needed := r.bytesIn(part)
		if !part.Empty() {
			u.Needed += max(1, needed)
		}
		if part != r.Piece {
			u.Wasted += max(1, r.Bytes-needed)
		}
	}
	return u
}

// Trim replaces an old span by one that has only what the horizon needs, or by none. A pack that is needed whole
// stays as it is, unless it is small and can be merged. A pack that is needed in part is copied without the rest.
//
// A damaged pack stays, with a mark, while it may be needed (invariant 7). If Trim finds damage in a pack that had no
// mark, it still replaces the span, and then returns the pack's ErrDamaged, whether or not the pack has stayed.
func (e *Editor) Trim(ctx context.Context, s Span) error {
	c, needs, err := e.openOld(ctx, s)
	if err != nil {
		return err
	}
	r := repacker{editor: e, needs: needs}
	if c.usage(needs).Needed == 0 {
		for _, p := range c.allPacks() {
			r.replaced = append(r.replaced, p.Name)
		}
	} else if err := r.trim(ctx, c); err != nil {
		return err
	}
	for _, a := range c.Aborted {
		if needs[a.CopyID].Has(a.Marker) {
			r.result.Aborted = append(r.result.Aborted, a)
		}
	}
	spans, err := e.writeSpan(ctx, &r.result, Span{First: s.First, Last: s.Last})
	if err != nil {
		return err
	}
	return cmp.Or(e.replace(ctx, []Span{s}, spans, r.replaced), r.damage)
}

// trim rewrites the packs and the patches of a span.
func (r *repacker) trim(ctx context.Context, c *contents) error {
	if err := r.repack(ctx, c.Packs); err != nil {
		return err
	}
	patches := repacker{editor: r.editor, needs: r.needs}
	if err := patches.repack(ctx, c.Patches); err != nil {
		return err
	}
	r.result.Patches = patches.result.Packs
	r.replaced = append(r.replaced, patches.replaced...)
	r.damage = cmp.Or(r.damage, patches.damage)
	if len(r.unreadable) > 0 {
		r.accountForUnreadable(c)
	}
	return nil
}

// accountForUnreadable corrects the result of a trim that could not read some packs (invariant 7).
//
// The ranges of the result have only the runs of the packs that were read. If they stayed so, the span would no
// longer list the offsets of an unreadable pack, and those could neither be reported as lost nor be patched. So if
// needed offsets are missing from the result, its ranges become the needed parts of the old ranges. An unreadable
// pack stays if it may have a topic with such offsets, and is deleted otherwise.
func (r *repacker) accountForUnreadable(c *contents) {
	rewritten := piecesOf(r.result.Ranges)
	var needed []storedRange
	var lacking topicFilter
	for _, stored := range c.Ranges {
		part := r.needs.Of(stored.Piece)
		if part.Empty() {
			continue
		}
		needed = append(needed, storedRange{Piece: part, Bytes: stored.bytesIn(part)})
		if len(part.Without(rewritten[part.CopyID])) > 0 {
			lacking.add(part.Topic)
			r.result.Estimated = true
		}
	}
	if r.result.Estimated {
		r.result.Ranges = needed
	}
	for _, p := range r.unreadable {
		if !p.Topics.meets(lacking) {
			r.result.Packs = slices.DeleteFunc(r.result.Packs, func(kept pack) bool { return kept.Name == p.Name })
			r.replaced = append(r.replaced, p.Name)
		}
	}
}

// Merge replaces consecutive spans of OldSpans by one, and merges their small packs. It drops no batch, and reads only
// the packs that it would merge. If one of those is damaged, Merge keeps and marks that pack, replaces the spans, and
// then returns the pack's ErrDamaged.
func (e *Editor) Merge(ctx context.Context, spans []Span) error {
	var all contents
	template := Span{First: spans[0].First, Last: spans[len(spans)-1].Last}
	for _, s := range spans {
		c, err := e.w.objects.contentsOf(ctx, s)
		if err != nil {
			return err
		}
		all.add(c)
		if template.Wasted.IsZero() || (!s.Wasted.IsZero() && s.Wasted.Before(template.Wasted)) {
			template.Wasted = s.Wasted
		}
	}
	r, err := e.mergePacks(ctx, &all)
	if err != nil {
		return err
	}
	merged, err := e.writeSpan(ctx, &r.result, template)
	if err != nil {
		return err
	}
	return cmp.Or(e.replace(ctx, spans, merged, r.replaced), r.damage)
}

// replace publishes a catalog in which newSpans take the place of the consecutive spans old. It then deletes the
// objects of the old spans, and the packs whose names are in obsolete.
func (e *Editor) replace(ctx context.Context, old, newSpans []Span, obsolete []string) error {
	c := e.copyCatalog()
	at := slices.IndexFunc(c.Spans, func(s Span) bool { return s.Name == old[0].Name })
	for i, s := range old {
		if at < 0 || at+i >= len(c.Spans) || c.Spans[at+i].Name != s.Name {
			return fmt.Errorf("BUG: %q is not in its place in the catalog", s.Name)
		}
		obsolete = append(obsolete, s.Name)
	}
	c.Spans = slices.Replace(c.Spans, at, at+len(old), newSpans...)
	return e.publish(ctx, c, obsolete)
}

// mergePacks returns a repacker whose result is the contents with their small packs merged.
func (e *Editor) mergePacks(ctx context.Context, c *contents) (*repacker, error) {
	r := &repacker{editor: e}
	if err := r.repack(ctx, c.Packs); err != nil {
		return nil, err
	}
	r.result = contents{Packs: r.result.Packs, Ranges: c.Ranges, Aborted: c.Aborted, Patches: c.Patches, Estimated: c.Estimated}
	return r, nil
}

// repacker rewrites a sequence of packs, and keeps the order of each copy's runs.
type repacker struct {
	editor *Editor
	// needs has the offsets to keep. It is nil in a merge, which keeps all. A merge does not open the packs that
	// stay, so the ranges of its result are incomplete, and mergePacks replaces them.
	needs   state.Needs
	builder packBuilder
	result  contents
	// replaced has the names of the packs that are not in the result.
	replaced []string
	// unreadable has the packs that stay because they are damaged. damage is the error of the first of them that had
	// no mark yet.
	unreadable []pack
	damage     error
}

// inspected is what the repacker has found out about one pack: either the pack stays as it is, or it is replaced, and
// needed has the runs to copy from it.
type inspected struct {
	openedPack
	stays  bool
	needed []run
	// damage is set if it stays because it cannot be read.
	damage error
}

func (r *repacker) repack(ctx context.Context, packs []pack) error {
	small := func(i int) bool {
		exists := i >= 0 && i < len(packs)
		return exists && packs[i].Size < int64(r.editor.w.options.PackSize/4) && !packs[i].Damaged
	}
	inspect := func(ctx context.Context, i int) (inspected, error) {
		download := r.downloadIfWasteful
		// Only neighbors can be merged, because the runs of each copy must stay in order. A small pack between large
		// ones, such as the last pack of a busy round, is therefore not copied for its size alone.
		if small(i) && (small(i-1) || small(i+1)) {
			download = r.download
		}
		p, err := download(ctx, packs[i])
		if errors.Is(err, ErrDamaged) {
			return inspected{pack: packs[i], stays: true, damage: err}, nil
		}
		return p, err
	}
	for p, err := range parallelInOrder(ctx, len(packs), packRequests, inspect) {
		if err == nil {
			err = r.add(ctx, p)
		}
		if err != nil {
			return err
		}
	}
	return r.flush(ctx)
}

func (r *repacker) downloadIfWasteful(ctx context.Context, p pack) (inspected, error) {
	if r.needs == nil {
		return inspected{pack: p, stays: true}, nil
	}
	opened, err := r.editor.w.objects.openPack(ctx, p)
	if err != nil {
		return inspected{}, err
	}
	if slices.ContainsFunc(opened.runs, func(x indexedRun) bool { return r.neededOf(x.Piece) != x.Piece }) {
		return r.downloadOpened(ctx, opened)
	}
	return inspected{openedPack: opened, stays: true}, nil
}

func (r *repacker) neededOf(p state.Piece) state.Piece {
	if r.needs == nil {
		return p
	}
	return r.needs.Of(p)
}

func (r *repacker) download(ctx context.Context, p pack) (inspected, error) {
	opened, err := r.editor.w.objects.openPack(ctx, p)
	if err != nil {
		return inspected{}, err
	}
	return r.downloadOpened(ctx, opened)
}

func (r *repacker) downloadOpened(ctx context.Context, p openedPack) (inspected, error) {
	o := r.editor.w.objects
	runs, err := o.readRuns(ctx, p, func(piece state.Piece) bool { return !r.neededOf(piece).Empty() }, new([]byte))
	if err != nil {
		return inspected{}, err
	}
	for i := 0; r.needs != nil && i < len(runs); i++ {
		needed := r.needs.Of(runs[i].Piece)
		batches, err := runs[i].filter(func(h record.Header) bool { return needed.Has(h.LastOffset()) })
		if err != nil {
			return inspected{}, o.damaged(p.Name, err)
		}
		// Without the clone, a little of each of many packs would keep all of them in memory.
		runs[i] = run{Piece: needed, batches: bytes.Clone(batches)}
	}
	return inspected{openedPack: p, needed: runs}, nil
}

func (r *repacker) add(ctx context.Context, p inspected) error {
	if p.damage != nil {
		if !p.Damaged {
			r.damage = cmp.Or(r.damage, p.damage)
		}
		p.Damaged = true
		r.unreadable = append(r.unreadable, p.pack)
	}
	if p.stays {
		for _, x := range p.runs {
			r.result.addRange(x.storedRange)
		}
		err := r.flush(ctx)
		r.result.Packs = append(r.result.Packs, p.pack)
		return err
	}
	r.replaced = append(r.replaced, p.Name)
	for _, needed := range p.needed {
		if !r.builder.fits(needed, r.editor.w.options.PackSize) {
			if err := r.flush(ctx); err != nil {
				return err
			}
		}
		r.builder.add(needed)
		r.result.addRange(needed.storedRange())
	}
	return nil
}

func (r *repacker) flush(ctx context.Context) error {
	if len(r.builder.runs) == 0 {
		return nil
	}
	p, err := r.editor.w.objects.writePack(ctx, r.editor.newName(packsDir), r.builder.take())
	r.result.Packs = append(r.result.Packs, p)
	return err
}
