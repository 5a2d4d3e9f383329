package savedpoint

import (
	"context"
	"maps"
	"slices"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
)

// Topics says which topics the standby follows.
type Topics struct {
	// Follows reports whether a topic of the point belongs on the standby, and no promotion has taken its name.
	Follows func(state.Topic) bool
	// Held has the source's ids of the topics that the standby has, and whose promotion has not finished.
	Held map[state.ID]bool
}

// Begin saves a point as the goal of the followed topics (invariant 1). It freezes the other held topics, and
// forgets the rest.
func (l *Log) Begin(ctx context.Context, backup *journal.Reader, point state.Point, topics Topics) error {
	if l.Backup != backup.ID() {
		l.forget()
	}
	points := archive.PointsOf(backup)
	b := &beginning{old: &l.contents, contents: l.contents, point: point}
	b.goals = map[state.ID][]goal{}
	b.frozen = map[state.ID]frozenTopic{}
	b.lags = maps.Clone(l.lags)
	for id, t := range point.Topics {
		if topics.Follows(t) {
			b.setGoals(point, id)
		}
		// A planned promotion that was interrupted starts over with the newest point.
		if f, wasFrozen := l.frozen[id]; wasFrozen && topics.Follows(t) {
			b.markLagging(id, f.Point.Began)
		}
	}
	if err := b.freezeTopics(ctx, points, topics.Held); err != nil {
		return err
	}
	b.forgetTopics()
	b.addPartitions()
	b.addReaders()
	var err error
	b.samples, err = l.nextSamples(ctx, points, point)
	if err != nil {
		return err
	}
	b.Complete, err = l.lastComplete(ctx, points, point.Header)
	if err != nil {
		return err
	}
	settings := *point.State
	settings.Partitions = nil
	settings.Positions = nil
	b.settings = settings.Clone()
	b.Backup = backup.ID()
	b.Point = point.Header
	b.Importing = true
	return l.save(ctx, b.contents)
}

// lastComplete asks the backup only in the first round, because a lack can last for weeks, and the search then reads
// the headers of all points. A later round can miss a complete point, which only makes the window of loss longer.
func (c *contents) lastComplete(ctx context.Context, points archive.Points, point state.Header) (time.Time, error) {
	switch {
	case len(point.Lacks) == 0:
		return point.Began, nil
	case c.Point.Number != 0:
		return c.Complete, nil
	}
	complete, err := points.LastComplete(ctx, point)
	if archive.IsGone(err) {
		return time.Time{}, nil
	}
	return complete, err
}

// beginning builds the contents at the beginning of a round.
type beginning struct {
	contents
	old   *contents
	point state.Point
	// added has the partitions that no round has seen, each with the point that has it.
	added map[state.PartitionID]state.Point
}

func (b *beginning) setGoals(point state.Point, topic state.ID) {
	t := point.Topics[topic]
	goals := make([]goal, t.Partitions)
	for number := range t.Partitions {
		id := state.PartitionID{Topic: topic, Partition: number}
		p := point.Partitions[id]
		goals[number] = goal{Start: p.Start, End: p.End, Issued: archive.IssuedBy(p), Copy: lastCopy(p)}
		if _, known := b.partitions[id]; !known {
			if b.added == nil {
				b.added = map[state.PartitionID]state.Point{}
			}
			b.added[id] = point
		}
	}
	b.goals[topic] = goals
}

func (b *beginning) freezeTopics(ctx context.Context, points archive.Points, held map[state.ID]bool) error {
	loaded := map[int64]state.Point{}
	for id := range held {
		if _, followed := b.goals[id]; followed {
			continue
		}
		deletion, deleted := b.point.Deleted[id]
		_, wasFollowed := b.old.goals[id]
		if f, wasFrozen := b.old.frozen[id]; wasFrozen {
			b.frozen[id] = f
			b.goals[id] = b.raiseIssued(id)
			continue
		}
		// The follower has not seen the last point of such a topic, which may have more records.
		if deleted && (!wasFollowed || deletion.LastPoint != b.old.Point.Number) {
			last, found := loaded[deletion.LastPoint]
			if !found {
				var err error
				last, err = points.Point(ctx, deletion.LastPoint)
				if err != nil && !archive.IsGone(err) {
					return err
				}
				loaded[deletion.LastPoint] = last
			}
			if last.State != nil {
				b.freezeAt(last, id)
				continue
			}
		}
		if wasFollowed {
			b.freezeAsSaved(id)
		}
	}
	return nil
}

// raiseIssued returns the goals of a frozen topic with the offsets that the source has issued since.
func (b *beginning) raiseIssued(topic state.ID) []goal {
	goals := slices.Clone(b.old.goals[topic])
	for number := range goals {
		later := b.point.Partitions[state.PartitionID{Topic: topic, Partition: int32(number)}]
		goals[number].Issued = max(goals[number].Issued, archive.IssuedBy(later))
	}
	return goals
}

// freezeAsSaved freezes a topic at the point of the last round.
func (b *beginning) freezeAsSaved(topic state.ID) {
	b.goals[topic] = b.raiseIssued(topic)
	if b.old.Importing {
		b.markLagging(topic, b.old.Finished)
	}
	b.frozen[topic] = b.describeFrozen(b.old.Point, b.old.settings, b.old.positions, topic)
}

// freezeAt freezes a topic at a point that no round has applied. Its partitions that were at that point already
// get its positions.
func (b *beginning) freezeAt(last state.Point, topic state.ID) {
	b.setGoals(last, topic)
	b.frozen[topic] = b.describeFrozen(last.Header, last.State, last.Positions, topic)
	unchanged := !b.old.Importing
	for number := range last.Topics[topic].Partitions {
		id := state.PartitionID{Topic: topic, Partition: number}
		reached, known := b.partitions[id]
		_, lags := b.lags[id]
		unchanged = unchanged && known && !lags && reached.End == last.Partitions[id].End && continuesTail(reached, last.Partitions[id])
	}
	if !unchanged {
		b.markLagging(topic, b.old.Finished)
		return
	}
	b.positions = replacePositions(b.positions, last.Positions, func(id state.PartitionID) bool { return id.Topic == topic })
}

func (b *beginning) markLagging(topic state.ID, since time.Time) {
	for number := range b.goals[topic] {
		id := state.PartitionID{Topic: topic, Partition: int32(number)}
		if _, lags := b.lags[id]; !lags {
			b.lags[id] = lag{Since: since}
		}
	}
}

func (b *beginning) describeFrozen(point state.Header, settings *state.State, positions map[state.PositionKey]state.Position, topic state.ID) frozenTopic {
	f := frozenTopic{Point: point, Topic: settings.Topics[topic], Groups: map[string]state.Group{}, Samples: b.old.samplesOf(topic)}
	for _, acl := range settings.Access.ACLs {
		if acl.ResourceType == "TOPIC" && acl.PatternType == "LITERAL" && acl.ResourceName == f.Topic.Name {
			f.ACLs = append(f.ACLs, acl)
		}
	}
	if len(settings.Groups) == 0 {
		return f
	}
	for key := range positions {
		if key.Topic != topic {
			continue
		}
		if group, configured := settings.Groups[key.Group]; configured {
			f.Groups[key.Group] = group
		}
	}
	return f
}

// forgetTopics drops what belongs to the topics that are neither followed nor frozen.
func (b *beginning) forgetTopics() {
	gone := map[state.ID]bool{}
	for id := range b.old.goals {
		if _, kept := b.goals[id]; !kept {
			gone[id] = true
		}
	}
	if len(gone) == 0 {
		return
	}
	isGone := func(id state.PartitionID) bool { return gone[id.Topic] }
	b.partitions = without(b.partitions, isGone)
	b.lags = without(b.lags, isGone)
	b.scanEnds = without(b.scanEnds, isGone)
	b.positions = without(b.positions, func(key state.PositionKey) bool { return gone[key.Topic] })
	b.tails = without(b.tails, func(key tailKey) bool { return gone[key.Topic] })
	b.scanned = without(b.scanned, func(key scannedKey) bool { return gone[key.Topic] })
}

// addPartitions saves the new partitions as empty ones.
func (b *beginning) addPartitions() {
	if len(b.added) == 0 {
		return
	}
	b.partitions = maps.Clone(b.partitions)
	b.positions = maps.Clone(b.positions)
	points := map[int64]state.Point{}
	for id, point := range b.added {
		b.partitions[id] = emptied(point.Partitions[id])
		points[point.Number] = point
	}
	for number, point := range points {
		for key, position := range point.Positions {
			if b.added[partitionOf(key)].Number == number {
				b.positions[key] = position
			}
		}
	}
}

// addReaders saves the point's new positions as unknown ones. If the round stays unfinished, a promotion then starts
// such a group where it skips nothing. Without any position, a group with auto.offset.reset=latest would skip all
// that the standby has.
func (b *beginning) addReaders() {
	added := map[state.PositionKey]state.Position{}
	for key := range b.point.Positions {
		if _, saved := b.positions[key]; saved {
			continue
		}
		_, isKept := b.goals[key.Topic]
		if _, isFrozen := b.frozen[key.Topic]; isKept && !isFrozen {
			added[key] = state.Position{Offset: state.NoStart}
		}
	}
	if len(added) > 0 {
		maps.Copy(added, b.positions)
		b.positions = added
	}
}

// emptied returns a partition before its first import.
func emptied(p state.Partition) state.Partition {
	return state.Partition{Start: p.Start, End: p.Start, Extents: p.Extents}
}

// without returns a copy of a map that lacks some keys.
func without[K comparable, V any](table map[K]V, drop func(K) bool) map[K]V {
	rest := maps.Clone(table)
	maps.DeleteFunc(rest, func(key K, _ V) bool { return drop(key) })
	return rest
}

// replacePositions returns a copy of saved in which some partitions have the positions of a point (invariant 2).
func replacePositions(saved, ofPoint map[state.PositionKey]state.Position, replaces func(state.PartitionID) bool) map[state.PositionKey]state.Position {
	positions := make(map[state.PositionKey]state.Position, len(ofPoint))
	for key, position := range saved {
		if !replaces(partitionOf(key)) {
			positions[key] = position
		}
	}
	for key, position := range ofPoint {
		if replaces(partitionOf(key)) {
			positions[key] = position
		}
	}
	return positions
}
