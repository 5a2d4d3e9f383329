package sharegroup

import (
	"slices"

	"barnabas/internal/base/immut"
	"barnabas/internal/broker/coordinator/assign"
	"barnabas/internal/protocol/grouprec"
)

// Is reports whether records of a type belong to share groups.
func Is(t grouprec.RecordType) bool {
	return t >= grouprec.TypeShareGroupMemberMetadata && t <= grouprec.TypeShareGroupStatePartitionMetadata
}

// GroupOf returns the group that the key of a share group's record names.
func GroupOf(key grouprec.Message) string {
	switch k := key.(type) {
	case *grouprec.ShareGroupMemberMetadataKey:
		return k.GroupID
	case *grouprec.ShareGroupMetadataKey:
		return k.GroupID
	case *grouprec.ShareGroupTargetAssignmentMetadataKey:
		return k.GroupID
	case *grouprec.ShareGroupTargetAssignmentMemberKey:
		return k.GroupID
	case *grouprec.ShareGroupCurrentMemberAssignmentKey:
		return k.GroupID
	case *grouprec.ShareGroupStatePartitionMetadataKey:
		return k.GroupID
	}
	panic("BUG: sharegroup: a record of another type of group")
}

// Apply returns the group after a record, or nil if the record deletes the group. A nil value
// is a tombstone. Compaction can leave a member's assignment before its metadata, and a
// tombstone without the record that it deletes (invariant 3).
func (g *Group) Apply(key, value grouprec.Message) *Group {
	next := *g
	o := immut.NewOwner()
	switch k := key.(type) {
	case *grouprec.ShareGroupMetadataKey:
		v, ok := value.(*grouprec.ShareGroupMetadataValue)
		if !ok {
			return nil
		}
		next.Epoch = v.Epoch
		next.MetadataHash = v.MetadataHash
	case *grouprec.ShareGroupMemberMetadataKey:
		v, _ := value.(*grouprec.ShareGroupMemberMetadataValue)
		next.applyMember(o, k.MemberID, v)
	case *grouprec.ShareGroupTargetAssignmentMetadataKey:
		v, ok := value.(*grouprec.ShareGroupTargetAssignmentMetadataValue)
		if !ok {
			v = &grouprec.ShareGroupTargetAssignmentMetadataValue{AssignmentEpoch: -1}
		}
		next.TargetEpoch = v.AssignmentEpoch
		next.TargetTime = v.AssignmentTimestamp
	case *grouprec.ShareGroupTargetAssignmentMemberKey:
		if v, ok := value.(*grouprec.ShareGroupTargetAssignmentMemberValue); ok {
			immut.Set(&next.target, o, k.MemberID, assignmentOf(v.TopicPartitions))
		} else {
			immut.Delete(&next.target, o, k.MemberID)
		}
	case *grouprec.ShareGroupCurrentMemberAssignmentKey:
		v, _ := value.(*grouprec.ShareGroupCurrentMemberAssignmentValue)
		next.applyCurrent(o, k.MemberID, v)
	case *grouprec.ShareGroupStatePartitionMetadataKey:
		v, _ := value.(*grouprec.ShareGroupStatePartitionMetadataValue)
		next.Partitions = partitionsOf(v)
	default:
		panic("BUG: sharegroup: a record of another type of group")
	}
	return &next
}

func (g *Group) applyMember(o *immut.Owner, id string, v *grouprec.ShareGroupMemberMetadataValue) {
	if old := g.Member(id); old != nil {
		g.bytes -= old.Bytes()
		g.countSubscribers(o, old.Topics, -1)
	}
	if v == nil {
		immut.Delete(&g.members, o, id)
		return
	}
	m := g.copyOf(id)
	m.Rack = v.RackID
	m.ClientID = v.ClientID
	m.ClientHost = v.ClientHost
	m.Topics = sortedSet(v.SubscribedTopicNames)
	g.bytes += m.Bytes()
	g.countSubscribers(o, m.Topics, 1)
	immut.Set(&g.members, o, id, m)
}

func (g *Group) applyCurrent(o *immut.Owner, id string, v *grouprec.ShareGroupCurrentMemberAssignmentValue) {
	old := g.Member(id)
	if v == nil && old == nil {
		return
	}
	if v == nil {
		v = &grouprec.ShareGroupCurrentMemberAssignmentValue{MemberEpoch: EpochLeaving, PreviousMemberEpoch: EpochLeaving}
	}
	m := g.copyOf(id)
	m.Epoch = v.MemberEpoch
	m.PreviousEpoch = v.PreviousMemberEpoch
	m.Assigned = assignmentOf(v.AssignedPartitions)
	g.bytes += m.Bytes() - old.Bytes()
	immut.Set(&g.members, o, id, m)
}

// copyOf returns a copy of a member that the caller may change, or a new member.
func (g *Group) copyOf(id string) *Member {
	old := g.Member(id)
	if old == nil {
		return NewMember(id)
	}
	m := *old
	return &m
}

func (g *Group) countSubscribers(o *immut.Owner, topics []string, by int) {
	for _, name := range topics {
		n, _ := immut.Get(g.subscribers, name)
		if n+by == 0 {
			immut.Delete(&g.subscribers, o, name)
		} else {
			immut.Set(&g.subscribers, o, name, n+by)
		}
	}
}

func assignmentOf(list []grouprec.AssignedTopic) assign.Assignment {
	topics := make([]Topic, len(list))
	for i := range list {
		topics[i] = Topic{ID: list[i].TopicID, Partitions: list[i].Partitions}
	}
	return NewSet(topics...).assignment()
}

func (s Set) assignment() assign.Assignment {
	var a assign.Assignment
	for _, t := range s {
		if len(t.Partitions) > 0 {
			a = append(a, assign.Partitions{Topic: t.ID, Numbers: t.Partitions})
		}
	}
	return slices.Clip(a)
}

func partitionsOf(v *grouprec.ShareGroupStatePartitionMetadataValue) Partitions {
	if v == nil {
		return Partitions{}
	}
	deleting := make([]Topic, len(v.DeletingTopics))
	for i, t := range v.DeletingTopics {
		deleting[i] = Topic{ID: t.TopicID, Name: t.TopicName}
	}
	return Partitions{Initializing: setOf(v.InitializingTopics), Initialized: setOf(v.InitializedTopics), Deleting: NewSet(deleting...)}
}

func setOf(list []grouprec.SharedTopic) Set {
	topics := make([]Topic, len(list))
	for i, t := range list {
		topics[i] = Topic{ID: t.TopicID, Name: t.TopicName, Partitions: t.Partitions}
	}
	return NewSet(topics...)
}
