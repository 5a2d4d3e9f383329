package ends

import (
	"cmp"
	"slices"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// Partition is what a promoted partition has of its source.
type Partition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Source is the id of the source's topic, and Point the restore point from which it was promoted.
	Source state.ID `json:"sourceTopicId"`
	Point  int64    `json:"point"`
	// The source's records are at the offsets from Start to End, exclusive. New records begin at Next.
	Start kafka.Offset `json:"start"`
	End   kafka.Offset `json:"end"`
	Next  kafka.Offset `json:"next"`
	// LeftOut has the transactions below End that the point leaves out, and Gaps what damage of the backup has cost.
	LeftOut []Transaction `json:"leftOut,omitempty"`
	Gaps    []Range       `json:"gaps,omitempty"`
	// Copy is the backup's last copy of the partition, or zero. Another one means that the log may have changed below End.
	Copy state.Copy `json:"copy,omitempty"`
	// Uncopied is set if the backup has no records of the partition. End is then the source's end at the point.
	Uncopied bool `json:"uncopied,omitempty"`
}

// Transaction stands for all transactional records of a producer from an offset on.
type Transaction struct {
	Producer kafka.ProducerID `json:"producer"`
	First    kafka.Offset     `json:"first"`
}

// Range is the offsets from From to To, exclusive.
type Range struct {
	From kafka.Offset `json:"from"`
	To   kafka.Offset `json:"to"`
}

// Of returns the end of a partition that is promoted from a point, without a margin and without gaps.
func Of(point state.Point, id state.PartitionID) Partition {
	topic := point.Topics[id.Topic]
	saved := point.Partitions[id]
	p := Partition{Topic: topic.Name, Partition: id.Partition, Source: id.Topic, Point: point.Number, Start: saved.Start, End: max(saved.Start, saved.End)}
	if topic.Kind != state.Copied {
		p.Uncopied = true
		p.End = max(p.End, saved.Wanted)
	}
	p.Next = max(p.End, saved.Issued)
	if len(saved.Extents) > 0 {
		p.Copy = saved.Extents[len(saved.Extents)-1].Copy
	}
	for _, t := range saved.Transactions {
		if !t.Included {
			p.LeftOut = append(p.LeftOut, Transaction{Producer: t.Producer, First: t.First})
		}
	}
	return p
}

// SourceID names the partition at the source.
func (p Partition) SourceID() state.PartitionID {
	return state.PartitionID{Topic: p.Source, Partition: p.Partition}
}

// Compare orders partitions by their topic's name, and then by their number.
func (p Partition) Compare(other Partition) int {
	return cmp.Or(cmp.Compare(p.Topic, other.Topic), cmp.Compare(p.Partition, other.Partition))
}

// Lacks reports whether the promoted partition lacks the source's record at an offset. The producer is
// kafka.NoProducerID unless the record is part of a transaction.
func (p Partition) Lacks(offset kafka.Offset, producer kafka.ProducerID) bool {
	if p.Uncopied || offset >= p.End {
		return true
	}
	isLeftOut := slices.ContainsFunc(p.LeftOut, func(t Transaction) bool { return t.Producer == producer && offset >= t.First })
	isInGap := slices.ContainsFunc(p.Gaps, func(gap Range) bool { return gap.From <= offset && offset < gap.To })
	return isLeftOut || isInGap
}

// FirstLacking returns the lowest offset at which the source can have a record that the promoted partition lacks.
// The source had deleted those below Start before the point.
func (p Partition) FirstLacking() kafka.Offset {
	if p.Uncopied {
		return p.Start
	}
	first := p.End
	for _, t := range p.LeftOut {
		first = min(first, t.First)
	}
	for _, gap := range p.Gaps {
		first = min(first, gap.From)
	}
	return max(first, p.Start)
}

// Promoted is what the promotions of a cluster have taken over from its source.
type Promoted struct {
	// SourceCluster is the id of the source.
	SourceCluster string
	// Takes reports whether a promotion has taken over a topic's name. One of the whole cluster takes all that it
	// does not exclude, also those that the source uses later.
	Takes func(name string) bool
	// Partitions has the promoted partitions. All records of any other partition under a taken name are lacking.
	Partitions map[state.PartitionID]Partition
	// Deleted is true for the topics that were promoted after their deletion at the source.
	Deleted map[state.ID]bool
	// EndsUnknown reports whether a name was taken by a promotion whose ends are not known.
	EndsUnknown func(name string) bool
}

// EndOf returns the end of a partition of the source, which is at offset 0 if it was never promoted.
func (p Promoted) EndOf(name string, id state.PartitionID) Partition {
	if end, found := p.Partitions[id]; found {
		return end
	}
	return Partition{Topic: name, Partition: id.Partition, Source: id.Topic}
}
