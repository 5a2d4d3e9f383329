package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/workers"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// startOffsets are the start offsets of one share group.
type startOffsets map[client.TopicPartition]int64

// checkShareFeature refuses a target that cannot store the offsets of the share groups. With only a warning, the
// topics would be finished without those offsets, and a run after the feature is enabled would not set them.
func (p *Plan) checkShareFeature(ctx context.Context, shareGroups map[string]bool) error {
	if len(shareGroups) == 0 {
		return nil
	}
	features, err := p.options.Cluster.Admin.DescribeFeatures(ctx)
	if err != nil {
		return fmt.Errorf("read the features of the target: %w", err)
	}
	if feature := features[kafka.FeatureShare]; feature.Finalized == 0 {
		p.Problem("The backup has the offsets of share groups, such as %s, and the target has not enabled share groups. "+
			"Run barnabas features upgrade --feature %s=%d, or restore the offsets of no group with --skip-offsets.",
			slices.Min(slices.Collect(maps.Keys(shareGroups))), kafka.FeatureShare, max(feature.Max, 1))
	}
	return nil
}

// setShareOffsets gives the share groups their start offsets in the topics. A group that fails does not
// stop the others.
func (e *execution) setShareOffsets(ctx context.Context, conn *adminconn.Conn, topics []*Topic) (warnings []string, err error) {
	wanted := map[string]startOffsets{}
	for _, t := range topics {
		for group, offsets := range t.shareOffsets {
			if wanted[group] == nil {
				wanted[group] = startOffsets{}
			}
			maps.Copy(wanted[group], offsets)
		}
	}
	if len(wanted) == 0 {
		return nil, nil
	}
	e.options.Progress("setting the offsets of %d share groups", len(wanted))
	groups := sorting.Keys(wanted)
	others := make([]int, len(groups))
	failures := make([]error, len(groups))
	workers.Each(len(groups), e.options.Parallelism, func(i int) {
		others[i], failures[i] = e.setMissingStarts(ctx, conn, groups[i], wanted[groups[i]])
	})
	for i, group := range groups {
		if others[i] > 0 {
			warnings = append(warnings, fmt.Sprintf("Share group %s has its own start offsets for %d restored partitions, and keeps them. "+
				"It does not get the records below them, unless you reset them with barnabas share-groups --reset-offsets.", group, others[i]))
		}
		if failures[i] != nil {
			e.failedGroups[group] = true
			failures[i] = fmt.Errorf("the offsets of share group %s: %w", group, explainShareFailure(failures[i]))
		}
	}
	return warnings, errors.Join(failures...)
}

// setMissingStarts sets those of the offsets that the group lacks, and removes the rest from wanted. It
// returns the number of partitions in which the group has another start offset than the wanted one.
func (e *execution) setMissingStarts(ctx context.Context, conn *adminconn.Conn, group string, wanted startOffsets) (others int, err error) {
	present, err := groupadmin.DescribeShareOffsets(ctx, conn, group)
	if err != nil {
		return 0, err
	}
	for _, o := range present {
		start, restored := wanted[o.Partition]
		replaced := slices.ContainsFunc(e.Topics, func(t *Topic) bool { return t.Name == o.Partition.Topic && e.replacesOffsets(t) })
		if !restored || replaced {
			continue
		}
		if o.Err != nil {
			return 0, fmt.Errorf("partition %s: %w", o.Partition, o.Err)
		}
		if o.StartOffset >= 0 {
			delete(wanted, o.Partition) // invariant 7
			if o.StartOffset != start {
				others++
			}
		}
	}
	if len(wanted) == 0 {
		return others, nil
	}
	return others, e.await(ctx, func() error { return groupadmin.AlterShareOffsets(ctx, conn, group, wanted) })
}

func explainShareFailure(err error) error {
	switch {
	case errors.Is(err, kerr.NonEmptyGroup):
		return errMembers
	case errors.Is(err, kerr.GroupIDNotFound):
		return errors.New("a group of another type has its id; delete that group and restore again, or use --skip-offsets")
	case errors.Is(err, kerr.CoordinatorNotAvailable):
		return fmt.Errorf("barnabas doctor shows whether %s can be created and written: %w", kafka.ShareGroupStateTopic, err)
	}
	return err
}
