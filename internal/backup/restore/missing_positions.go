package restore

import (
	"barnabas/internal/backup/progress"
	"barnabas/internal/protocol/kafka"
)

// missingPositions chooses where a group starts in those partitions of a topic in which the point has no position
// (invariant 8). Without one, a group with auto.offset.reset=latest would skip the records that were waiting for it
// when the source failed.
type missingPositions struct {
	reader groupKey
	// unwanted is the result of state.State.UnwantedEnds. A share group has none: Apache Kafka also reports no start
	// offset when its share coordinator fails.
	unwanted []kafka.Offset
	// whole and recent count the partitions in which the group gets all records, and only the later ones.
	whole, recent int
}

// chooseStart returns the first offset that the group can have missed, and whether the partition has records from
// there on. If it has none, no offset is the best choice, because the group's own auto.offset.reset then decides.
func (m *missingPositions) chooseStart(partition int, extent progress.Extent) (start kafka.Offset, needed bool) {
	start = extent.LogStart
	if partition < len(m.unwanted) {
		start = max(start, min(m.unwanted[partition], extent.RecordsEnd))
	}
	switch {
	case start >= extent.RecordsEnd:
		return start, false
	case start > extent.LogStart:
		m.recent++
	default:
		m.whole++
	}
	return start, true
}

// describe warns about the offsets that were chosen.
func (m *missingPositions) describe(t *Topic) {
	if m.whole > 0 && m.reader.share {
		t.Warn("Share group %s had no start offset for %d of the partitions of topic %s, and gets all their restored records.", m.reader.group, m.whole, t.Source)
	} else if m.whole > 0 {
		t.Warn("Group %s had no offset for %d of the partitions of topic %s, and gets all their restored records.", m.reader.group, m.whole, t.Source)
	}
	if m.recent > 0 {
		t.Warn("Group %s had no offset for %d of the partitions of topic %s, and gets those of their records that are newer than its first commit in the topic. "+
			"If it needs older ones too, use barnabas group reset before you start it.", m.reader.group, m.recent, t.Source)
	}
}
