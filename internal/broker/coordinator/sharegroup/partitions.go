package sharegroup

import (
	"bytes"
	"cmp"
	"slices"

	"barnabas/internal/base/immut"
	"barnabas/internal/broker/coordinator/consumergroup"
	"barnabas/internal/protocol/kafka"
)

// Partitions records which partitions of a group have state at a share coordinator.
type Partitions struct {
	// Initializing partitions may have state: it was requested, and is not known to be stored.
	Initializing Set
	// Initialized partitions have state, and only they are assigned.
	Initialized Set
	// Deleting topics may still have state in any partition. They list no partitions. A deleted topic
	// stays here while members wait for its successor: see WithoutDeleted.
	Deleting Set
}

// Topic is some partitions of one topic.
type Topic struct {
	ID         kafka.UUID
	Name       string
	Partitions []int32 // sorted, without duplicates
}

// Set is a set of partitions, sorted by topic id. Its methods return new sets.
type Set []Topic

// NewSet returns the set of the given partitions, which may be in any order and repeat.
func NewSet(topics ...Topic) Set {
	sorted := slices.Clone(topics)
	slices.SortStableFunc(sorted, func(a, b Topic) int { return compareID(a, b.ID) })
	var s Set
	for _, t := range sorted {
		if len(s) == 0 || s[len(s)-1].ID != t.ID {
			s = append(s, Topic{ID: t.ID, Name: t.Name})
		}
		last := &s[len(s)-1]
		last.Partitions = append(last.Partitions, t.Partitions...)
	}
	for i := range s {
		slices.Sort(s[i].Partitions)
		s[i].Partitions = slices.Compact(s[i].Partitions)
	}
	return s
}

func compareID(t Topic, id kafka.UUID) int { return bytes.Compare(t.ID[:], id[:]) }

// Whole returns all partitions of a topic.
func Whole(t consumergroup.Topic) Topic {
	numbers := make([]int32, t.Partitions)
	for i := range numbers {
		numbers[i] = int32(i)
	}
	return Topic{ID: t.ID, Name: t.Name, Partitions: numbers}
}

// Topic returns the partitions of one topic, and whether the set names the topic.
func (s Set) Topic(id kafka.UUID) (Topic, bool) {
	i, found := slices.BinarySearchFunc(s, id, compareID)
	if !found {
		return Topic{}, false
	}
	return s[i], true
}

// Equal reports whether both sets have the same partitions.
func (s Set) Equal(o Set) bool {
	return slices.EqualFunc(s, o, func(a, b Topic) bool { return a.ID == b.ID && slices.Equal(a.Partitions, b.Partitions) })
}

// Union returns the partitions that are in either set.
func (s Set) Union(o Set) Set { return NewSet(slices.Concat(s, o)...) }

// Without returns the partitions that are not in o. It omits topics with none left.
func (s Set) Without(o Set) Set {
	var rest Set
	for _, t := range s {
		other, _ := o.Topic(t.ID)
		t.Partitions = slices.DeleteFunc(slices.Clone(t.Partitions), func(p int32) bool {
			_, found := slices.BinarySearch(other.Partitions, p)
			return found
		})
		if len(t.Partitions) > 0 {
			rest = append(rest, t)
		}
	}
	return rest
}

// withoutTopics returns the topics that o does not name.
func (s Set) withoutTopics(o Set) Set {
	return slices.DeleteFunc(slices.Clone(s), func(t Topic) bool {
		_, found := o.Topic(t.ID)
		return found
	})
}

// hasNamesake reports whether the set has another topic with the name of t.
func (s Set) hasNamesake(t Topic) bool {
	return slices.ContainsFunc(s, func(o Topic) bool { return o.Name == t.Name && o.ID != t.ID })
}

// Equal reports whether both have the same partitions in each state.
func (p Partitions) Equal(o Partitions) bool {
	return p.Initializing.Equal(o.Initializing) && p.Initialized.Equal(o.Initialized) && p.Deleting.Equal(o.Deleting)
}

// Recreated returns the topics of s that have taken the name of a topic which the group has read.
func (p Partitions) Recreated(s Set) Set {
	return slices.DeleteFunc(slices.Clone(s), func(t Topic) bool {
		return !p.Initialized.hasNamesake(t) && !p.Deleting.hasNamesake(t)
	})
}

// All returns every topic that may have state.
func (p Partitions) All() Set { return p.Initialized.Union(p.Initializing).Union(p.Deleting) }

// BeginInitializing returns p before state is requested for s. An initialized partition stays
// so, whatever becomes of the request.
func (p Partitions) BeginInitializing(s Set) Partitions {
	p.Initializing = p.Initializing.Union(s.Without(p.Initialized))
	p.Deleting = p.Deleting.withoutTopics(s)
	return p
}

// EndInitializing returns p after the state of s is stored.
func (p Partitions) EndInitializing(s Set) Partitions {
	p.Initializing = p.Initializing.Without(s)
	p.Initialized = p.Initialized.Union(s)
	p.Deleting = slices.DeleteFunc(slices.Clone(p.Deleting), s.hasNamesake)
	return p
}

// BeginDeleting returns p before the state of the topics of s is deleted.
func (p Partitions) BeginDeleting(s Set) Partitions {
	p = p.Forget(s)
	names := make(Set, len(s))
	for i, t := range s {
		names[i] = Topic{ID: t.ID, Name: t.Name}
	}
	p.Deleting = p.Deleting.Union(names)
	return p
}

// EndDeleting returns p after the state of the topics of s is deleted.
func (p Partitions) EndDeleting(s Set) Partitions {
	p.Deleting = p.Deleting.withoutTopics(s)
	return p
}

// Forget returns p without the topics of s.
func (p Partitions) Forget(s Set) Partitions {
	return Partitions{
		Initializing: p.Initializing.withoutTopics(s),
		Initialized:  p.Initialized.withoutTopics(s),
		Deleting:     p.Deleting.withoutTopics(s),
	}
}

// Gone returns the topics of p that no longer exist.
func (p Partitions) Gone(topics consumergroup.Topics) Set {
	return slices.DeleteFunc(p.All(), func(t Topic) bool {
		_, exists := topics.ByID(t.ID)
		return exists
	})
}

// WithoutDeleted returns the group's partitions without those of deleted topics. A topic that the
// group has read and still subscribes to is kept as deleting, so that any coordinator of the group
// recognizes the topic that is created in its place.
func (g *Group) WithoutDeleted(deleted Set) Partitions {
	var awaited Set
	for _, t := range slices.Concat(g.Partitions.Initialized, g.Partitions.Deleting) {
		_, gone := deleted.Topic(t.ID)
		if gone && g.subscribes(t.Name) {
			awaited = append(awaited, t)
		}
	}
	return g.Partitions.Forget(deleted).BeginDeleting(NewSet(awaited...))
}

// Abandoned returns the deleting topics that no longer exist and that no member subscribes to.
func (g *Group) Abandoned(topics consumergroup.Topics) Set {
	return slices.DeleteFunc(slices.Clone(g.Partitions.Deleting), func(t Topic) bool {
		_, exists := topics.ByID(t.ID)
		return exists || g.subscribes(t.Name)
	})
}

func (g *Group) subscribes(topic string) bool {
	_, found := immut.Get(g.subscribers, topic)
	return found
}

// Uninitialized returns the partitions of subscribed topics that are not initialized.
func (g *Group) Uninitialized(topics consumergroup.Topics) Set {
	var incomplete []Topic
	for name := range g.Topics() {
		t, exists := topics.ByName(name)
		if have, _ := g.Partitions.Initialized.Topic(t.ID); exists && len(have.Partitions) != int(t.Partitions) {
			incomplete = append(incomplete, Whole(t))
		}
	}
	return NewSet(incomplete...).Without(g.Partitions.Initialized)
}

func sortedSet[T cmp.Ordered](list []T) []T {
	return slices.Compact(slices.Sorted(slices.Values(list)))
}
