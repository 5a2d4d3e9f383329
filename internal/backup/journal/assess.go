package journal

import (
	"context"
	"errors"
	"slices"

	"barnabas/internal/backup/state"
)

// Gap is a loss, with what is known about the batches that it had.
type Gap struct {
	Loss
	// Bytes is their size, or -1 if that is unknown.
	Bytes int64
	// crc is their checksum, if hasCRC is set.
	crc    uint32
	hasCRC bool
}

// HasChecksum reports whether Matches can recognize the batches of the gap.
func (g Gap) HasChecksum() bool { return g.hasCRC }

// Matches reports whether batches are known to be those that the gap had.
func (g Gap) Matches(batches []byte) bool {
	return g.hasCRC && int64(len(batches)) == g.Bytes && checksum(batches) == g.crc
}

// within returns a part of the gap.
func (g Gap) within(part state.Piece) Gap {
	if part == g.Piece {
		return g
	}
	g.Piece = part
	return Gap{Loss: g.Loss, Bytes: -1}
}

// splitGaps returns the parts of gaps that some pieces have, and the other parts.
func splitGaps(gaps []Gap, pieces map[state.CopyID][]state.Piece) (inside, outside []Gap) {
	for _, g := range gaps {
		rest := g.Without(pieces[g.CopyID])
		for _, part := range rest {
			outside = append(outside, g.within(part))
		}
		for _, part := range g.Without(rest) {
			inside = append(inside, g.within(part))
		}
	}
	return inside, outside
}

// assessment is the damage of a span.
type assessment struct {
	// damaged has the packs and patches that are not intact.
	damaged []damagedPack
	// repaired has the offsets of those packs that an intact patch has, and lost the others.
	repaired, lost []Gap
	// inconsistent is set if the packs differ from the ranges in a way that no damaged pack explains.
	inconsistent bool
}

// consecutiveRuns is runs of one copy that follow each other without a hole. first and last count the packs without
// an index that precede its first and its last run, so they are indexes into assessor.unindexed.
type consecutiveRuns struct {
	storedRange
	first, last int
}

// assessor is one call of assess.
type assessor struct {
	assessment
	objects *objects
	// consecutive has the runs of the packs whose indexes can be read, and unindexed the other packs.
	consecutive map[state.CopyID][]consecutiveRuns
	unindexed   []damagedPack
	gaps        []Gap
	patched     map[state.CopyID][]state.Piece
}

// assess finds the damaged packs of a span, and the offsets that they contained. It reads the index of each pack, and
// also the batches of the packs that are marked or that readsBatches selects.
//
// If a pack's index is lost, its offsets are found by elimination: they are those of the span's ranges that no other
// pack has.
func (o *objects) assess(ctx context.Context, c *contents, readsBatches func(pack) bool) (assessment, error) {
	a := assessor{objects: o, consecutive: map[state.CopyID][]consecutiveRuns{}, patched: map[state.CopyID][]state.Piece{}}
	packs := c.allPacks()
	width := smallRequests
	if slices.ContainsFunc(packs, readsBatches) {
		width = packRequests
	}
	buffers := make([][]byte, width)
	check := func(ctx context.Context, i int) (salvaged, error) {
		if readsBatches(packs[i]) || packs[i].Damaged {
			return o.checkBatches(ctx, packs[i], &buffers[i%width])
		}
		return o.salvage(ctx, packs[i], noRuns, &buffers[i%width])
	}
	seen := 0
	for s, err := range parallelInOrder(ctx, len(packs), width, check) {
		if err != nil {
			return assessment{}, err
		}
		if s.cause != nil {
			a.damaged = append(a.damaged, s.damagedPack)
		}
		if seen < len(c.Packs) {
			a.addPack(s)
		} else {
			a.addPatch(s)
		}
		seen++
	}
	a.compare(c)
	listed, _ := splitGaps(a.gaps, piecesOf(c.Ranges))
	a.repaired, a.lost = splitGaps(listed, a.patched)
	return a.assessment, nil
}

// checkBatches reads a whole pack. A run whose batches do not fit its offsets counts as damaged too.
func (o *objects) checkBatches(ctx context.Context, p pack, buffer *[]byte) (salvaged, error) {
	s, err := o.salvage(ctx, p, allRuns, buffer)
	for _, r := range s.intact {
		if err := r.check(); err != nil {
			s.cause = o.damaged(p.Name, err)
			s.broken = append(s.broken, indexedRun{storedRange: r.storedRange(), CRC: checksum(r.batches)})
		}
	}
	return s, err
}

func (a *assessor) addPack(s salvaged) {
	if s.cause != nil && len(s.broken) == 0 {
		a.unindexed = append(a.unindexed, s.damagedPack)
	}
	for _, r := range s.broken {
		l := Loss{Piece: r.Piece, Objects: []string{a.objects.key(s.Name)}, Cause: s.cause}
		a.gaps = append(a.gaps, Gap{Loss: l, Bytes: r.Bytes, crc: r.CRC, hasCRC: true})
	}
	for _, r := range s.indexed {
		list := a.consecutive[r.CopyID]
		if len(list) == 0 || list[len(list)-1].To != r.From {
			list = append(list, consecutiveRuns{Piece: r.Piece, first: len(a.unindexed)})
		}
		last := &list[len(list)-1]
		last.To = r.To
		last.Bytes += r.Bytes
		last.last = len(a.unindexed)
		a.consecutive[r.CopyID] = list
	}
}

func (a *assessor) addPatch(s salvaged) {
	for _, r := range s.indexed {
		if !slices.ContainsFunc(s.broken, func(broken indexedRun) bool { return broken.Piece == r.Piece }) {
			a.patched[r.CopyID] = append(a.patched[r.CopyID], r.Piece)
		}
	}
}

// compare finds the offsets of a span's ranges that no index has.
func (a *assessor) compare(c *contents) {
	for _, r := range c.Ranges {
		a.findHoles(c, r)
	}
	if len(a.unindexed) > 0 || c.Estimated {
		return
	}
	var actual contents
	for _, list := range a.consecutive {
		for _, s := range list {
			actual.Ranges = append(actual.Ranges, s.storedRange)
		}
	}
	a.inconsistent = !slices.Equal(actual.sorted().Ranges, c.sorted().Ranges)
}

func (a *assessor) findHoles(c *contents, r storedRange) {
	var found []state.Piece
	unaccounted := r.Bytes
	for _, s := range a.consecutive[r.CopyID] {
		if s.Overlaps(r.Piece) {
			found = append(found, s.Piece)
			unaccounted -= s.Bytes
		}
	}
	holes := r.Without(found)
	if len(holes) > 1 || c.Estimated {
		unaccounted = -1
	}
	for _, hole := range holes {
		l, explained := a.objects.lossOf(hole, a.unindexedAround(hole))
		if explained {
			a.gaps = append(a.gaps, Gap{Loss: l, Bytes: unaccounted})
		} else {
			a.inconsistent = true
		}
	}
}

// unindexedAround returns the packs without an index that are between the runs before and after a hole.
func (a *assessor) unindexedAround(hole state.Piece) []damagedPack {
	first := 0
	for _, s := range a.consecutive[hole.CopyID] {
		if s.From >= hole.To {
			return a.unindexed[first:s.first]
		}
		first = s.last
	}
	return a.unindexed[first:]
}

// dropExpired returns the parts of a span's gaps that a kept point may need. For an old span, those are the parts
// that the horizon needs (invariant 3). For a newer span, all gaps are returned.
func (o *objects) dropExpired(ctx context.Context, v *view, s Span, gaps []Gap) (needed []Gap, err error) {
	horizon := v.horizon().Number
	if s.Last > horizon || len(gaps) == 0 {
		return gaps, nil
	}
	oldest, err := o.point(ctx, v, horizon)
	if errors.Is(err, ErrDamaged) {
		return gaps, nil // Without that point, all may be needed.
	}
	if err != nil {
		return nil, err
	}
	needs := oldest.Needs()
	for _, g := range gaps {
		if part := needs.Of(g.Piece); !part.Empty() {
			needed = append(needed, g.within(part))
		}
	}
	return needed, nil
}

// Damage is a pack that is damaged or missing. It is an ErrDamaged.
type Damage struct {
	// Object is its key.
	Object string
	// Repaired has the pack's damaged offsets that a patch has, and Lost the others that a kept point may need. If
	// neighboring packs have all lost their indexes, it is unknown which had which offsets, and each is given them
	// all.
	Repaired, Lost []state.Piece

	cause error
}

func (d *Damage) Error() string { return d.cause.Error() }
func (d *Damage) Unwrap() error { return d.cause }

// damageOf describes each damaged pack of an assessment.
func (o *objects) damageOf(a assessment) (all []*Damage) {
	byKey := map[string]*Damage{}
	for _, p := range a.damaged {
		d := &Damage{Object: o.key(p.Name), cause: p.cause}
		byKey[d.Object] = d
		all = append(all, d)
	}
	for _, g := range a.repaired {
		for _, key := range g.Objects {
			byKey[key].Repaired = append(byKey[key].Repaired, g.Piece)
		}
	}
	for _, g := range a.lost {
		for _, key := range g.Objects {
			byKey[key].Lost = append(byKey[key].Lost, g.Piece)
		}
	}
	return all
}
