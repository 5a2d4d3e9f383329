package backup

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// firstEndsTimeout limits the requests of one round for first ends. A group without them only repeats records after
// a restore, so they must not delay the point.
const firstEndsTimeout = 10 * time.Second

// subscription is a consumer group that has an offset in a topic.
type subscription struct {
	group string
	topic state.ID
}

func (s subscription) compare(other subscription) int {
	return cmp.Or(strings.Compare(s.group, other.group), s.topic.Compare(other.topic))
}

func (s subscription) key(partition int32) state.PositionKey {
	return state.PositionKey{Group: s.group, Topic: s.topic, Partition: partition}
}

// countOffsets returns in how many partitions the group has an offset.
func (s subscription) countOffsets(in *state.State) (count int32) {
	for number := range in.Topics[s.topic].Partitions {
		if _, committed := in.Positions[s.key(number)]; committed {
			count++
		}
	}
	return count
}

// lacksOffsets reports whether the group has an offset in some partitions of a copied topic, and not in all.
func (s subscription) lacksOffsets(in *state.State) bool {
	topic := in.Topics[s.topic]
	count := s.countOffsets(in)
	return topic.Kind == state.Copied && count > 0 && count < topic.Partitions
}

func (s subscription) setFirstEnds(in *state.State, ends []kafka.Offset) {
	group := in.Groups[s.group]
	if group.FirstEnds == nil {
		group.FirstEnds = map[state.ID][]kafka.Offset{}
	}
	group.FirstEnds[s.topic] = ends
	in.Groups[s.group] = group
}

// addFirstEnds gives the groups of the next state their state.Group.FirstEnds. They are found only in the round that
// sees a group's first offset in a topic. Later ends would hide records that have arrived while the group was running.
func (r *round) addFirstEnds(ctx context.Context, next *state.State) {
	for id, group := range r.last.Groups {
		for topic, ends := range group.FirstEnds {
			s := subscription{group: id, topic: topic}
			if s.lacksOffsets(next) && hasSameHistory(topic, r.last.State, next) {
				s.setFirstEnds(next, ends)
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, firstEndsTimeout)
	defer cancel()
	earliest := earliestCommits(r.commitTimes)
	for _, s := range sorting.KeysFunc(earliest, subscription.compare) {
		if s.countOffsets(r.last.State) > 0 || !s.lacksOffsets(next) {
			continue
		}
		var ends []kafka.Offset
		if r.last.Topics[s.topic].Kind == state.Copied && len(r.last.Lacks) == 0 {
			ends = endsAtPoint(s, r.last.State, next)
		} else if earliest[s] > 0 {
			ends = r.endsAtTime(ctx, s.topic, earliest[s], next)
		}
		if slices.ContainsFunc(ends, func(end kafka.Offset) bool { return end > 0 }) {
			s.setFirstEnds(next, ends)
		}
	}
}

// earliestCommits returns the earliest of the times of each consumer group in each topic.
func earliestCommits(times map[state.PositionKey]kafka.TimestampMs) map[subscription]kafka.TimestampMs {
	earliest := map[subscription]kafka.TimestampMs{}
	for key, at := range times {
		s := subscription{group: key.Group, topic: key.Topic}
		if known, found := earliest[s]; !key.Share && (!found || at < known) {
			earliest[s] = at
		}
	}
	return earliest
}

// hasSameHistory reports whether the offsets of a topic mean the same records in two states.
func hasSameHistory(topic state.ID, before, after *state.State) bool {
	for number := range before.Topics[topic].Partitions {
		id := state.PartitionID{Topic: topic, Partition: number}
		if lastCopy(before.Partitions[id]) != lastCopy(after.Partitions[id]) {
			return false
		}
	}
	return true
}

func lastCopy(p state.Partition) state.Copy {
	if len(p.Extents) == 0 {
		return 0
	}
	return p.Extents[len(p.Extents)-1].Copy
}

// endsAtPoint returns the ends of the last point, at which the group had no offset in the topic. It returns nil if
// the group's first offsets are below them, because such a group has begun at older records.
func endsAtPoint(s subscription, last, next *state.State) (ends []kafka.Offset) {
	for number := range last.Topics[s.topic].Partitions {
		p := last.Partitions[state.PartitionID{Topic: s.topic, Partition: number}]
		ends = append(ends, belowTransactions(p.End, p))
	}
	if next.IsBehind(s.group, s.topic, ends) || !hasSameHistory(s.topic, last, next) {
		return nil
	}
	return ends
}

// endsAtTime asks the cluster for the first records from a time on. It is for the groups that are older than the
// backup of the topic, and returns nil if a partition does not respond.
func (r *round) endsAtTime(ctx context.Context, topic state.ID, at kafka.TimestampMs, next *state.State) (ends []kafka.Offset) {
	queries := make([]source.Query, next.Topics[topic].Partitions)
	for number := range queries {
		queries[number] = source.Query{Partition: state.PartitionID{Topic: topic, Partition: int32(number)}, Time: at}
	}
	offsets, err := r.logs.Offsets(ctx, queries, firstEndsTimeout)
	if err != nil || slices.ContainsFunc(offsets, func(o source.Offset) bool { return o.Err != nil }) {
		return nil
	}
	for i, o := range offsets {
		p := next.Partitions[queries[i].Partition]
		end := p.End
		if o.Offset >= 0 {
			end = min(end, o.Offset)
		}
		ends = append(ends, belowTransactions(end, p))
	}
	return ends
}

// belowTransactions lowers an end to the first record of an unfinished transaction, which a consumer gets later.
func belowTransactions(end kafka.Offset, p state.Partition) kafka.Offset {
	for _, t := range p.Transactions {
		end = min(end, t.First)
	}
	return end
}
