package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/workers"
	"barnabas/internal/protocol/kafka"
)

// errMembers is the failure to set the offsets of a group that is in use.
var errMembers = errors.New("it has members; stop them and restore again, or use --skip-offsets")

// groupKey names a group, and says whether its positions are those of a share group or of a consumer group.
type groupKey struct {
	group string
	share bool
}

// positionsByTopic has the positions of a restore point by topic, group and partition.
type positionsByTopic map[state.ID]map[groupKey]map[int32]state.Position

func positionsOf(point state.Point) positionsByTopic {
	all := positionsByTopic{}
	for key, position := range archive.UserPositions(point) {
		r := groupKey{group: key.Group, share: key.Share}
		if all[key.Topic] == nil {
			all[key.Topic] = map[groupKey]map[int32]state.Position{}
		}
		if all[key.Topic][r] == nil {
			all[key.Topic][r] = map[int32]state.Position{}
		}
		all[key.Topic][r][key.Partition] = position
	}
	return all
}

// planOffsets translates the committed offsets and the share groups' start offsets of a topic. They get
// no leader epoch, because the restored log need not have the one that was committed.
func (p *Plan) planOffsets(t *Topic) {
	if p.options.SkipOffsets {
		return
	}
	t.offsets = map[string]client.Offsets{}
	t.shareOffsets = map[string]startOffsets{}
	readers := p.positions[t.id]
	var ahead []string
	for _, r := range sorting.KeysFunc(readers, func(a, b groupKey) int { return strings.Compare(a.group, b.group) }) {
		missing := missingPositions{reader: r, unwanted: p.point.UnwantedEnds(r.group, t.id)}
		for number, extent := range t.extents {
			position, saved := readers[r][int32(number)]
			switch {
			case p.options.Rules.drainedShares[state.PositionKey{Group: r.group, Topic: t.id, Partition: int32(number), Share: r.share}]:
				position.Offset = extent.RecordsEnd
			case saved && position.Offset >= 0:
			case p.options.Rules.sourceHasStopped:
				// The group has missed nothing, so it goes on as it would have after a restart at the source.
				continue
			default:
				start, needed := missing.chooseStart(number, extent)
				if !needed && !saved {
					continue
				}
				position.Offset = start
			}
			if t.Kind != state.Unprotected && position.Offset > extent.RecordsEnd {
				ahead = append(ahead, r.group)
			}
			position.Offset = extent.Translate(position.Offset)
			t.addPosition(r, int32(number), position)
		}
		missing.describe(t)
	}
	if len(ahead) > 0 {
		t.Warn("These groups had read records of topic %s that are not restored, and continue at its end: %s.", t.Source, strings.Join(slices.Compact(ahead), ", "))
	}
}

func (t *Topic) addPosition(r groupKey, number int32, position state.Position) {
	partition := client.TopicPartition{Topic: t.Name, Partition: number}
	if r.share {
		if t.shareOffsets[r.group] == nil {
			t.shareOffsets[r.group] = startOffsets{}
		}
		t.shareOffsets[r.group][partition] = int64(position.Offset)
		return
	}
	if t.offsets[r.group] == nil {
		t.offsets[r.group] = client.Offsets{}
	}
	t.offsets[r.group][partition] = client.OffsetAndMetadata{Offset: int64(position.Offset), Metadata: position.Metadata}
}

// groups returns the groups that get positions in the topic.
func (t *Topic) groups() []string {
	return slices.AppendSeq(slices.Collect(maps.Keys(t.offsets)), maps.Keys(t.shareOffsets))
}

// planGroups counts the groups that get positions, and checks that the target can take those.
func (p *Plan) planGroups(ctx context.Context) error {
	groups := map[string]bool{}
	shareGroups := map[string]bool{}
	for _, t := range p.Topics {
		for _, group := range t.groups() {
			groups[group] = true
		}
		for group := range t.shareOffsets {
			shareGroups[group] = true
		}
	}
	p.checkMembers(ctx, groups, shareGroups)
	p.Groups = len(groups)
	return p.checkShareFeature(ctx, shareGroups)
}

// checkMembers warns about the groups that have members or another type in the target, and so cannot be given
// offsets. That does not prevent the execution, because a repeated restore may find the offsets committed and the
// consumers running. If such a group still needs an offset, the execution fails after it has written the records.
//
// If a topic is restored under another name in its own cluster, a group with members is probably still reading the
// original. Such a group is removed from groups and from the topic's offsets, so that it does not make the restore
// fail.
func (p *Plan) checkMembers(ctx context.Context, groups, shareGroups map[string]bool) {
	if len(groups) == 0 {
		return
	}
	listed, err := p.options.Cluster.Admin.ListGroups(ctx, client.GroupFilter{})
	if err != nil {
		p.Warn("Cannot check whether the target's groups have members: %v", err)
	}
	sorting.SortFunc(listed, func(a, b client.GroupListing) int { return strings.Compare(a.GroupID, b.GroupID) })
	for _, g := range listed {
		switch {
		case !groups[g.GroupID] || g.State == "Dead":
		case shareGroups[g.GroupID] != (g.Type == "Share"):
			p.Warn("Group %s has another type in the target (%s), so it cannot be given offsets. Delete it first, or use --skip-offsets.", g.GroupID, g.Type)
		case g.State == "Empty":
		case p.inPlace && p.Topics[0].Name != p.Topics[0].Source:
			p.Warn("Group %s has members, so it gets no offsets in topic %s, and would start there at its auto.offset.reset position. "+
				"Before you point it at that topic, stop it and run this restore again.", g.GroupID, p.Topics[0].Name)
			delete(p.Topics[0].offsets, g.GroupID)
			delete(p.Topics[0].shareOffsets, g.GroupID)
			delete(groups, g.GroupID)
		default:
			p.Warn("Group %s has members in the target, so it cannot be given offsets, and the restore will fail after writing the records. "+
				"Stop them before that, or then and restore again. With --skip-offsets they start at their auto.offset.reset position.", g.GroupID)
		}
	}
}

// isPastHeldEnd reports whether an offset would skip the next records of a held topic. A consumer that
// outlives the topic's deletion can commit its old position, say 950, although the restored log ends at
// 900. It would then miss the first 50 new records.
func (t *Topic) isPastHeldEnd(partition int32, offset int64) bool {
	return t.method == byImport && t.pending() && kafka.Offset(offset) > t.extents[partition].End
}

// commitOffsets commits the planned offsets of the consumer groups in some topics. A group keeps an offset that it
// already has in the target (invariant 7), with a warning if that differs from the planned one. The exceptions are
// those of isPastHeldEnd and replacesOffsets. A group that fails is added to failedGroups, which keeps its topics
// unfinished, and does not stop the other groups.
func (e *execution) commitOffsets(ctx context.Context, admin *client.Admin, topics []*Topic) (warnings []string, err error) {
	wanted := map[string]client.Offsets{}
	byName := map[string]*Topic{}
	for _, t := range topics {
		byName[t.Name] = t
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
	groups := sorting.Keys(wanted)
	// A group whose offsets cannot be read is not in the result.
	present, listErr := e.options.Cluster.Admin.ListOffsetsOfGroups(ctx, groups...)
	for _, group := range groups {
		if _, read := present[group]; !read && listErr != nil {
			e.failedGroups[group] = true
			delete(wanted, group)
		}
		differing := 0
		for p, committed := range present[group] {
			offset, ok := wanted[group][p]
			if !ok {
				continue
			}
			t := byName[p.Topic]
			if mustReplace := t.isPastHeldEnd(p.Partition, committed.Offset) || e.replacesOffsets(t); mustReplace {
				continue
			}
			if offset.Offset != committed.Offset {
				differing++
			}
			delete(wanted[group], p) // invariant 7
		}
		if differing > 0 {
			warnings = append(warnings, fmt.Sprintf("Group %s has committed its own offsets for %d restored partitions, and keeps them.", group, differing))
		}
	}
	failures := make([]error, len(groups))
	workers.Each(len(groups), e.options.Parallelism, func(i int) {
		failures[i] = e.await(ctx, func() error {
			return admin.AlterConsumerGroupOffsets(ctx, groups[i], wanted[groups[i]])
		})
	})
	for i, err := range failures {
		if errors.Is(err, client.ErrUnknownMember) {
			err = errMembers
		}
		if err != nil {
			e.failedGroups[groups[i]] = true
			failures[i] = fmt.Errorf("the offsets of group %s: %w", groups[i], err)
		}
	}
	return warnings, errors.Join(append(failures, listErr)...)
}

// replacesOffsets reports whether the planned positions in a topic replace those that the target has.
func (p *Plan) replacesOffsets(t *Topic) bool {
	return p.options.Rules.replacesPositions && t.pending()
}
