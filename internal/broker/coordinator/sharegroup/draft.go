package sharegroup

import (
	"barnabas/internal/base/immut"
	"barnabas/internal/broker/coordinator/assign"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/protocol/grouprec"
)

// Draft is a group during one decision.
type Draft struct {
	*Group // with the records so far
	// Records are the decided records, in the order of the log.
	Records []machine.Record
}

// Begin starts a decision about a group.
func Begin(g *Group) *Draft { return &Draft{Group: g} }

// put adds a record; a nil value is a tombstone. Encoding cannot fail, because all strings
// come from requests or records, which limit their length in the same way.
func (d *Draft) put(key, value grouprec.Message) {
	var r machine.Record
	var err error
	r.Key, err = grouprec.AppendKey(nil, key)
	if err == nil && value != nil {
		r.Value, err = grouprec.AppendValue(nil, value, 0)
	}
	if err != nil {
		panic("BUG: sharegroup: encoding a record: " + err.Error())
	}
	d.Records = append(d.Records, r)
	d.Group = d.Apply(key, value)
}

// BumpEpoch starts the next group epoch.
func (d *Draft) BumpEpoch(metadataHash int64) {
	d.put(&grouprec.ShareGroupMetadataKey{GroupID: d.ID}, &grouprec.ShareGroupMetadataValue{Epoch: d.Epoch + 1, MetadataHash: metadataHash})
}

// SetMember stores a member's client, rack and subscription.
func (d *Draft) SetMember(m *Member) {
	d.put(&grouprec.ShareGroupMemberMetadataKey{GroupID: d.ID, MemberID: m.ID}, &grouprec.ShareGroupMemberMetadataValue{
		RackID: m.Rack, ClientID: m.ClientID, ClientHost: m.ClientHost, SubscribedTopicNames: m.Topics,
	})
}

// setCurrent stores a member's epochs and assignment.
func (d *Draft) setCurrent(m *Member) {
	d.put(&grouprec.ShareGroupCurrentMemberAssignmentKey{GroupID: d.ID, MemberID: m.ID}, &grouprec.ShareGroupCurrentMemberAssignmentValue{
		MemberEpoch: m.Epoch, PreviousMemberEpoch: m.PreviousEpoch, AssignedPartitions: assignedTopics(m.Assigned),
	})
}

func (d *Draft) setTarget(member string, a assign.Assignment) {
	d.put(&grouprec.ShareGroupTargetAssignmentMemberKey{GroupID: d.ID, MemberID: member},
		&grouprec.ShareGroupTargetAssignmentMemberValue{TopicPartitions: assignedTopics(a)})
}

// SetTargetEpoch declares the target current. The timestamp is in Unix milliseconds; with 0 the
// next target need not wait for the assignment interval.
func (d *Draft) SetTargetEpoch(timestampMs int64) {
	d.put(&grouprec.ShareGroupTargetAssignmentMetadataKey{GroupID: d.ID},
		&grouprec.ShareGroupTargetAssignmentMetadataValue{AssignmentEpoch: d.Epoch, AssignmentTimestamp: timestampMs})
}

// SetPartitions stores which partitions have state.
func (d *Draft) SetPartitions(p Partitions) {
	v := &grouprec.ShareGroupStatePartitionMetadataValue{
		InitializingTopics: sharedTopics(p.Initializing),
		InitializedTopics:  sharedTopics(p.Initialized),
	}
	for _, t := range p.Deleting {
		v.DeletingTopics = append(v.DeletingTopics, grouprec.NamedTopic{TopicID: t.ID, TopicName: t.Name})
	}
	d.put(&grouprec.ShareGroupStatePartitionMetadataKey{GroupID: d.ID}, v)
}

// Remove removes a member.
func (d *Draft) Remove(member string) {
	d.put(&grouprec.ShareGroupCurrentMemberAssignmentKey{GroupID: d.ID, MemberID: member}, nil)
	d.put(&grouprec.ShareGroupTargetAssignmentMemberKey{GroupID: d.ID, MemberID: member}, nil)
	d.put(&grouprec.ShareGroupMemberMetadataKey{GroupID: d.ID, MemberID: member}, nil)
}

// Tombstones returns the records that delete a group without members, in the order that
// Apache Kafka's replay requires.
func (g *Group) Tombstones() []machine.Record {
	d := Begin(g)
	for member := range immut.Keys(g.target) {
		d.put(&grouprec.ShareGroupTargetAssignmentMemberKey{GroupID: g.ID, MemberID: member}, nil)
	}
	d.put(&grouprec.ShareGroupTargetAssignmentMetadataKey{GroupID: g.ID}, nil)
	d.put(&grouprec.ShareGroupStatePartitionMetadataKey{GroupID: g.ID}, nil)
	d.put(&grouprec.ShareGroupMetadataKey{GroupID: g.ID}, nil)
	return d.Records
}

func assignedTopics(a assign.Assignment) []grouprec.AssignedTopic {
	list := make([]grouprec.AssignedTopic, len(a))
	for i, t := range a {
		list[i] = grouprec.AssignedTopic{TopicID: t.Topic, Partitions: t.Numbers}
	}
	return list
}

func sharedTopics(s Set) []grouprec.SharedTopic {
	list := make([]grouprec.SharedTopic, len(s))
	for i, t := range s {
		list[i] = grouprec.SharedTopic{TopicID: t.ID, TopicName: t.Name, Partitions: t.Partitions}
	}
	return list
}
