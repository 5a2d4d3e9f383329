package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"barnabas/client"
	"barnabas/internal/base/sorting"
)

// commitOffsets commits the current checkpoints as the groups' offsets in the target.
func (t *checkpointTask) commitOffsets(ctx context.Context) error {
	exists := map[client.TopicPartition]bool{}
	for key := range t.current {
		exists[key.TopicPartition] = false
	}
	partitions, err := t.existing(ctx, slices.Collect(maps.Keys(exists)))
	if err != nil {
		return err
	}
	for _, p := range partitions {
		exists[p] = true
	}
	byGroup := map[string]client.Offsets{}
	for key, c := range t.current {
		if !exists[key.TopicPartition] {
			continue
		}
		if byGroup[key.group] == nil {
			byGroup[key.group] = client.Offsets{}
		}
		byGroup[key.group][key.TopicPartition] = client.OffsetAndMetadata{Offset: c.downstream, Metadata: c.metadata}
	}
	var failures []error
	for groups := range slices.Chunk(sorting.Keys(byGroup), groupsPerRequest) {
		all, err := t.targetAdmin.ListOffsetsOfGroups(ctx, groups...)
		failures = append(failures, err)
		for group, present := range all {
			if err := t.commitGroup(ctx, group, byGroup[group], present); err != nil {
				failures = append(failures, fmt.Errorf("group %s: %w", group, err))
			}
		}
	}
	return errors.Join(failures...)
}

// commitGroup moves an offset back only if it came from a checkpoint. Any other is the progress
// of consumers in the target.
func (t *checkpointTask) commitGroup(ctx context.Context, group string, offsets, present client.Offsets) error {
	for p, has := range present {
		key := checkpointKey{group: group, TopicPartition: p}
		switch wanted, translated := offsets[p]; {
		case !translated:
		case has.Offset == wanted.Offset:
			t.committed[key] = has.Offset
			delete(offsets, p)
		case has.Offset > wanted.Offset && has.Offset != t.committed[key]:
			delete(offsets, p)
		}
	}
	if len(offsets) == 0 {
		return nil
	}
	if err := t.targetAdmin.AlterConsumerGroupOffsets(ctx, group, offsets); err != nil {
		return without(err, client.ErrUnknownMember) // the coordinator refuses while the group has members
	}
	for p, offset := range offsets {
		t.committed[checkpointKey{group: group, TopicPartition: p}] = offset.Offset
	}
	return nil
}
