package journal

import (
	"bytes"
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"barnabas/internal/backup/state"
)

// changes is the difference between two states.
type changes struct {
	Cluster    *state.Cluster                            `json:"cluster,omitempty"`
	Topics     table[state.ID, state.Topic]              `json:"topics,omitzero"`
	Partitions table[state.PartitionID, state.Partition] `json:"partitions,omitzero"`
	Segments   table[state.PartitionID, []state.ID]      `json:"segments,omitzero"`
	Groups     table[string, state.Group]                `json:"groups,omitzero"`
	Positions  table[state.PositionKey, state.Position]  `json:"positions,omitzero"`
	Access     *state.Access                             `json:"access,omitempty"`
	Deleted    table[state.ID, state.Deleted]            `json:"deleted,omitzero"`
	Lost       lostTable                                 `json:"lost,omitzero"`
}

// table is the difference between two maps, in the order of the keys.
type table[K comparable, V any] struct {
	Set     []row[K, V] `json:"set,omitempty"`
	Removed []K         `json:"removed,omitempty"`
}

type lostTable = table[state.PartitionID, []state.LostRange]

type row[K comparable, V any] struct {
	Key   K `json:"key"`
	Value V `json:"value"`
}

func changesBetween(before, after *state.State) changes {
	return changes{
		Cluster:    changedValue(before.Cluster, after.Cluster),
		Topics:     changedRows(before.Topics, after.Topics, state.ID.Compare),
		Partitions: changedRows(before.Partitions, after.Partitions, state.PartitionID.Compare),
		Segments:   changedRows(before.Segments, after.Segments, state.PartitionID.Compare),
		Groups:     changedRows(before.Groups, after.Groups, strings.Compare),
		Positions:  changedRows(before.Positions, after.Positions, comparePositions),
		Access:     changedValue(before.Access, after.Access),
		Deleted:    changedRows(before.Deleted, after.Deleted, state.ID.Compare),
		Lost:       changedRows(before.Lost, after.Lost, state.PartitionID.Compare),
	}
}

func comparePositions(a, b state.PositionKey) int {
	order := cmp.Or(strings.Compare(a.Group, b.Group), a.Topic.Compare(b.Topic), cmp.Compare(a.Partition, b.Partition))
	switch {
	case order != 0 || a.Share == b.Share:
		return order
	case a.Share:
		return 1
	}
	return -1
}

func changedValue[V any](before, after V) *V {
	if storedAlike(before, after) {
		return nil
	}
	return &after
}

func changedRows[K comparable, V any](before, after map[K]V, compare func(a, b K) int) (t table[K, V]) {
	for key, value := range after {
		if old, found := before[key]; !found || !storedAlike(old, value) {
			t.Set = append(t.Set, row[K, V]{Key: key, Value: value})
		}
	}
	for key := range before {
		if _, found := after[key]; !found {
			t.Removed = append(t.Removed, key)
		}
	}
	slices.SortFunc(t.Set, func(a, b row[K, V]) int { return compare(a.Key, b.Key) })
	slices.SortFunc(t.Removed, compare)
	return t
}

// storedAlike reports whether two values are stored as the same text. After a restart, an empty map
// has become nil and a time has lost its monotonic part, and neither is a change.
func storedAlike[V any](a, b V) bool {
	if reflect.DeepEqual(&a, &b) {
		return true
	}
	textA, errA := json.Marshal(&a)
	textB, errB := json.Marshal(&b)
	return errA == nil && errB == nil && bytes.Equal(textA, textB)
}

func (c *changes) applyTo(s *state.State) {
	if c.Cluster != nil {
		s.Cluster = *c.Cluster
	}
	if c.Access != nil {
		s.Access = *c.Access
	}
	c.Topics.applyTo(s.Topics)
	for _, r := range c.Topics.Set {
		s.Topics[r.Key] = r.Value.Translated()
	}
	c.Partitions.applyTo(s.Partitions)
	c.Segments.applyTo(s.Segments)
	c.Groups.applyTo(s.Groups)
	c.Positions.applyTo(s.Positions)
	c.Deleted.applyTo(s.Deleted)
	c.Lost.applyTo(s.Lost)
}

func (t table[K, V]) applyTo(m map[K]V) {
	for _, key := range t.Removed {
		delete(m, key)
	}
	for _, r := range t.Set {
		m[r.Key] = r.Value
	}
}

// needPoint reports whether the changes that lead to s are a reason to write a point. Changes to the partitions of a
// Followed topic, which is __consumer_offsets, are none. Consumers commit the same offsets again and again, so that
// topic grows even in an idle cluster, and every round would write a point.
func (c changes) needPoint(s *state.State) bool {
	for _, r := range c.Partitions.Set {
		if s.Topics[r.Key.Topic].Kind != state.Followed {
			return true
		}
	}
	c.Partitions.Set = nil
	return !reflect.ValueOf(c).IsZero()
}
