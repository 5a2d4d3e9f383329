package restore

import (
	"context"
	"fmt"
	"slices"

	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// MaxOffsetMargin is the largest Options.OffsetMargin. Every 2^31 unused offsets take a segment.
const MaxOffsetMargin int64 = 1_000_000_000_000

// EstimatedMargin as Options.OffsetMargin gives each topic a margin that follows its rate.
const EstimatedMargin int64 = -1

// planMargins decides how many offsets each partition leaves unused above its highest known end
// (invariant 13). The lost cluster has issued offsets that the backup never saw. Suppose that the backup
// ends at 100, and a reader has stored 150 outside Kafka. If new records began at 100, it would skip 50 of them.
//
// There is no margin unless the user asks for one, because no gap at the end of a log suits every reader. A
// program that loads a topic until it gets the record just below the end offset would wait for a new record.
func (r *resolution) planMargins(ctx context.Context) error {
	if r.NewOffsets {
		return nil
	}
	topics := r.topicsWithMargin()
	margins, err := r.chooseMargins(ctx, topics)
	if err != nil {
		return archive.SourceError(err)
	}
	ends, err := r.endsOfEarlierRun(ctx, topics)
	if err != nil {
		return fmt.Errorf("read the log ends of the topics that an earlier run has begun: %w", err)
	}
	for _, t := range topics {
		r.setMargins(t, margins[t], ends)
	}
	return nil
}

// topicsWithMargin returns the topics that take a margin, and are still to be imported.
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
		return t.method == byImport && !isInternal(named)
	}
}

// chooseMargins returns the margin of each topic that gets one.
func (r *resolution) chooseMargins(ctx context.Context, topics []*Topic) (map[*Topic]kafka.Offset, error) {
	given := r.options.OffsetMargin
	switch {
	case given == nil || len(topics) == 0:
		return nil, nil
	case *given != EstimatedMargin:
		margins := map[*Topic]kafka.Offset{}
		for _, t := range topics {
			margins[t] = kafka.Offset(*given)
		}
		return margins, nil
	case !r.point.IsOfContinuousBackup():
		r.Problem("--offset-margin auto needs a point of barnabas backup, because those of cluster backup show no rate. Give a number of offsets.")
		return nil, nil
	}
	return r.estimateMargins(ctx, topics)
}

// isRenamed reports whether the restore makes a copy under another name, of which nobody has stored offsets.
func (r *resolution) isRenamed() bool {
	return slices.ContainsFunc(r.Topics, func(t *Topic) bool { return t.Name != t.Source })
}

// endsOfEarlierRun returns the log ends of those topics that an interrupted run of this restore has created.
func (r *resolution) endsOfEarlierRun(ctx context.Context, topics []*Topic) (map[kafka.TopicPartition]kafka.Offset, error) {
	begun := slices.DeleteFunc(slices.Clone(topics), func(t *Topic) bool {
		return r.earlier[t.Name] != earlierRun{Origin: r.plannedOrigin(t), method: byImport}
	})
	if len(begun) == 0 || r.options.Rules.ignoresLogEnds {
		return nil, nil
	}
	target, err := importer.Open(ctx, r.options.Cluster, targetPartitions(begun))
	if err != nil {
		return nil, err
	}
	defer target.Close()
	return target.Ends(), nil
}

// setMargins gives a margin to each partition of a topic. ends has the log ends that an interrupted run has left.
//
// An estimated margin grows with the age of the point, so a second run computes a larger one than the first. A
// partition that the first run has already ended with a gap keeps that end nevertheless. Groups may have been
// placed there, and kafka-go cannot read a log in which a second gap follows the first.
func (r *resolution) setMargins(t *Topic, margin kafka.Offset, ends map[kafka.TopicPartition]kafka.Offset) {
	t.margins = map[int32]kafka.Offset{}
	for number := range int32(t.Partitions) {
		saved := r.point.Partitions[t.partitionID(number)]
		end := ends[kafka.TopicPartition{Topic: t.Name, Partition: number}]
		t.margins[number] = margin
		if endsWithGap := end > max(saved.Start, saved.End); endsWithGap && end >= t.issued[number] {
			t.margins[number] = end - t.issued[number]
		}
		t.Margin = max(t.Margin, int64(t.margins[number]))
	}
}
