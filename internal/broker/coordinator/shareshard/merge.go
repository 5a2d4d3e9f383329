package shareshard

import (
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"
)

// normalize returns batches in the form of invariant 1. They may come in any order and may
// overlap, but none is empty. A list that has the form already is returned as it is.
func normalize(batches []sharestate.Batch, start kafka.Offset) []sharestate.Batch {
	if isNormal(batches, start) {
		return batches
	}
	if len(batches) == 1 {
		return merge(batches, nil, start)
	}
	half := len(batches) / 2
	return merge(normalize(batches[:half], start), normalize(batches[half:], start), start)
}

func isNormal(batches []sharestate.Batch, start kafka.Offset) bool {
	for i, b := range batches {
		if b.First < start || (i > 0 && (b.First <= batches[i-1].Last || continues(batches[i-1], b))) {
			return false
		}
	}
	return true
}

// continues reports whether next, which lies above b, extends it without a gap or a change.
func continues(b, next sharestate.Batch) bool {
	return b.Last == next.First-1 && b.State == next.State && b.Count == next.Count
}

// outranks reports whether a wins where it overlaps b (invariant 2).
func outranks(a, b sharestate.Batch) bool {
	if a.Count != b.Count {
		return a.Count > b.Count
	}
	return a.State > b.State
}

// merge combines two sorted lists without inner overlaps into a new one, from start on.
// It takes time in proportion to their lengths, whatever the number of offsets.
func merge(a, b []sharestate.Batch, start kafka.Offset) []sharestate.Batch {
	var out []sharestate.Batch
	for from := start; ; {
		a = dropBelow(a, from)
		b = dropBelow(b, from)
		if len(a)+len(b) == 0 {
			return out
		}
		piece := firstPiece(a, b, from)
		switch n := len(out); {
		case n == 0:
			out = append(make([]sharestate.Batch, 0, len(a)+len(b)), piece)
		case continues(out[n-1], piece):
			out[n-1].Last = piece.Last
		default:
			out = append(out, piece)
		}
		from = piece.Last + 1
		if from < piece.Last { // the piece ends at the highest offset
			return out
		}
	}
}

func dropBelow(batches []sharestate.Batch, from kafka.Offset) []sharestate.Batch {
	for len(batches) > 0 && batches[0].Last < from {
		batches = batches[1:]
	}
	return batches
}

// firstPiece returns the lowest range from an offset on in which neither list changes.
// At least one list has a batch, and no batch ends below from.
func firstPiece(a, b []sharestate.Batch, from kafka.Offset) sharestate.Batch {
	if len(a) == 0 || (len(b) > 0 && b[0].First < a[0].First) {
		return firstPiece(b, a, from)
	}
	piece := a[0]
	piece.First = max(piece.First, from)
	if len(b) == 0 {
		return piece
	}
	other := b[0]
	if other.First > piece.First {
		piece.Last = min(piece.Last, other.First-1)
		return piece
	}
	piece.Last = min(piece.Last, other.Last)
	if outranks(other, piece) {
		piece.State = other.State
		piece.Count = other.Count
	}
	return piece
}
