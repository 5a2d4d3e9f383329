// Package bounded provides the map behind caches of values that can be computed again.
//
// A full map evicts arbitrary entries. It does not track use, because several callers look up a
// value for every record: a lookup changes nothing, so it can run under a read lock.
//
// The operations are functions, so that only their callers compile them (docs/design/build-time.md).
package bounded

// Limit bounds a Map. A zero field sets no bound.
type Limit struct {
	Entries int
	Bytes   int // the sum of the sizes that were given to PutSized
}

// Map is a map that evicts entries to stay within a limit. The zero value is empty, which is why
// the limit is an argument of each insertion. Only calls that do not insert may run concurrently.
type Map[K comparable, V any] struct {
	entries map[K]entry[V]
	bytes   int
}

type entry[V any] struct {
	value V
	bytes int
}

// Get returns the value of key.
func Get[K comparable, V any](m *Map[K, V], key K) (value V, found bool) {
	e, found := m.entries[key]
	return e.value, found
}

// Len returns the number of entries.
func Len[K comparable, V any](m *Map[K, V]) int { return len(m.entries) }

// Put sets the value of key in a map that holds at most maxEntries.
func Put[K comparable, V any](m *Map[K, V], key K, value V, maxEntries int) {
	PutSized(m, key, value, 0, Limit{Entries: maxEntries})
}

// PutSized sets the value of key and evicts other entries until the limit holds. An entry that
// exceeds the limit by itself is kept, as the only one.
func PutSized[K comparable, V any](m *Map[K, V], key K, value V, bytes int, limit Limit) {
	if m.entries == nil {
		m.entries = map[K]entry[V]{}
	}
	m.bytes += bytes - m.entries[key].bytes
	delete(m.entries, key)
	for other, old := range m.entries {
		tooMany := limit.Entries != 0 && len(m.entries) >= limit.Entries
		tooLarge := limit.Bytes != 0 && m.bytes > limit.Bytes
		if !tooMany && !tooLarge {
			break
		}
		m.bytes -= old.bytes
		delete(m.entries, other)
	}
	m.entries[key] = entry[V]{value: value, bytes: bytes}
}
