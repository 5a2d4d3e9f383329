package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// readPlan says which spans a read must open, and in which order. It is made from the ranges of the spans, without
// reading a pack.
//
// A read yields each partition in the order of its offsets, but those need not ascend through the journal: a new copy
// of a compacted partition is stored later than the copy before it, and has lower offsets. Only the offsets of one
// piece are sure to ascend. So a read makes one pass over the spans for the first piece of every partition, then one
// for the second, and so on.
type readPlan struct {
	pieces map[state.PartitionID][]plannedPiece
	// passes has the spans of each pass.
	passes [][]Span
	// crossingAborts has the aborted transactions that begin in an earlier span or piece than their marker. A read
	// meets their batches before it opens the span that lists the abort, so it must know them in advance. It finds
	// the other aborted transactions in the span that it is reading.
	crossingAborts aborts
	// damaged has the spans that could not be read, each in the form of a pack without an index. lost has the offsets
	// that no intact span lists, and that one of the damaged spans may have listed.
	damaged []damagedPack
	lost    map[state.CopyID][]Loss
}

type plannedPiece struct {
	state.Piece
	// foundUpTo is the offset up to which the spans so far list the piece, or up to which it is recorded as lost.
	// bytes is the estimated size of the listed offsets.
	foundUpTo kafka.Offset
	bytes     int64
}

// planRead finds the spans that have the partitions of a point from some offsets on. It fails if offsets
// are missing that no damaged span explains. The caller must pass the result to confirmDamagedSpans.
func (o *objects) planRead(ctx context.Context, v *view, p state.Point, from map[state.PartitionID]kafka.Offset) (*readPlan, error) {
	return o.planReadFrom(ctx, v, p, from, 0)
}

// planReadFrom is planRead, but ignores the spans whose First is below firstSpan.
func (o *objects) planReadFrom(ctx context.Context, v *view, p state.Point, from map[state.PartitionID]kafka.Offset, firstSpan int64) (*readPlan, error) {
	if err := v.checkKept(p.Number); err != nil {
		return nil, err
	}
	plan := &readPlan{pieces: map[state.PartitionID][]plannedPiece{}, crossingAborts: aborts{}, lost: map[state.CopyID][]Loss{}}
	var topics topicFilter
	for id, offset := range from {
		for pass, piece := range p.Restored(id, offset) {
			plan.pieces[id] = append(plan.pieces[id], plannedPiece{Piece: piece, foundUpTo: piece.From})
			topics.add(id.Topic)
			if pass == len(plan.passes) {
				plan.passes = append(plan.passes, nil)
			}
		}
	}
	spans := slices.DeleteFunc(v.spans(), func(span Span) bool { return span.First > p.Number || !span.Topics.meets(topics) })
	spans = slices.DeleteFunc(spans, func(span Span) bool { return span.First < firstSpan })
	download := func(ctx context.Context, i int) (openedSpan, error) { return o.openSpan(ctx, spans[i]) }
	for span, err := range parallelInOrder(ctx, len(spans), packRequests, download) {
		if err != nil {
			return nil, err
		}
		if span.damage != nil {
			plan.damaged = append(plan.damaged, damagedPack{reference: span.reference, Topics: span.Topics, cause: span.damage})
			continue
		}
		plan.noteCrossingAborts(span.contents.Aborted)
		plan.noteRanges(o, span.Span, span.contents.Ranges)
	}
	plan.crossingAborts.sort()
	return plan, plan.checkFound(o, p)
}

// openedSpan is a span with its contents, or with the ErrDamaged of its object.
type openedSpan struct {
	Span
	contents *contents
	damage   error
}

// openSpan returns only failures of the store as errors.
func (o *objects) openSpan(ctx context.Context, s Span) (openedSpan, error) {
	c, err := o.contentsOf(ctx, s)
	if errors.Is(err, ErrDamaged) {
		return openedSpan{Span: s, damage: err}, nil
	}
	return openedSpan{Span: s, contents: c}, err
}

// confirmDamagedSpans calls confirmDamage if the plan has spans that could not be read. Upkeep may only have replaced
// them, and the plan's losses are then not real.
func (r *Reader) confirmDamagedSpans(ctx context.Context, v *view, plan *readPlan) error {
	if len(plan.damaged) == 0 {
		return nil
	}
	return r.confirmDamage(ctx, v)
}

// skipTo records the offsets from piece.foundUpTo to end as lost, and moves piece.foundUpTo past them, if a damaged
// span may have listed them. Otherwise it changes nothing, and checkFound reports the hole.
func (plan *readPlan) skipTo(o *objects, piece *plannedPiece, end kafka.Offset) {
	hole := piece.Within(piece.foundUpTo, end)
	if hole.Empty() {
		return
	}
	if l, explained := o.lossOf(hole, plan.damaged); explained {
		l.AbortsUnknown = true
		plan.lost[hole.CopyID] = append(plan.lost[hole.CopyID], l)
		piece.foundUpTo = hole.To
	}
}

// losses returns the offsets of the damaged spans, in ascending order.
func (plan *readPlan) losses() []Loss {
	return sortLosses(slices.Concat(slices.Collect(maps.Values(plan.lost))...))
}

// pieceOf returns the piece that has the marker of an aborted transaction, or nil if the marker is not part of the
// read. Such an abort must be ignored. If the log was truncated below the marker, the old copy still has the marker,
// but the transaction may have committed in the new copy.
func (plan *readPlan) pieceOf(a abort) *plannedPiece {
	pieces := plan.pieces[a.PartitionID]
	for i := range pieces {
		if pieces[i].Copy == a.Copy && pieces[i].Has(a.Marker) {
			return &pieces[i]
		}
	}
	return nil
}

// noteCrossingAborts keeps those aborts of a span whose transactions begin before the span's part of their piece. It
// must be called before noteRanges moves foundUpTo past that part.
func (plan *readPlan) noteCrossingAborts(aborted []abort) {
	for _, a := range aborted {
		if piece := plan.pieceOf(a); piece != nil && a.First < piece.foundUpTo {
			plan.crossingAborts.add(a)
		}
	}
}

// noteRanges advances the pieces that a span's ranges continue, and adds the span to the passes of those pieces.
func (plan *readPlan) noteRanges(o *objects, span Span, ranges []storedRange) {
	inPass := make([]bool, len(plan.passes))
	for _, r := range ranges {
		for pass := range plan.pieces[r.PartitionID] {
			piece := &plan.pieces[r.PartitionID][pass]
			part := r.Within(piece.foundUpTo, piece.To)
			if r.Copy != piece.Copy || part.Empty() {
				continue
			}
			// If a hole comes before the range, the range counts only if skipTo moves past that hole.
			plan.skipTo(o, piece, part.From)
			if part.Has(piece.foundUpTo) {
				piece.foundUpTo = part.To
				piece.bytes += r.bytesIn(part)
				inPass[pass] = true
			}
		}
	}
	for pass := range plan.passes {
		if inPass[pass] {
			plan.passes[pass] = append(plan.passes[pass], span)
		}
	}
}

func (plan *readPlan) checkFound(o *objects, p state.Point) error {
	for _, pieces := range plan.pieces {
		for _, piece := range pieces {
			plan.skipTo(o, &piece, piece.To)
			if piece.foundUpTo < piece.To {
				return o.holeError(p.Number, piece.Within(piece.foundUpTo, piece.To))
			}
		}
	}
	return nil
}

var errHole = errors.New("some are in no pack")

// holeError returns the error for offsets of a point that the objects do not have, although none is damaged.
func (o *objects) holeError(point int64, missing state.Piece) error {
	return o.damaged("", fmt.Errorf("restore point %d has the %s, but %w", point, missing, errHole))
}

// Sizes estimates the stored bytes of each partition of a point that has any offsets to restore.
func (r *Reader) Sizes(ctx context.Context, p state.Point) (map[state.PartitionID]int64, error) {
	from := map[state.PartitionID]kafka.Offset{}
	for id := range p.Partitions {
		from[id] = 0
	}
	sizes := map[state.PartitionID]int64{}
	err := r.withView(ctx, func(v *view) error {
		plan, err := r.objects.planRead(ctx, v, p, from)
		if err == nil {
			err = r.confirmDamagedSpans(ctx, v, plan)
		}
		if err != nil {
			return err
		}
		for id, pieces := range plan.pieces {
			for _, piece := range pieces {
				sizes[id] += piece.bytes
			}
		}
		return nil
	})
	return sizes, err
}

// aborts has the aborted transactions of each producer in each partition.
type aborts map[producerKey][]Aborted

type producerKey struct {
	partition state.PartitionID
	producer  kafka.ProducerID
}

func (all aborts) add(a abort) {
	key := producerKey{partition: a.PartitionID, producer: a.Producer}
	all[key] = append(all[key], a.Aborted)
}

func (all aborts) sort() {
	for _, list := range all {
		slices.SortFunc(list, func(a, b Aborted) int { return cmp.Compare(a.Marker, b.Marker) })
	}
}

// has reports whether a producer's offset is in an aborted transaction. The lists must be sorted.
func (all aborts) has(key producerKey, offset kafka.Offset) bool {
	list := all[key]
	next, _ := slices.BinarySearchFunc(list, offset, func(a Aborted, offset kafka.Offset) int { return cmp.Compare(a.Marker, offset) })
	return next < len(list) && list[next].First <= offset
}
