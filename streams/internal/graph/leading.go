package graph

import (
	"slices"

	"barnabas/streams/internal/task"
)

// leading returns the sources of the tables whose rows a task may take ahead of the records that look them up.
// Each has the sources that must stay in time order with it, itself included. A table is left out if a repartition
// topic is among those, because its records have no time order to keep.
func (s *Subtopology) leading(matches Matches) map[task.Topic][]task.Topic {
	leading := map[task.Topic][]task.Topic{}
	ties := s.ties()
	for _, n := range s.Nodes {
		if n.Source == nil || len(n.Source.Updates) == 0 {
			continue
		}
		var tied []task.Topic
		for _, source := range tiedTo(n, ties) {
			tied = append(tied, source.topics(matches)...)
		}
		if slices.ContainsFunc(tied, func(topic task.Topic) bool { return topic.Internal }) {
			continue
		}
		for _, topic := range n.topics(matches) {
			leading[topic] = tied
		}
	}
	return leading
}

// ties returns the sets of sources on whose order the results of a node depend.
func (s *Subtopology) ties() (ties [][]*Node) {
	for _, m := range s.Meetings() {
		if !m.Node.ignoresLaterRows() {
			ties = append(ties, slices.Concat(m.Inputs, m.Tables))
		}
	}
	return ties
}

// ignoresLaterRows reports whether a node is a lookup that finds the same rows however far its table is ahead.
func (n *Node) ignoresLaterRows() bool {
	forgets := func(s *task.StoreSpec) bool { return !s.KeepsEarlier && !s.Global }
	return n.LooksUp && n.Parents[0].repartitioned() && !slices.ContainsFunc(n.Stores, forgets)
}

// tiedTo returns a source and all those that a chain of ties connects with it.
func tiedTo(source *Node, ties [][]*Node) []*Node {
	tied := []*Node{source}
	for i := 0; i < len(tied); i++ {
		for _, tie := range ties {
			if slices.Contains(tie, tied[i]) {
				tied = union(tied, tie)
			}
		}
	}
	return tied
}
