package standby

import (
	"context"
	"slices"

	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
)

// compareEarlierPromotions reports what the source has accepted under the names that earlier promotions have
// taken. The result of a planned promotion of the whole cluster is the signal to shut the source down.
func (p *promotion) compareEarlierPromotions(ctx context.Context, report *Report) {
	for number := 0; number < p.number && p.isWhole(); number++ {
		p.comparePromoted(ctx, report, p.saved.promotions[number])
	}
}

// comparePromoted reports the records and commits that the source has accepted since a finished promotion.
func (p *promotion) comparePromoted(ctx context.Context, report *Report, finished savedPromotion) {
	for _, promoted := range finished.Parts {
		topics, groups, err := p.changesSince(ctx, promoted)
		if err != nil {
			report.lose("The source cannot be compared with the earlier promotion of %s, so what it has accepted since may be missing: %v", finished.describe(), err)
		}
		if len(topics) > 0 {
			report.lose("The source has accepted records in these topics after their promotion from restore point %d, and the standby lacks them: %s.", promoted.Point, listNames(topics))
		}
		if len(groups) > 0 {
			report.lose("These groups have gone on at the source after their promotion from restore point %d, and can repeat that on the standby: %s.", promoted.Point, listNames(groups))
		}
	}
}

// changesSince returns the names of a part that have got records at the source, and the groups that have committed there.
func (p *promotion) changesSince(ctx context.Context, promoted part) (topics, groups []string, err error) {
	point, err := p.pointOf(ctx, promoted)
	if err != nil {
		return nil, nil, err
	}
	source, err := p.readSourceWithRetries(ctx, promoted, point)
	if err != nil {
		return nil, nil, err
	}
	topics = source.writtenTopics(point)
	// An operator may have deleted a promoted topic at the source, and a forgotten producer may have created it again.
	for id, deletion := range p.newest.Deleted {
		if !promoted.selects(deletion.Name) || deletion.LastPoint <= promoted.Point {
			continue
		}
		last, err := p.pointOf(ctx, part{Point: deletion.LastPoint})
		if err != nil {
			return nil, nil, err
		}
		if hasLaterRecords(last, point, id) {
			topics = append(topics, deletion.Name)
		}
	}
	for name, t := range source.topics {
		_, isPromoted := point.Topics[state.ID(t.ID)]
		_, inBackup := p.newest.Topics[state.ID(t.ID)]
		if !isPromoted && (!inBackup || hasLaterRecords(p.newest, point, state.ID(t.ID))) {
			topics = append(topics, name)
		}
	}
	sorting.Sort(topics)
	return slices.Compact(topics), source.advancedGroups(promoted, point), nil
}

// hasLaterRecords reports whether a topic has offsets at one point that it had not at an earlier one.
func hasLaterRecords(later, earlier state.Point, topic state.ID) bool {
	for number := range later.Topics[topic].Partitions {
		id := state.PartitionID{Topic: topic, Partition: number}
		if later.Partitions[id].Issued > earlier.Partitions[id].Issued {
			return true
		}
	}
	return false
}

// advancedGroups returns the groups with a position that a point lacks. Unlike movedGroups, it ignores
// positions that are gone, because they expire at a source that is no longer used.
func (s *sourceState) advancedGroups(of part, point state.Point) []string {
	groups := map[string]bool{}
	for p, offset := range s.positionsIn(of) {
		_, isShare := s.shareLags[p]
		key := state.PositionKey{Group: p.group, Topic: state.ID(s.topics[p.Topic].ID), Partition: p.Partition, Share: isShare}
		_, isPromoted := point.Topics[key.Topic]
		if saved, found := point.Positions[key]; isPromoted && (!found || int64(saved.Offset) != offset) {
			groups[p.group] = true
		}
	}
	return sorting.Keys(groups)
}
