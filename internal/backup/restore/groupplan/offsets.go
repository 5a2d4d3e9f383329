package groupplan

import (
	"context"
	"fmt"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	logsource "barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// leaderTimeout is the longest wait for the leader of a partition.
const leaderTimeout = 20 * time.Second

// placement works out the offset of a group in one partition of the target.
type placement struct {
	id state.PartitionID
	// start, end and leaderEpoch describe the target's log.
	start, end  kafka.Offset
	leaderEpoch kafka.LeaderEpoch
	// atPoint is the partition at the group's point, and saved the group's position, if known is set.
	atPoint state.Partition
	saved   state.Position
	known   bool
	// compacted is set if the topic was compacted at that point.
	compacted bool
	// limit is an offset below which the target has no record that the group had not read. It begins as
	// the saved offset, and each check can lower it. It is kafka.NoOffset if nothing is certain.
	limit kafka.Offset
	// unchecked is set if the backup has nothing to compare the log with.
	unchecked bool
}

func (pl *placement) lower(limit kafka.Offset) { pl.limit = min(pl.limit, limit) }

func (pl *placement) offset() kafka.Offset { return max(pl.limit, pl.start) }

func (p *Plan) planOffsets(ctx context.Context, g *Group) error {
	for _, name := range g.savedTopics() {
		if !p.options.selects(name) {
			continue
		}
		target, exists := p.existing[name]
		if !exists {
			p.Lose("Group %s gets no offsets in topic %s, which the target does not have or does not let you describe. A restore with --topic and without --group brings back a topic with its offsets.", g.ID, name)
			continue
		}
		if err := p.planTopic(ctx, g, target); err != nil {
			return fmt.Errorf("topic %s: %w", name, err)
		}
	}
	return nil
}

func (p *Plan) planTopic(ctx context.Context, g *Group, target inspect.Topic) error {
	id, saved, _ := g.savedTopic(target.Name)
	placements := g.newPlacements(id, target)
	sameTopic := state.ID(target.ID) == id
	if !sameTopic {
		if related, err := p.limitByOrigin(ctx, g, target, placements); !related {
			return err
		}
	}
	if err := p.readLogs(ctx, placements); err != nil {
		return err
	}
	if sameTopic {
		if err := p.limitByHistory(ctx, placements); err != nil {
			return err
		}
	}
	for _, pl := range placements {
		if pl.limit > pl.end {
			// The log was truncated at an unknown offset, and may have grown since.
			pl.lower(kafka.NoOffset)
		}
		g.addOffset(target.Name, pl)
	}
	if saved.Partitions > target.Partitions {
		p.Lose("Topic %s has only %d of its %d partitions in the target, so group %s gets no offsets in the others.", target.Name, target.Partitions, saved.Partitions, g.ID)
	}
	p.describePlacements(g, target.Name, placements)
	return nil
}

// newPlacements returns a placement for every partition of the target's topic, also where the group had no offset.
// Without an offset the group would start at its auto.offset.reset position, which is the end by default, and skip
// records.
func (g *Group) newPlacements(id state.ID, target inspect.Topic) (placements []*placement) {
	unwanted := g.point.UnwantedEnds(g.ID, id)
	for number := range target.Partitions {
		pl := &placement{id: state.PartitionID{Topic: state.ID(target.ID), Partition: number}, limit: kafka.NoOffset, compacted: wasCompacted(g.point.Topics[id])}
		atPoint, described := g.point.Partitions[state.PartitionID{Topic: id, Partition: number}]
		pl.atPoint = atPoint
		if saved, has := g.savedPosition(id, number); has && saved.Offset >= 0 {
			pl.saved = saved
			pl.known = true
			pl.limit = saved.Offset
		} else if int(number) < len(unwanted) {
			pl.limit = unwanted[number]
		}
		// A round of the backup reads the log ends after the positions, so the group cannot have read a record
		// above the end that the point has, even if it has committed a higher offset.
		if described && !g.point.IsGeneration() {
			pl.lower(max(atPoint.Start, atPoint.End, atPoint.Wanted))
		}
		placements = append(placements, pl)
	}
	return placements
}

func (p *Plan) readLogs(ctx context.Context, placements []*placement) error {
	var queries []logsource.Query
	for _, at := range []kafka.TimestampMs{kafka.TimestampEarliest, kafka.TimestampLatest} {
		queries = queries[:0]
		for _, pl := range placements {
			queries = append(queries, logsource.Query{Partition: pl.id, Time: at})
		}
		offsets, err := p.logs.Offsets(ctx, queries, leaderTimeout)
		if err != nil {
			return err
		}
		for i, pl := range placements {
			if offsets[i].Err != nil {
				return fmt.Errorf("read the offsets of partition %d: %w", pl.id.Partition, offsets[i].Err)
			}
			pl.leaderEpoch = offsets[i].LeaderEpoch
			if at == kafka.TimestampEarliest {
				pl.start = offsets[i].Offset
			} else {
				pl.end = offsets[i].Offset
			}
		}
	}
	return nil
}

func (g *Group) addOffset(topic string, pl *placement) {
	o := Offset{Topic: topic, Partition: pl.id.Partition, Restored: int64(pl.offset())}
	if pl.known {
		o.Saved = new(int64(pl.saved.Offset))
	}
	// Some applications list in the metadata what they have processed beyond the offset.
	if pl.offset() == pl.saved.Offset {
		o.metadata = pl.saved.Metadata
	}
	current, has := g.current[client.TopicPartition{Topic: topic, Partition: o.Partition}]
	if has {
		o.Current = &current.Offset
	}
	o.changes = !has || current.Offset != o.Restored || current.Metadata != o.metadata
	g.Offsets = append(g.Offsets, o)
}

// describePlacements reports the partitions in which the group does not simply get its saved offset.
func (p *Plan) describePlacements(g *Group, topic string, placements []*placement) {
	var unknown, recent, expired, restarted, lowered, unchecked []string
	var missed kafka.Offset
	for _, pl := range placements {
		number := fmt.Sprint(pl.id.Partition)
		// What was below the log start at the point was lost to the group before.
		unread := max(pl.limit, pl.atPoint.Start)
		switch {
		case !pl.known && pl.limit > pl.start:
			recent = append(recent, number)
		case !pl.known && pl.end > pl.start:
			unknown = append(unknown, number)
		case !pl.known:
		case pl.limit == kafka.NoOffset:
			restarted = append(restarted, number)
		case unread < pl.start:
			expired = append(expired, number)
			missed += pl.start - unread
		case pl.offset() < pl.saved.Offset:
			lowered = append(lowered, number)
		case pl.unchecked:
			unchecked = append(unchecked, number)
		}
	}
	report := func(to func(string, ...any), numbers []string, text string) {
		if len(numbers) > 0 {
			to("Group %s, topic %s, partition %s: %s", g.ID, topic, strings.Join(numbers, ", "), text)
		}
	}
	report(p.Warn, unknown, "the restore point has no offset, so the group starts at the first record.")
	report(p.Warn, recent, "the restore point has no offset, so the group starts after the records that are older than its first commit in the topic.")
	report(p.Lose, restarted, "the log was truncated or replaced, and it is unknown from which offset on. The group starts at the first record, so that it skips none.")
	report(p.Lose, expired, fmt.Sprintf("up to %d records that the group had not read at the restore point have been deleted, so it starts at the first record that is left. "+
		"A restore of the topic with --as brings back those that the backup has.", missed))
	report(p.Warn, lowered, "the saved offset is past the records that this log has in common with the restore point, so the group starts where those end.")
	report(p.Warn, unchecked, "the backup cannot show whether the log was truncated after the restore point. If it was, as by an unclean election, the group may skip records.")
}
