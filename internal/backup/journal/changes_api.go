package journal

import (
	"reflect"

	"barnabas/internal/backup/state"
)

// Changes is the difference between two states, with the JSON that an entry has for it. A standby stores its
// copy of a point in the same form.
type Changes = changes

// Table is the difference between two maps.
type Table[K comparable, V any] = table[K, V]

// ChangesBetween returns what turns one state into another.
func ChangesBetween(before, after *state.State) Changes { return changesBetween(before, after) }

// ChangedRows returns what turns one map into another, in the order of compare. It takes no time for one map.
func ChangedRows[K comparable, V any](before, after map[K]V, compare func(a, b K) int) Table[K, V] {
	if reflect.ValueOf(before).UnsafePointer() == reflect.ValueOf(after).UnsafePointer() {
		return Table[K, V]{}
	}
	return changedRows(before, after, compare)
}

// ComparePositions orders positions by group, topic and partition.
func ComparePositions(a, b state.PositionKey) int { return comparePositions(a, b) }

// ApplyTo makes the changes in a state.
func (c *changes) ApplyTo(s *state.State) { c.applyTo(s) }

// ApplyTo makes the changes in a map.
func (t table[K, V]) ApplyTo(m map[K]V) { t.applyTo(m) }
