package standby

import (
	"slices"

	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
)

// A restore point has only the start offset of a share group, and the group gets all records from there on. But
// the start offset can trail the acknowledgements: Apache Kafka 4.4 shows a start offset of 0 with a lag of 0 for a
// group that has accepted everything and stopped. A planned promotion sees the lag, so it can tell the cases apart.

// drainedShares returns the positions of the share groups that have finished all records of a partition.
func (s *sourceState) drainedShares() map[state.PositionKey]bool {
	drained := map[state.PositionKey]bool{}
	for p, lag := range s.shareLags {
		if t, selected := s.topics[p.Topic]; selected && lag == 0 {
			drained[state.PositionKey{Group: p.group, Topic: state.ID(t.ID), Partition: p.Partition, Share: true}] = true
		}
	}
	return drained
}

// repeatingShareGroups returns the share groups that have finished records above their start offsets, except
// where the promotion has moved them to the end.
func (s *sourceState) repeatingShareGroups(moved map[state.PositionKey]bool) (groups []string) {
	for p, lag := range s.shareLags {
		start, started := s.positions[p]
		end, selected := s.ends[p.TopicPartition]
		key := state.PositionKey{Group: p.group, Topic: state.ID(s.topics[p.Topic].ID), Partition: p.Partition, Share: true}
		lagIsKnown := started && selected && lag >= 0
		hasFinishedSome := lagIsKnown && lag < end-start
		if hasFinishedSome && !moved[key] {
			groups = append(groups, p.group)
		}
	}
	sorting.Sort(groups)
	return slices.Compact(groups)
}
