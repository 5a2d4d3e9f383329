package sharegroup

import (
	"slices"
	"time"

	"barnabas/internal/base/immut"
	"barnabas/internal/broker/coordinator/assign"
	"barnabas/internal/broker/coordinator/consumergroup"
)

// assignable returns the initialized partitions of the subscribed topics, by topic name.
func (g *Group) assignable(topics consumergroup.Topics) []Topic {
	var list []Topic
	for name := range g.Topics() {
		t, exists := topics.ByName(name)
		if have, _ := g.Partitions.Initialized.Topic(t.ID); exists && len(have.Partitions) > 0 {
			list = append(list, Topic{ID: t.ID, Name: name, Partitions: have.Partitions})
		}
	}
	return list
}

// HasUnassigned reports whether an initialized partition of a subscribed topic is in no
// member's target.
func (g *Group) HasUnassigned(topics consumergroup.Topics) bool {
	var assigned []Topic
	for m := range g.Members() {
		for _, t := range g.Target(m.ID) {
			assigned = append(assigned, Topic{ID: t.Topic, Partitions: t.Numbers})
		}
	}
	return len(NewSet(g.assignable(topics)...).Without(NewSet(assigned...))) > 0
}

// Assign computes the target of every member for the group's epoch.
func (d *Draft) Assign(now time.Time, topics consumergroup.Topics) {
	members := slices.Collect(d.Members())
	previous := make([]assign.Assignment, len(members))
	for i, m := range members {
		previous[i] = d.Target(m.ID)
	}
	for i, next := range simple(members, previous, d.assignable(topics)) {
		if _, stored := immut.Get(d.target, members[i].ID); !stored || !next.Equal(previous[i]) {
			d.setTarget(members[i].ID, next)
		}
	}
	d.SetTargetEpoch(now.UnixMilli())
}

// Reconcile moves a member to its target. The target may be older than the member's
// subscription, so topics that the member no longer subscribes to are left out.
func (d *Draft) Reconcile(id string, topics consumergroup.Topics) {
	m := d.Member(id)
	next := *m
	if m.Epoch != d.TargetEpoch {
		next.PreviousEpoch = m.Epoch
		next.Epoch = d.TargetEpoch
	}
	next.Assigned = slices.DeleteFunc(slices.Clone(d.Target(id)), func(p assign.Partitions) bool {
		t, exists := topics.ByID(p.Topic)
		return !exists || !m.subscribes(t.Name)
	})
	if next.Epoch != m.Epoch || !next.Assigned.Equal(m.Assigned) {
		d.setCurrent(&next)
	}
}
