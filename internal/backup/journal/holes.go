package journal

import (
	"context"
	"errors"
	"slices"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// spanDamage is what a pass knows of the damage in one span.
type spanDamage struct {
	// packs has the damaged packs that the pass has met in the span, in order. countAtAdvance has the length that
	// packs had when each partition last advanced.
	packs          []damagedPack
	countAtAdvance map[state.PartitionID]int
	// confirmed is set if confirmDamage has shown that all damage so far is real, and not the effect of upkeep.
	confirmed bool
	// patches has the span's patches that have not been opened yet.
	patches []pack
	// patched has the runs of the opened patches that have not been tried yet.
	patched map[state.CopyID][]patchedRun
}

type patchedRun struct {
	state.Piece
	patch *openedPack
}

func (d *spanDamage) note(s salvaged) {
	if s.cause != nil {
		d.packs = append(d.packs, s.damagedPack)
		d.confirmed = false
	}
}

// candidates returns the damaged packs that may have contained the next offsets of a partition. If a pack's index is
// lost, its runs are unknown. But the runs of a copy ascend through the packs, so such a pack is ruled out once the
// partition has advanced after it was met.
func (d *spanDamage) candidates(id state.PartitionID) (packs []damagedPack) {
	for i, p := range d.packs {
		runsKnown := len(p.broken) > 0
		metSinceAdvance := i >= d.countAtAdvance[id]
		if runsKnown || metSinceAdvance {
			packs = append(packs, p)
		}
	}
	return packs
}

// patchOrSkip advances the read of a copy from its next offset to end, over offsets that the packs have not yielded.
// It yields those that the span's patches have, and reports the others as lost (invariant 6). It does nothing if the
// read has reached end, as it has in an intact journal.
func (p *pass) patchOrSkip(ctx context.Context, id state.CopyID, end kafka.Offset) error {
	piece := state.Piece{CopyID: id, To: end}
	if p.unread(piece).Empty() {
		return nil
	}
	if err := p.openPatches(ctx); err != nil {
		return err
	}
	candidates := p.damage.candidates(piece.PartitionID)
	for hole := p.unread(piece); !hole.Empty(); hole = p.unread(piece) {
		patched := p.damage.patched[hole.CopyID]
		var err error
		if i := slices.IndexFunc(patched, func(r patchedRun) bool { return r.Has(hole.From) }); i >= 0 {
			r := patched[i]
			p.damage.patched[hole.CopyID] = slices.Delete(patched, i, i+1)
			err = p.readPatched(ctx, r)
		} else {
			err = p.skip(ctx, hole.Within(hole.From, nextPatched(patched, hole)), candidates)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// nextPatched returns the first offset of a hole at which a patched run begins, or its end.
func nextPatched(patched []patchedRun, hole state.Piece) kafka.Offset {
	for _, r := range patched {
		if r.From > hole.From {
			hole.To = min(hole.To, r.From)
		}
	}
	return hole.To
}

// openPatches reads the indexes of the patches that may have the topics of the pass.
func (p *pass) openPatches(ctx context.Context) error {
	d := &p.damage
	if d.patched == nil {
		d.patched = map[state.CopyID][]patchedRun{}
	}
	for ; len(d.patches) > 0; d.patches = d.patches[1:] {
		if !d.patches[0].Topics.meets(p.topics) {
			continue
		}
		opened, err := p.objects.openPack(ctx, d.patches[0])
		if err := d.ignoreDamage(err); err != nil {
			return err
		}
		opened.body = nil // The caller of a read may change the bytes that it gets.
		for _, r := range opened.runs {
			d.patched[r.CopyID] = append(d.patched[r.CopyID], patchedRun{Piece: r.Piece, patch: &opened})
		}
	}
	return nil
}

// ignoreDamage returns the error of reading a patch, or nil if it is an ErrDamaged. The offsets of a damaged patch
// simply remain a hole. But upkeep may only have replaced the patch, so the damage must be confirmed again before
// that hole is reported.
func (d *spanDamage) ignoreDamage(err error) error {
	if !errors.Is(err, ErrDamaged) {
		return err
	}
	d.confirmed = false
	return nil
}

// readPatched yields a run of a patch, unless it is damaged.
func (p *pass) readPatched(ctx context.Context, r patchedRun) error {
	runs, err := p.objects.readRuns(ctx, *r.patch, func(piece state.Piece) bool { return piece == r.Piece }, new([]byte))
	if err != nil {
		return p.damage.ignoreDamage(err)
	}
	_, err = p.yieldConsecutive(r.patch.Name, runs)
	return err
}

// skip moves a partition past a hole that no patch has, and reports the hole as lost. If the hole begins in a loss of
// the plan, which has been reported already, skip moves only to the end of that loss. A hole that no damaged pack
// explains is an error (invariant 6).
func (p *pass) skip(ctx context.Context, hole state.Piece, candidates []damagedPack) error {
	for _, reported := range p.plan.lost[hole.CopyID] {
		if reported.Has(hole.From) {
			p.advance(hole.Within(hole.From, reported.To))
			return nil
		}
	}
	l, explained := p.objects.lossOf(hole, candidates)
	if !explained {
		return p.objects.holeError(p.point.Number, hole)
	}
	if !p.damage.confirmed {
		if err := p.reader.confirmDamage(ctx, p.view); err != nil {
			return err
		}
		p.damage.confirmed = true
	}
	if err := p.onLoss(l); err != nil {
		return err
	}
	p.advance(hole)
	return nil
}
