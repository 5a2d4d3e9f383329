package sharegroup

import (
	"iter"
	"slices"
	"strings"

	"barnabas/internal/base/immut"
	"barnabas/internal/base/ptr"
	"barnabas/internal/broker/coordinator/assign"
)

// Member epochs with a meaning of their own.
const (
	EpochJoining int32 = 0
	EpochLeaving int32 = -1
)

// The states of a group, as ListGroups names them.
const (
	StateEmpty  = "Empty"
	StateStable = "Stable"
)

// Group is a share group. It is immutable.
type Group struct {
	ID           string
	Epoch        int32
	MetadataHash int64 // of the subscribed topics when the epoch began
	TargetEpoch  int32 // the group epoch for which the target was computed; -1 if there is none
	TargetTime   int64 // when it was computed, in Unix milliseconds; 0 if unknown
	Partitions   Partitions

	members     immut.Map[string, *Member]
	target      immut.Map[string, assign.Assignment]
	subscribers immut.Map[string, int] // by topic name
	bytes       int64
}

// Member is a member of a share group. It is immutable.
type Member struct {
	ID         string
	Rack       *string
	ClientID   string
	ClientHost string
	Topics     []string // sorted, without duplicates

	Epoch         int32
	PreviousEpoch int32
	Assigned      assign.Assignment
}

// New returns a group without records.
func New(id string) *Group {
	return &Group{
		ID:          id,
		Epoch:       1,
		TargetEpoch: 1,
		members:     immut.New[string, *Member](strings.Compare),
		target:      immut.New[string, assign.Assignment](strings.Compare),
		subscribers: immut.New[string, int](strings.Compare),
	}
}

// NewMember returns a member that is about to join.
func NewMember(id string) *Member { return &Member{ID: id, PreviousEpoch: EpochLeaving} }

// Size returns the number of members.
func (g *Group) Size() int { return immut.Len(g.members) }

// Member returns the member with that id, or nil.
func (g *Group) Member(id string) *Member {
	m, _ := immut.Get(g.members, id)
	return m
}

// Members returns the members in the order of their ids.
func (g *Group) Members() iter.Seq[*Member] { return immut.Values(g.members) }

// Target returns a member's target assignment.
func (g *Group) Target(member string) assign.Assignment {
	a, _ := immut.Get(g.target, member)
	return a
}

// Topics returns the sorted names of the topics that members subscribe to.
func (g *Group) Topics() iter.Seq[string] { return immut.Keys(g.subscribers) }

// Bytes estimates the memory that the members' ids and subscriptions take.
func (g *Group) Bytes() int64 { return g.bytes }

// State returns the state of the group.
func (g *Group) State() string {
	if g.Size() == 0 {
		return StateEmpty
	}
	return StateStable
}

// Settled reports whether every member has the target of the group's epoch.
func (g *Group) Settled() bool {
	for m := range g.Members() {
		if m.Epoch != g.Epoch {
			return false
		}
	}
	return true
}

// Bytes estimates the memory that the member takes without its assignment. It is 0 for nil.
func (m *Member) Bytes() int64 {
	if m == nil {
		return 0
	}
	const perMember = 512
	const perTopic = 64
	n := perMember + len(m.ID) + len(ptr.Value(m.Rack)) + len(m.ClientID) + len(m.ClientHost)
	for _, name := range m.Topics {
		n += perTopic + len(name)
	}
	return int64(n)
}

// SameMetadata reports whether both members have the same member metadata record.
func (m *Member) SameMetadata(o *Member) bool {
	sameRack := (m.Rack == nil) == (o.Rack == nil) && ptr.Value(m.Rack) == ptr.Value(o.Rack)
	return sameRack && m.ClientID == o.ClientID && m.ClientHost == o.ClientHost && slices.Equal(m.Topics, o.Topics)
}

func (m *Member) subscribes(topic string) bool {
	_, found := slices.BinarySearch(m.Topics, topic)
	return found
}
