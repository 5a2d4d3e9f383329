package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
)

// unusedOffsets returns the gaps of the restored topic: those that earlier restores have left in its
// source, and the one between the last restored record and the first new one.
func (t *Topic) unusedOffsets() offsetgap.Topic {
	earlier := offsetgap.Decode(kafka.UUID(t.id), t.saved.Configs[kafka.RestoreGapsKey]).Gaps
	gaps := offsetgap.Topic{}
	for number, extent := range t.extents {
		kept := earlier[int32(number)].Within(extent.LogStart, extent.RecordsEnd)
		for _, lost := range t.skipped.lost[int32(number)] {
			kept = kept.With(offsetgap.Range{First: max(lost.From, extent.LogStart), End: lost.To})
		}
		gaps[int32(number)] = kept.With(offsetgap.Range{First: extent.RecordsEnd, End: t.nextOffset(int32(number))})
	}
	return gaps
}

// describeOffsets returns the gaps of the restored topic, and which records it shares with its source.
func (t *Topic) describeOffsets() offsetgap.Restore {
	described := offsetgap.Restore{Gaps: t.unusedOffsets(), Source: kafka.UUID(t.id), Shared: map[int32]kafka.Offset{}}
	for number, extent := range t.extents {
		described.Shared[int32(number)] = extent.RecordsEnd
		if extent.Diverged >= 0 {
			described.Source = kafka.UUID{}
		}
	}
	return described
}

// countOffsets returns the number of offsets of the topic that can hold a restored record.
func (t *Topic) countOffsets() (count int64) {
	gaps := t.unusedOffsets()
	for number, extent := range t.extents {
		count += gaps[int32(number)].Count(extent.LogStart, extent.RecordsEnd)
	}
	return count
}

// storeUnusedOffsets records the gaps of a topic whose log ends are final, so that tools do not count
// them as lag, and sinks recognize the records that they have written. Both work without them, so the
// restore goes on if the target is too old to know the key, or the user may not set it.
func (e *execution) storeUnusedOffsets(ctx context.Context, t *Topic) error {
	if t.method == byProducer {
		return nil // Its records have new offsets, without gaps.
	}
	text := t.describeOffsets().Encode(e.targetID(t))
	if text == "" {
		return nil
	}
	err := e.options.Cluster.Admin.AlterConfigs(ctx, client.ConfigChanges{client.TopicConfigs(t.Name): {client.Set(kafka.RestoreGapsKey, text)}})
	if err == nil || errors.Is(err, kerr.InvalidConfig) || errors.Is(err, client.ErrTopicAuthorization) {
		return nil
	}
	return fmt.Errorf("record its unused offsets: %w", err)
}

// importEnd returns where the records that a partition shares with its source end, and where new ones begin.
func (t *Topic) importEnd(partition int32) offsetgap.End {
	extent := t.extents[partition]
	end := offsetgap.End{Records: extent.RecordsEnd, Next: t.nextOffset(partition)}
	if t.method == bySegments && extent.Diverged >= 0 {
		end.Records = min(end.Records, extent.Diverged)
	}
	return end
}

// endsAtATime is how many partitions get their ends with one request. The controller limits its records.
const endsAtATime = 1000

// storeImportEnds records for the brokers where the imported records of a held topic end, and where new ones begin.
func storeImportEnds(ctx context.Context, admin *client.Admin, t *Topic) error {
	var changes []client.ConfigChange
	for number := range int32(len(t.extents)) {
		changes = append(changes, client.Set(kafka.RestoreEndKey(number), t.importEnd(number).Encode()))
	}
	for some := range slices.Chunk(changes, endsAtATime) {
		if err := admin.AlterConfigs(ctx, client.ConfigChanges{client.TopicConfigs(t.Name): some}); err != nil {
			return fmt.Errorf("record the ends of its restored records: %w", err)
		}
	}
	return nil
}

// targetID returns the id of a topic that this run or an earlier one has created.
func (e *execution) targetID(t *Topic) kafka.UUID {
	if t.createdEarlier {
		return e.existing[t.Name].ID
	}
	return kafka.UUID(t.progress.Target)
}
