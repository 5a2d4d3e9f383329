package node

import (
	"barnabas/internal/kafka"
	"barnabas/internal/membership"
	"barnabas/internal/metadata/image"
)

// replicaMembership tells the controller what replicas have to say, once there is
// a membership to tell it through.
type replicaMembership struct{ n *broker }

// AssignDirectory keeps the assignment until the image that it belongs to is the one
// by which validAssignment judges.
func (m replicaMembership) AssignDirectory(topic kafka.UUID, partition int32, dir kafka.UUID) {
	m.n.assigned = append(m.n.assigned, assigned{membership.Replica{Topic: topic, Partition: partition}, dir})
}

// assigned is where a replica lies.
type assigned struct {
	replica   membership.Replica
	directory kafka.UUID
}

// publishAssigned tells the controller where new replicas lie.
func (n *broker) publishAssigned(*image.Delta) {
	for _, a := range n.assigned {
		n.assignments.Assign(a.replica, a.directory, nil)
	}
	n.assigned = nil
}

func (m replicaMembership) DirectoryFailed(dir kafka.UUID) {
	if member := m.n.member.Load(); member != nil {
		member.DirectoryFailed(dir)
	}
}

// validAssignment says whether the metadata has the replica here, in another
// directory.
func (n *broker) validAssignment(r membership.Replica, dir kafka.UUID) bool {
	p := n.Image().Topics.Partition(r.Topic, r.Partition)
	if p == nil {
		return false
	}
	now, ok := p.Directory(n.config.Node.ID)
	return ok && now != dir
}
