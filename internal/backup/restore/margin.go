package restore

import (
	"context"
	"slices"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
)

// MaxOffsetMargin is the largest Options.OffsetMargin. Every 2^31 unused offsets take a segment.
const MaxOffsetMargin int64 = 1_000_000_000_000

// EstimatedMargin as Options.OffsetMargin gives each topic a margin that follows its rate. That is also the default.
const EstimatedMargin int64 = -1

// planMargins decides how many offsets each partition leaves unused above its highest known end
// (invariant 13). The lost cluster has issued offsets that the backup never saw. Suppose that the backup
// ends at 100, and a reader has stored 150 outside Kafka. If new records began at 100, it would skip 50 of them.
//
// The margin is the default, because nobody can know all such readers, and it cannot be added later. Brokers leave
// it out with the first new record, so the log has no gap at its end, at which some programs would wait.
func (r *resolution) planMargins(ctx context.Context) error {
	if r.NewOffsets {
		return nil
	}
	margins, err := r.chooseMargins(ctx, r.topicsWithMargin())
	for t, margin := range margins {
		t.Margin = int64(margin)
	}
	return archive.SourceError(err)
}

// topicsWithMargin returns the topics that take a margin, and are still to be restored.
func (r *resolution) topicsWithMargin() []*Topic {
	takesMargin := r.takesMargin()
	return slices.DeleteFunc(slices.Clone(r.Topics), func(t *Topic) bool { return !takesMargin(t) || r.earlier[t.Name].finished })
}

// takesMargin returns a function that reports whether a topic can have a margin, and would be helped by one.
//
// The registry and Connect read their topics from the start. A Streams application notices that its local state is
// newer than the restored changelog because its checkpoint is past the log end, and a margin would hide that. A
// repartition topic needs none, because its only positions are the group's committed offsets, which are restored with it.
func (r *resolution) takesMargin() func(*Topic) bool {
	isInternal := archive.InternalTopics(r.point.Point)
	return func(t *Topic) bool {
		named := state.Topic{Name: t.Name, Role: t.saved.Role}
		return t.method != byProducer && !isInternal(named)
	}
}

// chooseMargins returns the margin of each topic that gets one.
func (r *resolution) chooseMargins(ctx context.Context, topics []*Topic) (map[*Topic]kafka.Offset, error) {
	given := r.options.OffsetMargin
	needsNone := r.options.Rules.sourceHasStopped || r.isRenamed()
	if len(topics) == 0 || (given == nil && needsNone) {
		return nil, nil
	}
	if r.options.estimatesMargin() {
		return r.estimateMargins(ctx, topics)
	}
	margins := map[*Topic]kafka.Offset{}
	for _, t := range topics {
		margins[t] = kafka.Offset(*given)
	}
	return margins, nil
}

func (o *Options) estimatesMargin() bool {
	return o.OffsetMargin == nil || *o.OffsetMargin == EstimatedMargin
}

// isRenamed reports whether the restore makes a copy under another name, of which nobody has stored offsets.
func (r *resolution) isRenamed() bool {
	return slices.ContainsFunc(r.Topics, func(t *Topic) bool { return t.Name != t.Source })
}

// nextOffset returns the offset of the first new record of a partition (invariants 10 and 13).
func (t *Topic) nextOffset(partition int32) kafka.Offset {
	end := t.extents[partition].End
	switch t.method {
	case byImport:
		return max(end, t.issued[partition]+kafka.Offset(t.Margin))
	case bySegments:
		return end + kafka.Offset(t.Margin) // Its last segment reaches the highest known end.
	}
	return end
}

// adoptLogEnds takes in the log ends that an interrupted run has left. A run of 0.5 has appended the unused offsets
// at once, and may have placed groups after them. A schema registry's log has records there, and not a gap.
func (t *Topic) adoptLogEnds(ends map[kafka.TopicPartition]kafka.Offset) {
	if len(t.schemaIDs) > 0 {
		return
	}
	for number := range t.extents {
		extent := &t.extents[number]
		extent.End = max(extent.End, ends[kafka.TopicPartition{Topic: t.Name, Partition: int32(number)}])
	}
}

// issuedIn returns the highest offset that each partition of a topic is known to have reached at a point. If the
// topic was itself restored, that includes a margin which its log has not reached yet. Readers may still be in it.
func issuedIn(point state.Point, id state.ID) map[int32]kafka.Offset {
	issued := map[int32]kafka.Offset{}
	gaps := gapsIn(point, id)
	for number := range point.Topics[id].Partitions {
		saved := point.Partitions[state.PartitionID{Topic: id, Partition: number}]
		issued[number] = max(archive.IssuedBy(saved), gaps[number].End())
	}
	return issued
}

// gapsIn returns the offsets that earlier restores have left unused in a topic of a point.
func gapsIn(point state.Point, id state.ID) offsetgap.Topic {
	return offsetgap.Decode(kafka.UUID(id), point.Topics[id].Configs[kafka.RestoreGapsKey]).Gaps
}
