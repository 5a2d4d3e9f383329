package streamsgroup

import (
	"iter"
	"slices"
	"strings"

	"barnabas/internal/base/immut"
	"barnabas/internal/protocol/grouprec"
)

// initialEpoch is that of a new group and of its empty target.
const initialEpoch = 1

// NotValidated is the validated topology epoch of a group whose topics are not ready.
const NotValidated = -1

// Group is a streams group. It is never changed.
type Group struct {
	ID string
	// Metadata has the group epoch and what that epoch was begun for.
	Metadata    grouprec.StreamsGroupMetadataValue
	Topology    *Topology // nil until its record is applied
	TargetEpoch int32
	TargetTime  int64 // in milliseconds since 1970; 0 if the next target need not wait

	members immut.Map[string, *Member]
	target  immut.Map[string, Assignment]
	index   index

	arrivals uint64
	buckets  uint32 // of Apache Kafka's table of members
}

// New returns a group of which only the id is known.
func New(id string) *Group {
	g := &Group{
		ID:          id,
		Metadata:    *grouprec.NewStreamsGroupMetadataValue(),
		TargetEpoch: initialEpoch,
		members:     immut.New[string, *Member](strings.Compare),
		target:      immut.New[string, Assignment](strings.Compare),
		index:       newIndex(),
	}
	g.Metadata.Epoch = initialEpoch
	return g
}

// Epoch is the group epoch.
func (g *Group) Epoch() int32 { return g.Metadata.Epoch }

// Size is the number of members.
func (g *Group) Size() int { return immut.Len(g.members) }

// Member returns the member with that id, or nil.
func (g *Group) Member(id string) *Member {
	m, _ := immut.Get(g.members, id)
	return m
}

// Static returns the member with that instance id, or nil.
func (g *Group) Static(instance string) *Member {
	id, ok := immut.Get(g.index.static, instance)
	if !ok {
		return nil
	}
	return g.Member(id)
}

// Members yields the members in the order of their ids.
func (g *Group) Members() iter.Seq[*Member] { return immut.Values(g.members) }

// Target is what a member is to hold.
func (g *Group) Target(member string) Assignment {
	a, _ := immut.Get(g.target, member)
	return a
}

// Bytes is about what the group takes of memory.
func (g *Group) Bytes() int64 {
	if g.Topology == nil {
		return g.index.bytes
	}
	return g.index.bytes + g.Topology.bytes
}

// The states of a group, as ListGroups names them.
const (
	StateEmpty       = "Empty"
	StateNotReady    = "NotReady"
	StateAssigning   = "Assigning"
	StateReconciling = "Reconciling"
	StateStable      = "Stable"
)

// State returns one of the states above.
func (g *Group) State() string {
	stable, _ := immut.Get(g.index.stable, g.TargetEpoch)
	switch {
	case g.Size() == 0:
		return StateEmpty
	case g.Topology == nil || g.Topology.Epoch != g.Metadata.ValidatedTopologyEpoch:
		return StateNotReady
	case g.Epoch() > g.TargetEpoch:
		return StateAssigning
	case stable < g.Size():
		return StateReconciling
	}
	return StateStable
}

// Subscribed reports whether members read the topic. An empty group keeps its topology,
// but reads nothing.
func (g *Group) Subscribed(topic string) bool {
	return g.Size() > 0 && len(g.readers(topic)) > 0
}

// MayCommit reports whether a member has had the task that reads a partition since the
// given member epoch. No other member can have committed for it since then.
func (g *Group) MayCommit(m *Member, epoch int32, topic string, partition int32) bool {
	return slices.ContainsFunc(g.readers(topic), func(subtopology string) bool {
		since, ok := m.ActiveSince(Task{Subtopology: subtopology, Partition: partition})
		return ok && since <= epoch
	})
}

func (g *Group) readers(topic string) []string {
	if g.Topology == nil {
		return nil
	}
	return g.Topology.readers[topic]
}

// Topology is the record of a topology, with an index.
type Topology struct {
	*grouprec.StreamsGroupTopologyValue
	readers map[string][]string // ids of subtopologies, by source or repartition source topic
	bytes   int64
}

func newTopology(v *grouprec.StreamsGroupTopologyValue) *Topology {
	t := &Topology{StreamsGroupTopologyValue: v, readers: map[string][]string{}}
	for _, s := range v.Subtopologies {
		for _, name := range s.SourceTopics {
			t.readers[name] = append(t.readers[name], s.SubtopologyID)
		}
		for _, topic := range s.RepartitionSourceTopics {
			t.readers[topic.Name] = append(t.readers[topic.Name], s.SubtopologyID)
		}
	}
	const expansion = 4 // from the record to its decoded and its configured form
	t.bytes = expansion * int64(len(encodeValue(v)))
	return t
}
