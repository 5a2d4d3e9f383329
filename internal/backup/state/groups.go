package state

import "barnabas/internal/protocol/kafka"

// ConfiguredGroups returns the groups that have a configuration, with nothing else of them.
func (s *State) ConfiguredGroups() map[string]Group {
	groups := map[string]Group{}
	for id, group := range s.Groups {
		if len(group.Configs) > 0 {
			groups[id] = Group{Configs: group.Configs}
		}
	}
	return groups
}

// UnwantedEnds returns, by partition, an offset below which a consumer group cannot have missed a record of a topic. It
// returns nil if the group may want all records, and lacks the partitions that were added later.
//
// librdkafka, sarama and kafka-go commit only the partitions from which they have got a record. So a group that began
// at the log end has no offset in a quiet partition, and never wanted the records that were there before it. A backup
// does not see auto.offset.reset. But a group that has not passed its FirstEnds in the other partitions is still
// reading older records, and may just not have come to this one.
func (s *State) UnwantedEnds(group string, topic ID) []kafka.Offset {
	ends := s.Groups[group].FirstEnds[topic]
	if s.IsBehind(group, topic, ends) {
		return nil
	}
	return ends
}

// IsBehind reports whether a consumer group has an offset in a topic that is below the end of its partition in ends.
// One offset does not count, because most clients stay below the marker of the last transaction.
func (s *State) IsBehind(group string, topic ID, ends []kafka.Offset) bool {
	for number, end := range ends {
		position, committed := s.Positions[PositionKey{Group: group, Topic: topic, Partition: int32(number)}]
		if committed && position.Offset+1 < end {
			return true
		}
	}
	return false
}
