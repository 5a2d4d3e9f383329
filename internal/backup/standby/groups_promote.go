package standby

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"barnabas/client"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/workers"
	"barnabas/internal/protocol/kafka"
)

// hasReleased reports whether a topic of the standby was followed, and is not any more.
func (s *savedState) hasReleased(topics map[string]*topic, name string) bool {
	t := topics[name]
	return t != nil && !t.followed && s.topics[name].ID == state.ID(t.ID)
}

// hasFinishedWholePromotion reports whether the promotion of the whole cluster has ended.
func (s *savedState) hasFinishedWholePromotion() bool {
	for _, promotion := range s.promotions {
		if promotion.isWhole() && !promotion.Finished.IsZero() {
			return true
		}
	}
	return false
}

// groupPromotion is what a promotion does to the marked groups before and after its restores. Both steps read the
// standby anew, so a later run can repeat them.
type groupPromotion struct {
	promotion *promotion
	table     *groupTable
	// promoted has the positions that each group has in the selected topics, at their points.
	promoted map[string]client.Offsets
	topics   map[string]*topic
}

func newGroupPromotion(ctx context.Context, p *promotion, table *groupTable) (*groupPromotion, error) {
	g := &groupPromotion{promotion: p, table: table, promoted: map[string]client.Offsets{}}
	for _, part := range p.record.Parts {
		point, err := p.pointOf(ctx, part)
		if errors.Is(err, journal.ErrNoPoint) {
			continue // The plan has checked that its topics are open.
		}
		if err != nil {
			return nil, err
		}
		for id, source := range groupsOf(point) {
			for partition, position := range source.positions {
				if part.selects(partition.Topic) {
					g.addPosition(id, partition, position)
				}
			}
		}
	}
	return g, nil
}

func (g *groupPromotion) addPosition(id string, partition client.TopicPartition, position client.OffsetAndMetadata) {
	if g.promoted[id] == nil {
		g.promoted[id] = client.Offsets{}
	}
	g.promoted[id][partition] = position
}

func (g *groupPromotion) read(ctx context.Context) (err error) {
	g.topics, err = readTopics(ctx, g.table.cluster, nil)
	if err != nil {
		return err
	}
	return g.table.read(ctx)
}

func (g *groupPromotion) isFollowed(name string) bool {
	return g.topics[name] != nil && g.topics[name].followed
}

// isPending reports whether the promotion selects a topic that is still followed.
func (g *groupPromotion) isPending(name string) bool {
	return g.isFollowed(name) && slices.ContainsFunc(g.promotion.record.Parts, func(p part) bool { return p.selects(name) })
}

// removeStalePositions deletes the positions in the pending topics that the restores do not replace. A follower or an
// interrupted promotion has written them from another point.
func (g *groupPromotion) removeStalePositions(ctx context.Context) error {
	if err := g.read(ctx); err != nil {
		return err
	}
	pending := g.namesOf(g.isPending)
	return g.removePositions(ctx, sorting.Keys(g.table.marked), func(id string, p client.TopicPartition) bool {
		position, saved := g.promoted[id][p]
		isReplaced := saved && position.Offset >= 0 && !g.promotion.SkipOffsets
		return pending[p.Topic] && !isReplaced
	})
}

func (g *groupPromotion) namesOf(selects func(name string) bool) map[string]bool {
	names := map[string]bool{}
	for name := range g.topics {
		if selects(name) {
			names[name] = true
		}
	}
	return names
}

func (g *groupPromotion) removePositions(ctx context.Context, ids []string, isStale func(id string, p client.TopicPartition) bool) error {
	failures := make([]error, len(ids))
	workers.Each(len(ids), groupsAtATime, func(i int) {
		var stale []client.TopicPartition
		for p := range g.table.marked[ids[i]].positions {
			if isStale(ids[i], p) {
				stale = append(stale, p)
			}
		}
		failures[i] = g.table.remove(ctx, ids[i], stale)
	})
	return errors.Join(failures...)
}

// openGroups opens the groups whose topics the restores have released, and after a promotion of the whole cluster
// all. It first keeps them from the topics that are still followed (invariant 11).
func (g *groupPromotion) openGroups(ctx context.Context) error {
	if err := g.read(ctx); err != nil {
		return err
	}
	opened := g.groupsToOpen()
	if err := g.closeTopics(ctx, opened); err != nil {
		return err
	}
	closed := slices.DeleteFunc(slices.Clone(opened), func(id string) bool { return !g.table.marked[id].isClosed() })
	if err := g.removePositions(ctx, closed, func(_ string, p client.TopicPartition) bool { return g.isFollowed(p.Topic) }); err != nil {
		return err
	}
	mark := kafka.GroupPromoted
	if g.promotion.saved.isWholePromoted() {
		mark = ""
	}
	if err := g.table.setMark(ctx, opened, mark); err != nil {
		return err
	}
	return g.awaitOpen(ctx, opened)
}

// openAfterFailure returns the error of a restore. It lets the applications start whose topics were released anyway.
func (g *groupPromotion) openAfterFailure(ctx context.Context, failure error) error {
	if ctx.Err() != nil {
		return failure
	}
	return errors.Join(failure, g.openGroups(ctx))
}

// groupsToOpen leaves out a group with a topic that a failed restore has not released.
func (g *groupPromotion) groupsToOpen() (ids []string) {
	saved := g.promotion.saved
	isReleased := func(name string) bool { return saved.hasReleased(g.topics, name) }
	for _, id := range sorting.Keys(g.table.marked) {
		promoted := sourceGroup{positions: g.promoted[id]}
		readsReleased := promoted.reads(isReleased) || len(g.table.marked[id].partitionsIn(isReleased)) > 0
		if (readsReleased || saved.isWholePromoted()) && !promoted.reads(g.isFollowed) {
			ids = append(ids, id)
		}
	}
	return ids
}

// closeTopics closes to readers the followed topics that some groups may subscribe to. No point says who has read a
// deleted topic, or who reads one after the following has ended, so those are all closed.
func (g *groupPromotion) closeTopics(ctx context.Context, ids []string) error {
	p := g.promotion
	names := g.namesOf(func(string) bool { return p.saved.isWholePromoted() })
	for _, t := range deletedAtSource(g.topics, p.newest) {
		names[t.Name] = true
	}
	newest := groupsOf(p.newest)
	for _, id := range ids {
		for _, positions := range []client.Offsets{g.table.marked[id].positions, newest[id].positions} {
			for partition := range positions {
				names[partition.Topic] = true
			}
		}
	}
	maps.DeleteFunc(names, func(name string, _ bool) bool { return !g.isFollowed(name) })
	for some := range slices.Chunk(sorting.Keys(names), topicsPerChange) {
		changes := client.ConfigChanges{}
		for _, name := range some {
			changes[client.TopicConfigs(name)] = []client.ConfigChange{client.Unset(kafka.RestoreReadableKey)}
		}
		if err := g.table.cluster.Admin.AlterConfigs(ctx, changes); err != nil {
			return fmt.Errorf("close the topics that the promoted groups must not read yet: %w", err)
		}
	}
	return nil
}

// awaitOpen waits until a broker shows the groups as open, so that a tool which is run next does not refuse them.
func (g *groupPromotion) awaitOpen(ctx context.Context, ids []string) error {
	cluster := g.table.cluster
	return await(ctx, cluster, func() error {
		marks, err := readMarks(ctx, cluster)
		if err == nil && slices.ContainsFunc(ids, func(id string) bool { return marks[id] == kafka.GroupFollowed }) {
			return errNotVisible
		}
		return err
	})
}
