package journal

import (
	"context"
	"errors"
	"slices"

	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
)

// Loss is offsets that only damaged or missing objects have.
type Loss struct {
	state.Piece
	// Objects has the keys of the first maxLossObjects objects that may have contained the offsets. Cause is the
	// ErrDamaged of the first.
	Objects []string
	Cause   error
	// AbortsUnknown is set if the list of the transactions that were aborted at these offsets is lost
	// too. Their earlier batches then count as committed.
	AbortsUnknown bool
}

// maxLossObjects limits Loss.Objects.
const maxLossObjects = 8

func sortLosses(losses []Loss) []Loss {
	sorting.SortFunc(losses, func(a, b Loss) int { return comparePieces(a.Piece, b.Piece) })
	return losses
}

// damagedPack is a pack that is not as it was written.
type damagedPack struct {
	pack
	// cause is an ErrDamaged.
	cause error
	// broken has the runs that were read, and are damaged. It is empty if the index cannot be read.
	broken []indexedRun
}

// mayHaveContained reports whether the damage can explain a hole.
func (d damagedPack) mayHaveContained(hole state.Piece) bool {
	if len(d.broken) == 0 {
		return d.Topics.has(hole.Topic)
	}
	return slices.ContainsFunc(d.broken, func(r indexedRun) bool { return r.Overlaps(hole) })
}

// lossOf returns a hole as a loss of the candidates that may have contained it, and reports whether there is any.
func (o *objects) lossOf(hole state.Piece, candidates []damagedPack) (Loss, bool) {
	l := Loss{Piece: hole}
	for _, d := range candidates {
		if len(l.Objects) == maxLossObjects || !d.mayHaveContained(hole) {
			continue
		}
		if l.Cause == nil {
			l.Cause = d.cause
		}
		l.Objects = append(l.Objects, o.key(d.Name))
	}
	return l, l.Cause != nil
}

// salvaged is what could be read of a pack. Its cause is nil if the index and all wanted runs were intact.
type salvaged struct {
	damagedPack
	// indexed has all its runs, or none if the index cannot be read. intact has those that were wanted and are intact.
	indexed []indexedRun
	intact  []run
}

// salvage reads the wanted runs of a pack, as far as they are intact. Damage is part of the result, and only a
// failure of the store is an error. A pack that seems damaged is read a second time, because the bytes may have been
// corrupted in transit and not in the store.
func (o *objects) salvage(ctx context.Context, p pack, wanted func(state.Piece) bool, buffer *[]byte) (salvaged, error) {
	s, err := o.salvageOnce(ctx, p, wanted, buffer)
	if err != nil || s.cause == nil {
		return s, err
	}
	return o.salvageOnce(ctx, p, wanted, buffer)
}

func (o *objects) salvageOnce(ctx context.Context, p pack, wanted func(state.Piece) bool, buffer *[]byte) (salvaged, error) {
	s := salvaged{pack: p}
	opened, err := o.openPack(ctx, p)
	if err == nil {
		s.indexed = opened.runs
		s.intact, err = o.readRuns(ctx, opened, wanted, buffer)
	}
	if !errors.Is(err, ErrDamaged) {
		return s, err
	}
	s.cause = err
	intact := map[state.Piece]bool{}
	for _, r := range s.intact {
		intact[r.Piece] = true
	}
	for _, r := range s.indexed {
		if wanted(r.Piece) && !intact[r.Piece] {
			s.broken = append(s.broken, r)
		}
	}
	return s, nil
}

func allRuns(state.Piece) bool { return true }
func noRuns(state.Piece) bool  { return false }

// piecesOf groups ranges by their copies.
func piecesOf(ranges []storedRange) map[state.CopyID][]state.Piece {
	pieces := map[state.CopyID][]state.Piece{}
	for _, r := range ranges {
		pieces[r.CopyID] = append(pieces[r.CopyID], r.Piece)
	}
	return pieces
}
