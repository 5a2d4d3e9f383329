package group

import (
	"cmp"
	"slices"

	"barnabas/internal/base/immut"
	"barnabas/internal/base/timeline"
	"barnabas/internal/protocol/kafka"
)

// committed is an offset that a group has committed. It is never changed.
type committed struct {
	offset      kafka.Offset
	leaderEpoch kafka.LeaderEpoch
	metadata    string
	commitMs    int64
	expireMs    int64 // -1: by offsets.retention.minutes
	topicID     kafka.UUID
	record      kafka.Offset // of its record in the log
}

// offsetKey names an offset.
type offsetKey struct {
	group string
	kafka.TopicPartition
}

func compareKeys(a, b offsetKey) int {
	return cmp.Or(cmp.Compare(a.group, b.group), a.TopicPartition.Compare(b.TopicPartition))
}

// Persistent sets, small and seldom changed: values of timeline maps.
type (
	partitionSet = immut.Map[kafka.TopicPartition, struct{}]
	producerSet  = immut.Map[kafka.ProducerID, struct{}]
	pendingSet   = immut.Map[offsetKey, *committed]
)

// offsetStore has the offsets of all groups.
type offsetStore struct {
	values *timeline.Map[offsetKey, *committed]
	// partitions says which offsets a group has. It changes when the first offset of
	// a partition is committed; later ones only replace a value.
	partitions *timeline.Map[string, partitionSet]
	// pending are offsets of transactions that have not ended, by producer; open
	// are the producers with such offsets, by group.
	pending *timeline.Map[kafka.ProducerID, pendingSet]
	open    *timeline.Map[string, producerSet]
}

func newOffsetStore(r *timeline.Registry) *offsetStore {
	return &offsetStore{
		values:     timeline.NewMap[offsetKey, *committed](r),
		partitions: timeline.NewMap[string, partitionSet](r),
		pending:    timeline.NewMap[kafka.ProducerID, pendingSet](r),
		open:       timeline.NewMap[string, producerSet](r),
	}
}

func (s *offsetStore) get(key offsetKey) *committed {
	v, _ := timeline.Get(s.values, key)
	return v
}

func (s *offsetStore) set(key offsetKey, v *committed) {
	if _, known := timeline.Get(s.values, key); !known {
		set, ok := timeline.Get(s.partitions, key.group)
		if !ok {
			set = immut.New[kafka.TopicPartition, struct{}](kafka.TopicPartition.Compare)
		}
		immut.Set(&set, immut.NewOwner(), key.TopicPartition, struct{}{})
		timeline.Set(s.partitions, key.group, set)
	}
	timeline.Set(s.values, key, v)
}

// remove takes an offset out, and what transactions that have not ended have of it.
func (s *offsetStore) remove(key offsetKey) {
	if _, known := timeline.Get(s.values, key); known {
		timeline.Delete(s.values, key)
		set, _ := timeline.Get(s.partitions, key.group)
		immut.Delete(&set, immut.NewOwner(), key.TopicPartition)
		if immut.Len(set) == 0 {
			timeline.Delete(s.partitions, key.group)
		} else {
			timeline.Set(s.partitions, key.group, set)
		}
	}
	open, _ := timeline.Get(s.open, key.group)
	for id := range immut.Keys(open) {
		if set, ok := timeline.Get(s.pending, id); ok && immut.Delete(&set, immut.NewOwner(), key) {
			timeline.Set(s.pending, id, set)
			if !hasGroup(set, key.group) {
				s.closeFor(key.group, id)
			}
		}
	}
}

// hasGroup says whether one of the offsets is of the group.
func hasGroup(set pendingSet, group string) bool {
	for key := range immut.From(set, offsetKey{group: group}) {
		return key.group == group
	}
	return false
}

// setPending keeps an offset until the transaction ends.
func (s *offsetStore) setPending(id kafka.ProducerID, key offsetKey, v *committed) {
	set, ok := timeline.Get(s.pending, id)
	if !ok {
		set = immut.New[offsetKey, *committed](compareKeys)
	}
	immut.Set(&set, immut.NewOwner(), key, v)
	timeline.Set(s.pending, id, set)
	open, ok := timeline.Get(s.open, key.group)
	if !ok {
		open = immut.New[kafka.ProducerID, struct{}](cmp.Compare[kafka.ProducerID])
	}
	if _, known := immut.Get(open, id); !known {
		immut.Set(&open, immut.NewOwner(), id, struct{}{})
		timeline.Set(s.open, key.group, open)
	}
}

// end ends a transaction. Of an offset that was also committed without it, the
// later record counts.
func (s *offsetStore) end(id kafka.ProducerID, commit bool) {
	set, ok := timeline.Get(s.pending, id)
	if !ok {
		return
	}
	timeline.Delete(s.pending, id)
	for key, v := range immut.All(set) {
		s.closeFor(key.group, id)
		if old := s.get(key); commit && (old == nil || v.record > old.record) {
			s.set(key, v)
		}
	}
}

func (s *offsetStore) closeFor(group string, id kafka.ProducerID) {
	open, ok := timeline.Get(s.open, group)
	if !ok || !immut.Delete(&open, immut.NewOwner(), id) {
		return
	}
	if immut.Len(open) == 0 {
		timeline.Delete(s.open, group)
	} else {
		timeline.Set(s.open, group, open)
	}
}

// isPending says whether a transaction that has not ended has an offset of key.
func (s *offsetStore) isPending(key offsetKey) bool {
	open, ok := timeline.Get(s.open, key.group)
	if !ok {
		return false
	}
	for id := range immut.Keys(open) {
		if set, ok := timeline.Get(s.pending, id); ok {
			if _, is := immut.Get(set, key); is {
				return true
			}
		}
	}
	return false
}

// ofGroup are all offsets of a group, with those that are only pending, in order.
func (s *offsetStore) ofGroup(group string) []offsetKey {
	var keys []offsetKey
	set, _ := timeline.Get(s.partitions, group)
	for tp := range immut.Keys(set) {
		keys = append(keys, offsetKey{group, tp})
	}
	open, _ := timeline.Get(s.open, group)
	for id := range immut.Keys(open) {
		pending, _ := timeline.Get(s.pending, id)
		for key := range immut.Keys(pending) {
			if key.group == group && s.get(key) == nil {
				keys = append(keys, key)
			}
		}
	}
	slices.SortFunc(keys, compareKeys)
	return slices.Compact(keys)
}
