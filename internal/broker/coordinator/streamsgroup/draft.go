package streamsgroup

import (
	"slices"

	"barnabas/internal/base/immut"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/protocol/grouprec"
)

// Draft is a group under decision.
type Draft struct {
	*Group // with all records so far
	// Records are the changes, in the order of the log.
	Records []machine.Record
}

// Begin begins a decision.
func Begin(g *Group) *Draft { return &Draft{Group: g} }

func (d *Draft) put(key, value grouprec.Message) {
	r := tombstone(key)
	if value != nil {
		r.Value = encodeValue(value)
	}
	d.Records = append(d.Records, r)
	d.Group = d.Apply(key, value)
}

// tombstone and encodeValue cannot fail: each string comes from a request or a record,
// whose strings have the same limit.
func tombstone(key grouprec.Message) machine.Record {
	b, err := grouprec.AppendKey(nil, key)
	if err != nil {
		panic("BUG: streamsgroup: key of a record: " + err.Error())
	}
	return machine.Record{Key: b}
}

func encodeValue(value grouprec.Message) []byte {
	b, err := grouprec.AppendValue(nil, value, 0)
	if err != nil {
		panic("BUG: streamsgroup: value of a record: " + err.Error())
	}
	return b
}

// SetTopology gives the group its topology.
func (d *Draft) SetTopology(v *grouprec.StreamsGroupTopologyValue) {
	d.put(&grouprec.StreamsGroupTopologyKey{GroupID: d.ID}, v)
}

// BeginEpoch begins a group epoch, whose target is to be computed from these inputs.
func (d *Draft) BeginEpoch(in Inputs) {
	v := d.Metadata
	v.Epoch++
	v.MetadataHash = in.MetadataHash
	v.ValidatedTopologyEpoch = in.ValidatedTopologyEpoch
	v.LastAssignmentConfigs = in.Configs
	d.put(&grouprec.StreamsGroupMetadataKey{GroupID: d.ID}, &v)
}

// SetMetadata adds a member, or changes what it says about itself.
func (d *Draft) SetMetadata(member string, m *Metadata) {
	v := &grouprec.StreamsGroupMemberMetadataValue{
		InstanceID: m.Instance, RackID: m.Rack, ClientID: m.ClientID, ClientHost: m.ClientHost,
		RebalanceTimeoutMs: m.RebalanceTimeoutMs, TopologyEpoch: m.TopologyEpoch, ProcessID: m.Process,
	}
	if e := m.Endpoint; e != nil {
		v.UserEndpoint = &grouprec.UserEndpoint{Host: e.Host, Port: e.Port}
	}
	for _, tag := range m.Tags {
		v.ClientTags = append(v.ClientTags, grouprec.ClientTag{Key: tag.Key, Value: tag.Value})
	}
	d.put(&grouprec.StreamsGroupMemberMetadataKey{GroupID: d.ID, MemberID: member}, v)
}

func (d *Draft) setProgress(member string, p Progress) {
	d.put(&grouprec.StreamsGroupCurrentMemberAssignmentKey{GroupID: d.ID, MemberID: member}, &grouprec.StreamsGroupCurrentMemberAssignmentValue{
		MemberEpoch:                   p.Epoch,
		PreviousMemberEpoch:           p.PreviousEpoch,
		State:                         int8(p.State),
		ActiveTasks:                   p.Assigned.heldRecords(Active),
		StandbyTasks:                  p.Assigned.heldRecords(Standby),
		WarmupTasks:                   p.Assigned.heldRecords(Warmup),
		ActiveTasksPendingRevocation:  p.Revoking.heldRecords(Active),
		StandbyTasksPendingRevocation: p.Revoking.heldRecords(Standby),
		WarmupTasksPendingRevocation:  p.Revoking.heldRecords(Warmup),
	})
}

func (a Assignment) heldRecords(role Role) []grouprec.OwnedTasks {
	var records []grouprec.OwnedTasks
	for id, tasks := range a[role].bySubtopology() {
		r := grouprec.OwnedTasks{SubtopologyID: id, Partitions: tasks.partitions(), AssignmentEpochs: []int32{}}
		if role == Active {
			for _, t := range tasks {
				r.AssignmentEpochs = append(r.AssignmentEpochs, t.Epoch)
			}
		}
		records = append(records, r)
	}
	return records
}

func (d *Draft) setTarget(member string, a Assignment) {
	d.put(&grouprec.StreamsGroupTargetAssignmentMemberKey{GroupID: d.ID, MemberID: member}, &grouprec.StreamsGroupTargetAssignmentMemberValue{
		ActiveTasks:  a[Active].targetRecords(),
		StandbyTasks: a[Standby].targetRecords(),
		WarmupTasks:  a[Warmup].targetRecords(),
	})
}

func (s Tasks) targetRecords() []grouprec.AssignedTasks {
	var records []grouprec.AssignedTasks
	for id, tasks := range s.bySubtopology() {
		records = append(records, grouprec.AssignedTasks{SubtopologyID: id, Partitions: tasks.partitions()})
	}
	return records
}

// completeTarget says that the targets are those of the group epoch.
func (d *Draft) completeTarget(timestampMs int64) {
	d.put(&grouprec.StreamsGroupTargetAssignmentMetadataKey{GroupID: d.ID},
		&grouprec.StreamsGroupTargetAssignmentMetadataValue{AssignmentEpoch: d.Epoch(), AssignmentTimestamp: timestampMs})
}

// Remove takes members out and begins an epoch.
func (d *Draft) Remove(members ...string) {
	for _, id := range members {
		d.deleteMember(id)
	}
	d.BeginEpoch(d.Inputs())
	if d.Size() == 0 {
		d.completeTarget(0)
	}
}

func (d *Draft) deleteMember(id string) {
	d.put(&grouprec.StreamsGroupCurrentMemberAssignmentKey{GroupID: d.ID, MemberID: id}, nil)
	d.put(&grouprec.StreamsGroupTargetAssignmentMemberKey{GroupID: d.ID, MemberID: id}, nil)
	d.put(&grouprec.StreamsGroupMemberMetadataKey{GroupID: d.ID, MemberID: id}, nil)
}

// Suspend keeps the place and the tasks of a static member that leaves for a while. What it
// was revoking is free. The assignment epochs become 0, the epoch of its successor.
func (d *Draft) Suspend(m *Member) {
	p := m.Progress
	p.Epoch = EpochStaticLeave
	p.Revoking = Assignment{}
	p.Assigned[Active] = slices.Clone(p.Assigned[Active])
	for i := range p.Assigned[Active] {
		p.Assigned[Active][i].Epoch = EpochJoining
	}
	d.setProgress(m.ID, p)
}

// Replace gives the place of a suspended member to a member that joins.
func (d *Draft) Replace(old *Member, id string) {
	target := d.Target(old.ID)
	p := old.Progress
	p.Epoch = EpochJoining
	p.PreviousEpoch = EpochJoining
	d.deleteMember(old.ID)
	d.SetMetadata(id, &old.Metadata)
	d.setTarget(id, target)
	d.setProgress(id, p)
}

// Tombstones delete a group that has no members.
func (g *Group) Tombstones() []machine.Record {
	var records []machine.Record
	for id := range immut.Keys(g.target) {
		records = append(records, tombstone(&grouprec.StreamsGroupTargetAssignmentMemberKey{GroupID: g.ID, MemberID: id}))
	}
	return append(records,
		tombstone(&grouprec.StreamsGroupTargetAssignmentMetadataKey{GroupID: g.ID}),
		tombstone(&grouprec.StreamsGroupMetadataKey{GroupID: g.ID}),
		tombstone(&grouprec.StreamsGroupTopologyKey{GroupID: g.ID}),
	)
}
