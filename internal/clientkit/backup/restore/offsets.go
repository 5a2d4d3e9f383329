package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"barnabas/client"
	"barnabas/internal/base/workers"
	"barnabas/internal/clientkit/backup/generation"
	"barnabas/internal/protocol/kafka"
)

// errMembers is the failure to set the offsets of a group that is in use.
var errMembers = errors.New("it has members; stop them and restore again, or use --skip-offsets")

// planOffsets translates the committed offsets and the share groups' start offsets of a topic. They get
// no leader epoch, because the restored log need not have the one that was committed.
func (p *Plan) planOffsets(t *Topic, translate func(partition int32, committed kafka.Offset) kafka.Offset) {
	if p.options.SkipOffsets || !t.inBackup {
		return
	}
	t.offsets = map[string]client.Offsets{}
	t.shareOffsets = map[string]startOffsets{}
	unknown := map[string]int{}
	for _, saved := range p.savedOffsets[t.Source] {
		if saved.Partition < 0 || int(saved.Partition) >= t.Partitions {
			continue
		}
		if saved.share {
			// The beginning is the only safe guess: Apache Kafka also reports no start offset when its
			// share coordinator fails.
			if saved.Offset.Offset < 0 {
				unknown[saved.group]++
			}
			t.addShareOffset(saved, translate(saved.Partition, max(saved.Offset.Offset, 0)))
			continue
		}
		if t.offsets[saved.group] == nil {
			t.offsets[saved.group] = client.Offsets{}
		}
		t.offsets[saved.group][client.TopicPartition{Topic: t.Name, Partition: saved.Partition}] = client.OffsetAndMetadata{
			Offset: int64(translate(saved.Partition, saved.Offset.Offset)), Metadata: saved.Metadata}
	}
	for _, group := range slices.Sorted(maps.Keys(unknown)) {
		t.warn("Share group %s had no start offset for %d of the partitions of topic %s, and gets all their restored records.", group, unknown[group], t.Source)
	}
}

// warnOfGroups warns about those of the groups that have members or another type in the target. That is no
// problem of the plan, because a repeated restore may find the offsets committed and the consumers running.
func (p *Plan) warnOfGroups(ctx context.Context, groups, shareGroups map[string]bool) {
	if len(groups) == 0 {
		return
	}
	listed, err := p.options.Cluster.Admin.ListGroups(ctx)
	if err != nil {
		p.warn("Cannot check whether the target's groups have members: %v", err)
	}
	for _, g := range listed {
		switch {
		case !groups[g.GroupID] || g.State == "Dead":
		case shareGroups[g.GroupID] != (g.Type == "Share"):
			p.warn("Group %s has another type in the target (%s), so it cannot be given offsets. Delete it first, or use --skip-offsets.", g.GroupID, g.Type)
		case g.State != "Empty":
			p.warn("Group %s has members in the target, so it cannot be given offsets, and they may start to read restored topics "+
				"at their auto.offset.reset position. Stop them first, or use --skip-offsets.", g.GroupID)
		}
	}
}

// groupOffset is an offset of the backup with its group.
type groupOffset struct {
	generation.Offset
	group string
	share bool // it is a start offset of a share group
}

func offsetsByTopic(groups []generation.Group) map[string][]groupOffset {
	byTopic := map[string][]groupOffset{}
	for _, g := range groups {
		for _, offset := range g.Offsets {
			byTopic[offset.Topic] = append(byTopic[offset.Topic], groupOffset{Offset: offset, group: g.ID})
		}
		for _, offset := range g.ShareOffsets {
			byTopic[offset.Topic] = append(byTopic[offset.Topic], groupOffset{Offset: offset, group: g.ID, share: true})
		}
	}
	return byTopic
}

// translate returns the offset of the first restored record that a group has not read.
func translate(extent generation.Extent, committed kafka.Offset) kafka.Offset {
	if extent.Diverged >= 0 {
		committed = min(committed, extent.Diverged)
	}
	if committed >= extent.RecordsEnd {
		return extent.End
	}
	return max(committed, extent.LogStart)
}

func (e *execution) commitOffsets(ctx context.Context, topics []*Topic) (warnings []string, err error) {
	wanted := map[string]client.Offsets{}
	for _, t := range topics {
		for group, offsets := range t.offsets {
			if wanted[group] == nil {
				wanted[group] = client.Offsets{}
			}
			maps.Copy(wanted[group], offsets)
		}
	}
	if len(wanted) == 0 {
		return nil, nil
	}
	e.options.Progress("committing the offsets of %d groups", len(wanted))
	groups := slices.Sorted(maps.Keys(wanted))
	present, err := e.options.Cluster.Admin.ListOffsetsOfGroups(ctx, groups...)
	if err != nil {
		return nil, err
	}
	for _, group := range groups {
		others := 0
		for p, committed := range present[group] {
			if offset, ok := wanted[group][p]; ok && offset.Offset != committed.Offset {
				others++
			}
			delete(wanted[group], p) // invariant 7
		}
		if others > 0 {
			warnings = append(warnings, fmt.Sprintf("Group %s has committed its own offsets for %d restored partitions, and keeps them.", group, others))
		}
	}
	failures := make([]error, len(groups))
	workers.Each(len(groups), e.options.Parallelism, func(i int) {
		err := e.await(ctx, func() error {
			return e.options.Cluster.Admin.AlterConsumerGroupOffsets(ctx, groups[i], wanted[groups[i]])
		})
		if errors.Is(err, client.ErrUnknownMember) {
			err = errMembers
		}
		if err != nil {
			failures[i] = fmt.Errorf("the offsets of group %s: %w", groups[i], err)
		}
	})
	return warnings, errors.Join(failures...)
}
