package standby

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/workers"
	"barnabas/internal/protocol/kafka"
)

// A round closes each group that has a position in its topics, before it makes any of them readable (invariant 11).
// Whatever the standby had under that name was a reader's, and is deleted. After the records, a follower gives the
// closed groups the point's positions. Those are only for display, because a promotion writes its own.
//
// A group that reads a promoted topic is in use, so it is marked as promoted instead, and is never closed again. It
// must not process a topic that is still followed, but a fetch names no group. So no client can read such a topic.

// positionsTimeout is how long a round goes on with further groups, so that thousands of busy ones do not delay the
// next records. The next round begins with those that have waited longest.
const positionsTimeout = 2 * time.Second

// sourceGroup is the positions of a group at a point, by the names of their topics.
type sourceGroup struct {
	share     bool
	positions client.Offsets
}

func (g sourceGroup) reads(selects func(topic string) bool) bool {
	for p := range g.positions {
		if selects(p.Topic) {
			return true
		}
	}
	return false
}

// groupsOf returns the groups that have a position at a point. If a group has both kinds, because it has just changed
// its type, only the committed offsets count.
func groupsOf(point state.Point) map[string]sourceGroup {
	groups := map[string]sourceGroup{}
	for key, position := range archive.UserPositions(point) {
		g, known := groups[key.Group]
		if !known || (g.share && !key.Share) {
			g = sourceGroup{share: key.Share, positions: client.Offsets{}}
			groups[key.Group] = g
		}
		if g.share == key.Share {
			partition := client.TopicPartition{Topic: point.Topics[key.Topic].Name, Partition: key.Partition}
			g.positions[partition] = client.OffsetAndMetadata{Offset: int64(position.Offset), Metadata: position.Metadata}
		}
	}
	return groups
}

// groupFollower applies the groups of a round's point.
type groupFollower struct {
	round  *round
	table  *groupTable
	source map[string]sourceGroup
	// refused is set if the groups could not be closed.
	refused bool
}

func newGroupFollower(r *round) *groupFollower {
	return &groupFollower{round: r, table: &r.groups, source: groupsOf(r.point)}
}

func (f *groupFollower) isFollowed(name string) bool {
	t := f.round.topics[name]
	return t != nil && t.followed && f.round.selects(name)
}

func (f *groupFollower) isReleased(name string) bool {
	return f.round.saved.hasReleased(f.round.topics, name)
}

// closeGroups lets a follower go on with the records if it lacks a permission, because those matter more.
func (f *groupFollower) closeGroups(ctx context.Context) error {
	if f.round.saved.hasFinishedWholePromotion() {
		return nil // Every group may be in use.
	}
	err := f.markGroups(ctx)
	if err == nil {
		return nil
	}
	f.table.readAt = time.Time{}
	if !isRefusal(err) {
		return err
	}
	err = fmt.Errorf("%w. It needs READ, DELETE, DESCRIBE_CONFIGS and ALTER_CONFIGS on all groups", err)
	if f.round.leavesPositions {
		return fmt.Errorf("the promotion cannot close the backup's groups: %w", err)
	}
	f.refused = true
	if len(f.source) > 0 {
		f.round.warn("The groups of the backup show no positions and their topics cannot be read, because the follower cannot close them: %v.", err)
	}
	return nil
}

func (f *groupFollower) markGroups(ctx context.Context) error {
	if time.Since(f.table.readAt) > groupsMaxAge {
		if err := f.table.read(ctx); err != nil {
			return err
		}
	}
	var unmarked, used []string
	for id, source := range f.source {
		switch g := f.table.marked[id]; {
		case !source.reads(f.isFollowed):
		case g == nil:
			unmarked = append(unmarked, id)
		case g.isClosed() && g.hasMembers, g.isClosed() && g.share != source.share:
			// The type has changed at the source, or an earlier session has ended between the mark and the deletion.
			used = append(used, id)
		}
	}
	inUse, others, err := f.splitByUse(ctx, unmarked)
	if err := cmp.Or(err, f.round.stillWriter()); err != nil {
		return err
	}
	if err := f.table.setMark(ctx, inUse, kafka.GroupPromoted); err != nil {
		return err
	}
	if err := f.table.setMark(ctx, others, kafka.GroupFollowed); err != nil {
		return err
	}
	emptied := append(others, slices.DeleteFunc(used, f.hasReleasedPosition)...)
	if err := f.table.empty(ctx, emptied); err != nil {
		return err
	}
	for _, id := range emptied {
		f.table.marked[id].share = f.source[id].share
	}
	return nil
}

// splitByUse finds the groups without a mark that read a promoted topic, at the source or on the standby. A promotion
// of 0.5 has marked none.
func (f *groupFollower) splitByUse(ctx context.Context, ids []string) (inUse, others []string, err error) {
	groups, err := f.table.describe(ctx, ids)
	if err != nil {
		return nil, nil, err
	}
	for _, id := range sorting.Keys(groups) {
		if f.source[id].reads(f.isReleased) || len(groups[id].partitionsIn(f.isReleased)) > 0 {
			inUse = append(inUse, id)
		} else {
			others = append(others, id)
		}
	}
	return inUse, others, nil
}

// hasReleasedPosition reports whether a marked group has a position that nothing would write again.
func (f *groupFollower) hasReleasedPosition(id string) bool {
	return len(f.table.marked[id].partitionsIn(f.isReleased)) > 0
}

// unreadableTopics returns the names of the topics that an open group of the backup would read, and warns about them.
func (f *groupFollower) unreadableTopics() map[string]bool {
	topics := map[string]bool{}
	var promoted []string
	for id, source := range f.source {
		if !source.reads(f.isFollowed) || (!f.refused && f.table.marked[id].isClosed()) {
			continue
		}
		promoted = append(promoted, id)
		for p := range source.positions {
			if f.isFollowed(p.Topic) {
				topics[p.Topic] = true
			}
		}
	}
	if len(promoted) > 0 && !f.refused {
		sorting.Sort(promoted)
		f.round.warn("These topics cannot be read until their promotion: %s. Otherwise these promoted groups would process them here: %s.", listNames(sorting.Keys(topics)), listNames(promoted))
	}
	return topics
}

// followPositions only warns about a failure, because a promotion does not depend on these positions.
func (f *groupFollower) followPositions(ctx context.Context) error {
	f.table.isBehind = false
	if f.refused || f.round.leavesPositions {
		return nil
	}
	failures := append(f.storePositions(ctx), f.openDropped(ctx))
	if slices.ContainsFunc(failures, func(err error) bool { return err != nil && !isRefusal(err) }) {
		f.table.readAt = time.Time{} // It is unknown what such a request has changed.
	}
	if err := cmp.Or(failures...); err != nil {
		f.round.warn("The standby shows older positions for some groups: %v", err)
	}
	return f.round.stillWriter()
}

func (f *groupFollower) storePositions(ctx context.Context) []error {
	marked := f.table.marked
	ids := slices.DeleteFunc(sorting.Keys(marked), func(id string) bool { return !marked[id].isClosed() })
	slices.SortStableFunc(ids, func(a, b string) int { return marked[a].changed.Compare(marked[b].changed) })
	ends := map[client.TopicPartition]int64{}
	for p := range f.round.partitions {
		ends[client.TopicPartition{Topic: p.name.Topic, Partition: p.name.Partition}] = int64(p.logEnd)
	}
	deadline := time.Now().Add(positionsTimeout)
	failures := make([]error, len(ids))
	postponed := make([]bool, len(ids))
	workers.Each(len(ids), groupsAtATime, func(i int) {
		postponed[i] = time.Now().After(deadline)
		if !postponed[i] {
			failures[i] = f.storeGroup(ctx, ids[i], ends)
		}
	})
	f.table.isBehind = slices.Contains(postponed, true)
	return failures
}

// storeGroup sends no request for a group whose positions have not changed.
func (f *groupFollower) storeGroup(ctx context.Context, id string, ends map[client.TopicPartition]int64) error {
	g := f.table.marked[id]
	g.changed = time.Now()
	wanted := client.Offsets{}
	for p, position := range f.source[id].positions {
		if end, followed := ends[p]; followed && position.Offset >= 0 {
			position.Offset = min(position.Offset, end)
			wanted[p] = position
		}
	}
	// The coordinator has removed the positions in the topics that this round has deleted.
	maps.DeleteFunc(g.positions, func(p client.TopicPartition, _ client.OffsetAndMetadata) bool { return f.round.topics[p.Topic] == nil })
	dropped := slices.DeleteFunc(g.partitionsIn(f.isFollowed), func(p client.TopicPartition) bool {
		_, kept := wanted[p]
		return kept
	})
	if err := cmp.Or(f.round.stillWriter(), ctx.Err()); err != nil {
		return err
	}
	if err := f.table.remove(ctx, id, dropped); err != nil {
		return err
	}
	maps.DeleteFunc(wanted, func(p client.TopicPartition, position client.OffsetAndMetadata) bool {
		stored, has := g.positions[p]
		return has && stored.Offset == position.Offset && stored.Metadata == position.Metadata
	})
	return f.table.store(ctx, id, wanted)
}

// openDropped deletes the closed groups that the point does not have, and then their marks. An interrupted promotion
// may still need them, because it has an older point.
func (f *groupFollower) openDropped(ctx context.Context) error {
	if _, interrupted := f.round.saved.unfinishedPromotion(); interrupted {
		return nil
	}
	var dropped []string
	for id, g := range f.table.marked {
		if _, kept := f.source[id]; !kept && g.isClosed() && !f.hasReleasedPosition(id) {
			dropped = append(dropped, id)
		}
	}
	if err := f.table.empty(ctx, dropped); err != nil {
		return err
	}
	return f.table.setMark(ctx, dropped, "")
}
