package state

import (
	"cmp"
	"fmt"
	"slices"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// CopyID names a copy of a partition.
type CopyID struct {
	PartitionID
	Copy Copy `json:"copy"`
}

// Piece is the offsets of a copy from From to To, which is exclusive. A batch belongs to the piece
// that has its last offset.
type Piece struct {
	CopyID
	From kafka.Offset `json:"from"`
	To   kafka.Offset `json:"to"`
}

// NoCopy stands for offsets that are between a partition's Start and End, but in none of its extents. They are never
// stored.
const NoCopy Copy = -1

func (p Piece) String() string {
	return fmt.Sprintf("offsets %d to %d of partition %d of the topic with the id %s (copy %d)", p.From, p.To-1, p.Partition, p.Topic, p.Copy)
}

// NameOf returns the name of a topic, which may be deleted, or "" if the state does not know it.
func (s *State) NameOf(topic ID) string { return cmp.Or(s.Topics[topic].Name, s.Deleted[topic].Name) }

// Describe is Piece.String with the name of the topic, if the state knows it.
func (s *State) Describe(p Piece) string {
	name := s.NameOf(p.Topic)
	if name == "" {
		return p.String()
	}
	return fmt.Sprintf("offsets %d to %d of partition %d of topic %s", p.From, p.To-1, p.Partition, name)
}

// Empty reports whether the piece has no offset.
func (p Piece) Empty() bool { return p.From >= p.To }

// Has reports whether the piece has an offset.
func (p Piece) Has(offset kafka.Offset) bool { return p.From <= offset && offset < p.To }

// Overlaps reports whether two pieces share an offset of one copy.
func (p Piece) Overlaps(other Piece) bool {
	return p.CopyID == other.CopyID && !p.Within(other.From, other.To).Empty()
}

// Within returns the part of the piece between two offsets. It may be empty.
func (p Piece) Within(from, to kafka.Offset) Piece {
	p.To = min(p.To, to)
	p.From = min(max(p.From, from), p.To)
	return p
}

// Without returns the parts of the piece that none of some others has, in ascending order. None is empty.
// The others are of the same copy, and in any order.
func (p Piece) Without(others []Piece) (rest []Piece) {
	for _, other := range sorting.SortedFunc(slices.Values(others), func(a, b Piece) int { return cmp.Compare(a.From, b.From) }) {
		if other.Empty() {
			continue
		}
		if before := p.Within(p.From, other.From); !before.Empty() {
			rest = append(rest, before)
		}
		p = p.Within(other.To, p.To)
	}
	if !p.Empty() {
		rest = append(rest, p)
	}
	return rest
}

// Restored returns the pieces that a restore reads for a partition, from an offset on and in
// ascending order. None is empty. Only a Copied topic has any.
func (s *State) Restored(id PartitionID, from kafka.Offset) []Piece {
	p := s.Partitions[id]
	if s.Topics[id.Topic].Kind != Copied {
		return nil
	}
	unassigned := Piece{PartitionID: id, Copy: NoCopy, From: p.Start, To: p.End}
	if len(p.Extents) > 0 {
		unassigned.To = p.Extents[0].From
	}
	var restored []Piece
	for _, piece := range append([]Piece{unassigned}, p.extentPieces(id)...) {
		if part := piece.Within(from, p.End); !part.Empty() {
			restored = append(restored, part)
		}
	}
	return restored
}

// extentPieces returns a piece for each extent, from Start to the end of the stored batches.
func (p Partition) extentPieces(id PartitionID) []Piece {
	pieces := make([]Piece, len(p.Extents))
	for i, extent := range p.Extents {
		to := max(extent.From, p.End, p.Progress.Copied)
		if i+1 < len(p.Extents) {
			to = p.Extents[i+1].From
		}
		piece := Piece{PartitionID: id, Copy: extent.Copy, From: extent.From, To: to}
		pieces[i] = piece.Within(p.Start, to)
	}
	return pieces
}

// InUse returns the part of a piece that the partition's extents have. It may be empty.
func (p Partition) InUse(piece Piece) Piece {
	for _, extent := range p.extentPieces(piece.PartitionID) {
		if extent.Copy == piece.Copy {
			return piece.Within(extent.From, extent.To)
		}
	}
	return piece.Within(piece.To, piece.To)
}

// Growing returns the pieces of the copies that later rounds continue: that of the last extent, and
// that of an unfinished copy. They may be empty.
func (p Partition) Growing(id PartitionID) []Piece {
	pieces := p.extentPieces(id)
	return append(pieces[max(0, len(pieces)-1):], p.unfinishedPieces(id)...)
}

// unfinishedPieces returns all of a copy that has not taken effect.
func (p Partition) unfinishedPieces(id PartitionID) []Piece {
	recopy := p.Progress.Recopy
	if recopy == nil {
		return nil
	}
	return []Piece{{PartitionID: id, Copy: recopy.Copy, To: recopy.Next}}
}

// Needs has the stored offsets that a point restores or is still copying, for each copy that it names.
// A later point can name only these, and offsets that are stored later.
type Needs map[CopyID]Piece

// Needs returns what the state needs.
func (s *State) Needs() Needs {
	needs := make(Needs, len(s.Partitions))
	for id, p := range s.Partitions {
		for _, piece := range append(p.extentPieces(id), p.unfinishedPieces(id)...) {
			if other, found := needs[piece.CopyID]; found {
				piece.From = min(piece.From, other.From)
				piece.To = max(piece.To, other.To)
			}
			needs[piece.CopyID] = piece
		}
	}
	return needs
}

// Of returns the needed part of a piece. It may be empty.
func (n Needs) Of(p Piece) Piece {
	needed := n[p.CopyID]
	return p.Within(needed.From, needed.To)
}
