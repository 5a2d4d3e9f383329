package timecut

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"barnabas/client"
	"barnabas/internal/backup/apply"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
)

// outageTopic is a selected topic that the base point or a later one has.
type outageTopic struct {
	id state.ID
	// source is the last point up to outage.later that has the topic. later is the topic as that point describes it.
	source archive.Point
	later  state.Topic
	// created is set if the base point lacks the topic, and deleted if the later point does.
	created, deleted bool
	// staysAtBase is set if it stays as the base point has it, because its owner writes the later records again.
	staysAtBase bool
	cuts        []*partitionCut
	// uncut counts the offsets that the point in source adds to the partitions which cannot be cut. behind is set
	// if that point lacks records that had been written by its own time.
	uncut  int64
	behind bool
}

// listOutageTopics sets outage.topics, in the order of their names and then oldest incarnation first.
func (p *cutter) listOutageTopics(ctx context.Context, o *outage) error {
	sources := map[int64]archive.Point{o.base.Number: o.base, o.later.Number: o.later}
	incarnations := archive.IncarnationsOf(o.later)
	owners := p.restoredGroups(o)
	for _, name := range sorting.Keys(incarnations) {
		for _, inc := range slices.Backward(incarnations[name]) {
			if inc.LastPoint < o.base.Number || !p.Selects(name) {
				continue
			}
			if _, loaded := sources[inc.LastPoint]; !loaded {
				source, err := p.Archive.Load(ctx, inc.LastPoint)
				if err != nil {
					return err
				}
				sources[inc.LastPoint] = source
			}
			if source := sources[inc.LastPoint]; source.Topics[inc.ID].Kind != state.Followed {
				o.topics = append(o.topics, o.newTopic(inc.ID, source, owners))
			}
		}
	}
	return nil
}

// restoredGroups returns the groups that get positions in a topic other than their own internal ones.
func (p *cutter) restoredGroups(o *outage) []string {
	groups := map[string]bool{}
	for _, from := range []archive.Point{o.base, o.later} {
		for key := range archive.UserPositions(from.Point) {
			if name := from.Topics[key.Topic].Name; !p.SkipOffsets && p.Selects(name) && !archive.IsStreamsTopic(key.Group, name) {
				groups[key.Group] = true
			}
		}
	}
	return slices.Collect(maps.Keys(groups))
}

func (o *outage) newTopic(id state.ID, source archive.Point, groups []string) *outageTopic {
	saved, inBase := o.base.Topics[id]
	t := &outageTopic{id: id, source: source, later: source.Topics[id], created: !inBase, deleted: source.Number != o.later.Number}
	// Committed offsets are restored from the base point. The source offsets of Connect and the internal topics of
	// a Streams application must be of that same moment, so they get no later records.
	t.staysAtBase = t.later.Role == state.ConnectOffsets || slices.ContainsFunc(groups, func(group string) bool { return archive.IsStreamsTopic(group, t.later.Name) })
	if t.staysAtBase || t.later.Kind == state.Unprotected {
		return t
	}
	// "cluster backup" has tiered topics beside the copied ones, and those end at the point.
	canCut := t.later.Kind == state.Copied && (t.created || saved.Kind == state.Copied)
	bounds := timeBounds{since: o.since.UnixMilli(), at: o.at.UnixMilli(), until: source.Ended.UnixMilli()}
	for number := range t.later.Partitions {
		partition := state.PartitionID{Topic: id, Partition: number}
		base := o.base.Partitions[partition]
		later := source.Partitions[partition]
		lacksRecords := later.Missing() > 0 || !later.Oldest.IsZero()
		t.behind = t.behind || (canCut && lacksRecords)
		if c := newPartitionCut(partition, base, later, bounds); c != nil && canCut {
			t.cuts = append(t.cuts, c)
		} else {
			t.uncut += offsetsSince(base, later)
		}
	}
	return t
}

// offsetsSince counts the offsets that a partition has got since the base point. A log that has not grown
// can have been truncated and written again, which begins a new copy.
func offsetsSince(base, later state.Partition) int64 {
	copiedAgain := len(base.Extents) > 0 && len(later.Extents) > 0 && lastCopy(base) != lastCopy(later)
	if copiedAgain && later.Wanted <= base.Wanted {
		return int64(max(0, later.Wanted-later.Extents[len(later.Extents)-1].From))
	}
	return int64(max(0, later.Wanted-base.Wanted))
}

// isExtended reports whether the topic gets records that the base point lacks.
func (t *outageTopic) isExtended() bool {
	return slices.ContainsFunc(t.cuts, (*partitionCut).isExtended)
}

func (c *partitionCut) isExtended() bool { return c.added() > 0 || c.hasNewTransactions() }

// applyOutage sets Extended to a point that has the cuts. It has the number of the later point,
// because a read of the journal looks only at the entries up to that number.
func (p *cutter) applyOutage(o *outage) {
	extended := archive.Point{Header: o.base.Header, State: o.base.Clone()}
	extended.Number = o.later.Number
	extended.Ended = o.at
	p.Cuts = map[state.ID]archive.TimeCut{}
	for _, t := range o.topics {
		if !t.isExtended() {
			continue
		}
		p.Cuts[t.id] = archive.TimeCut{At: o.at.UnixMilli(), Unfinished: o.isUnfinished()}
		if t.created {
			p.addCreatedTopic(extended, t)
		}
		t.extend(extended)
	}
	if len(p.Cuts) > 0 {
		p.Extended = extended
	}
}

// addCreatedTopic adds a topic that had records at the requested time, in place of an older one of its name.
// It gets the ACLs of its source, as literal ones so that they open no other topic.
func (p *cutter) addCreatedTopic(extended archive.Point, t *outageTopic) {
	if id, _, replaced := extended.TopicNamed(t.later.Name); replaced {
		delete(extended.Topics, id)
		p.Warn("Topic %s was deleted and created again before the requested time, so the new one is restored. --generation %d restores the old one.", t.later.Name, p.Base.Number)
	}
	extended.Topics[t.id] = t.later
	access := &extended.Access
	access.ACLsUnknown = access.ACLsUnknown || t.source.Access.ACLsUnknown
	for _, acl := range t.source.Access.ACLs {
		if apply.Covers(client.ACL(acl), t.later.Name) && !slices.Contains(access.ACLs, acl) {
			access.ACLs = append(slices.Clip(access.ACLs), state.ACL(apply.Literal(client.ACL(acl), t.later.Name)))
		}
	}
}

// extend gives a point the topic's cuts. A group that began to read the topic after the base point gets
// an unknown position, which stands for the log start.
func (t *outageTopic) extend(extended archive.Point) {
	topic := extended.Topics[t.id]
	topic.Role = cmp.Or(topic.Role, t.later.Role)
	for _, c := range t.cuts {
		if !c.isExtended() {
			continue
		}
		extended.Partitions[c.id] = c.result()
		if c.id.Partition >= topic.Partitions {
			topic.Partitions = t.later.Partitions
		}
	}
	extended.Topics[t.id] = topic
	for key := range archive.UserPositions(t.source.Point) {
		if _, known := extended.Positions[key]; key.Topic == t.id && !known {
			extended.Positions[key] = state.Position{Offset: state.NoStart}
		}
	}
}
