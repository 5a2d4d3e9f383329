package standby

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"barnabas/client"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// reasons are phrases that each continue "The promotion waits for".
type reasons []string

// add appends a phrase with a list of names, unless the list is empty.
func (r *reasons) add(format string, names []string) {
	if len(names) > 0 {
		sorting.Sort(names)
		*r = append(*r, fmt.Sprintf(format, listNames(slices.Compact(names))))
	}
}

// differences returns all that keeps a point from being promoted in a planned move.
func (s *sourceState) differences(of part, point state.Point, denials map[state.ACL]bool) []string {
	all := reasons(s.dataDifferences(of, point))
	all.add("the members of these groups to stop and leave: %s (--remove-members saves the session timeout of stopped ones that have no lag)", s.groupsWithMembers(of))
	var open []string
	for producer, topic := range openTransactions(of, point) {
		name := cmp.Or(s.transactionalIDs[producer], fmt.Sprintf("producer %d", producer))
		open = append(open, name+" in "+topic)
	}
	all.add("these transactions to end: %s", open)
	if undecided := point.Cluster.Undecided; undecided != nil {
		all.add("a restore point with whole transactions in these topics: %s", slices.DeleteFunc(slices.Clone(undecided.Topics), func(name string) bool { return !of.selects(name) }))
	}
	if !point.IsCut() {
		all = append(all, "a restore point for which the backup has read all partitions")
	}
	all.add("the backup to get the changed configurations of these topics: %s", s.reconfiguredTopics(point))
	if s.hasOtherACLs(point.Access, denials) {
		all = append(all, "the backup to get the changed ACLs")
	}
	return all
}

// dataDifferences returns the topics, records and positions in which the source differs from a point.
func (s *sourceState) dataDifferences(of part, point state.Point) []string {
	var unknown, gone []string
	for name, t := range s.topics {
		if _, known := point.Topics[state.ID(t.ID)]; !known {
			unknown = append(unknown, name)
		}
	}
	for id, saved := range point.Topics {
		if isFollowable(saved) && of.selects(saved.Name) && state.ID(s.topics[saved.Name].ID) != id {
			gone = append(gone, saved.Name)
		}
	}
	var all reasons
	all.add("the newest records of these topics: %s", s.writtenTopics(point))
	all.add("these topics, which the backup does not have (--exclude leaves one behind): %s", unknown)
	all.add("these topics, which the source has deleted or does not show to this user: %s", gone)
	all.add("the newest committed offsets of these groups: %s", s.movedGroups(of, point))
	return all
}

// writtenTopics returns the topics of a point that have other partitions or log ends, in order.
func (s *sourceState) writtenTopics(point state.Point) (names []string) {
	for name, t := range s.topics {
		saved, known := point.Topics[state.ID(t.ID)]
		hasOtherEnds := saved.Kind == state.Copied && !s.hasEndsOf(point, state.ID(t.ID))
		if known && (saved.Partitions != t.Partitions || hasOtherEnds) {
			names = append(names, name)
		}
	}
	sorting.Sort(names)
	return names
}

func (s *sourceState) hasEndsOf(point state.Point, topic state.ID) bool {
	saved := point.Topics[topic]
	for number := range saved.Partitions {
		p := point.Partitions[state.PartitionID{Topic: topic, Partition: number}]
		end, read := s.ends[client.TopicPartition{Topic: saved.Name, Partition: number}]
		if !read || kafka.Offset(end) != max(p.Start, p.End) {
			return false
		}
	}
	return true
}

// positionsIn returns the positions in the existing partitions of a part, except those that are never restored.
func (s *sourceState) positionsIn(of part) map[position]int64 {
	positions := maps.Clone(s.positions)
	maps.DeleteFunc(positions, func(p position, _ int64) bool {
		return archive.IsOwnGroup(p.group) || !of.selects(p.Topic) || p.Partition >= s.topics[p.Topic].Partitions
	})
	return positions
}

// movedGroups returns the groups whose positions at the source differ from the point's. A position that only the
// point has counts as a difference too. The source hides a group from a user who may not describe it, and the
// promotion would otherwise go ahead without having compared that group.
func (s *sourceState) movedGroups(of part, point state.Point) (groups []string) {
	unmatched := s.positionsIn(of)
	for key, saved := range archive.UserPositions(point) {
		p := position{group: key.Group, Topic: point.Topics[key.Topic].Name, Partition: key.Partition}
		if !of.selects(p.Topic) || !isClientTopic(p.Topic) || saved.Offset < 0 {
			continue
		}
		if offset, found := unmatched[p]; !found || kafka.Offset(offset) != saved.Offset {
			groups = append(groups, p.group)
		}
		delete(unmatched, p)
	}
	for p := range unmatched {
		if _, _, known := point.TopicNamed(p.Topic); known {
			groups = append(groups, p.group)
		}
	}
	return groups
}

// groupsWithMembers returns the groups with members that read the part. For the whole cluster, that includes those
// without any position, such as the workers of Connect.
func (s *sourceState) groupsWithMembers(of part) (groups []string) {
	readsPart := map[string]bool{}
	for p := range s.positions {
		readsPart[p.group] = readsPart[p.group] || of.selects(p.Topic)
	}
	for _, g := range s.groups {
		reads, hasPositions := readsPart[g.GroupID]
		hasMembers := g.State != "Empty" && g.State != "Dead"
		belongsToPart := reads || (!hasPositions && len(of.Topics) == 0)
		if hasMembers && g.GroupID != Group && belongsToPart {
			groups = append(groups, g.GroupID)
		}
	}
	sorting.Sort(groups)
	return groups
}

// openTransactions returns the producers with a transaction that a point has not finished, each with one of the
// part's topics that it writes or commits offsets in.
func openTransactions(of part, point state.Point) map[kafka.ProducerID]string {
	open := map[kafka.ProducerID]string{}
	add := func(producer kafka.ProducerID, topic string) {
		if earlier, found := open[producer]; of.selects(topic) && (!found || topic < earlier) {
			open[producer] = topic
		}
	}
	for id, partition := range point.Partitions {
		for _, t := range partition.Transactions {
			if topic := point.Topics[id.Topic]; topic.Kind == state.Copied {
				add(t.Producer, topic.Name)
			}
			for _, commit := range t.Commits {
				add(t.Producer, commit.Topic)
			}
		}
	}
	return open
}

func (s *sourceState) reconfiguredTopics(point state.Point) (names []string) {
	for name, config := range s.configs {
		saved := maps.Clone(point.Topics[state.ID(s.topics[name].ID)].Configs)
		delete(saved, kafka.RestoreGapsKey)
		if !maps.Equal(saved, config.Own) {
			names = append(names, name)
		}
	}
	return names
}

func (s *sourceState) hasOtherACLs(saved state.Access, denials map[state.ACL]bool) bool {
	if s.acls == nil || saved.ACLsUnknown {
		return false
	}
	unmatched := maps.Clone(s.acls)
	for _, acl := range saved.ACLs {
		if !unmatched[acl] && !denials[acl] {
			return true
		}
		delete(unmatched, acl)
	}
	maps.DeleteFunc(unmatched, func(acl state.ACL, _ bool) bool { return denials[acl] })
	return len(unmatched) > 0
}
