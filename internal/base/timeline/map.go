package timeline

import "iter"

// Map is a map whose changes its registry can undo. See the package comment.
type Map[K comparable, V any] struct {
	registry  *Registry
	committed map[K]V
	pending   map[K]*versions[K, V] // invariant 2
	length    int                   // of the latest state
}

// versions are the changes of one key that are in flight, oldest first.
type versions[K comparable, V any] struct {
	owner *Map[K, V]
	key   K
	list  []version[V]
	one   [1]version[V] // where list lies while a single change is in flight
}

// version is what a key was set to, or that it was deleted.
type version[V any] struct {
	value   V
	present bool
}

// NewMap returns an empty map of the registry.
func NewMap[K comparable, V any](r *Registry) *Map[K, V] {
	return &Map[K, V]{registry: r, committed: map[K]V{}, pending: map[K]*versions[K, V]{}}
}

// Get is the latest value of the key.
func Get[K comparable, V any](m *Map[K, V], key K) (value V, ok bool) {
	if len(m.pending) > 0 {
		if v := m.pending[key]; v != nil {
			last := v.list[len(v.list)-1]
			return last.value, last.present
		}
	}
	value, ok = m.committed[key]
	return value, ok
}

// GetCommitted is the value of the key as of the last Commit.
func GetCommitted[K comparable, V any](m *Map[K, V], key K) (value V, ok bool) {
	value, ok = m.committed[key]
	return value, ok
}

// Set gives the key a value, which must not be changed afterwards.
func Set[K comparable, V any](m *Map[K, V], key K, value V) {
	changeKey(m, key, version[V]{value: value, present: true})
}

// Delete removes the key. It does nothing if the key is not there.
func Delete[K comparable, V any](m *Map[K, V], key K) {
	if _, ok := Get(m, key); ok {
		changeKey(m, key, version[V]{})
	}
}

// Len is the number of keys of the latest state.
func Len[K comparable, V any](m *Map[K, V]) int { return m.length }

// LenCommitted is the number of keys as of the last Commit.
func LenCommitted[K comparable, V any](m *Map[K, V]) int { return len(m.committed) }

// All iterates over the latest state.
func All[K comparable, V any](m *Map[K, V]) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for key, value := range m.committed {
			if v := m.pending[key]; v != nil {
				last := v.list[len(v.list)-1]
				if !last.present {
					continue
				}
				value = last.value
			}
			if !yield(key, value) {
				return
			}
		}
		for key, v := range m.pending {
			if _, seen := m.committed[key]; seen {
				continue
			}
			if last := v.list[len(v.list)-1]; last.present && !yield(key, last.value) {
				return
			}
		}
	}
}

// AllCommitted iterates over the state as of the last Commit.
func AllCommitted[K comparable, V any](m *Map[K, V]) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for key, value := range m.committed {
			if !yield(key, value) {
				return
			}
		}
	}
}

func changeKey[K comparable, V any](m *Map[K, V], key K, next version[V]) {
	if m.registry.direct {
		commit(m, key, next)
		m.length = len(m.committed)
		return
	}
	if _, was := Get(m, key); was != next.present {
		grow(m, next.present)
	}
	v := m.pending[key]
	if v == nil {
		v = &versions[K, V]{owner: m, key: key}
		v.list = v.one[:0]
		m.pending[key] = v
	}
	v.list = append(v.list, next)
	m.registry.changes = append(m.registry.changes, (*keyChange[K, V])(v))
}

func commit[K comparable, V any](m *Map[K, V], key K, v version[V]) {
	if v.present {
		m.committed[key] = v.value
	} else {
		delete(m.committed, key)
	}
}

// grow follows a change of the length by one.
func grow[K comparable, V any](m *Map[K, V], added bool) {
	if added {
		m.length++
	} else {
		m.length--
	}
}

// keyChange gives versions the methods of change, where a Map does not lead to them.
type keyChange[K comparable, V any] versions[K, V]

func (v *keyChange[K, V]) commitOldest() {
	commit(v.owner, v.key, v.list[0])
	v.list[0] = version[V]{}
	v.list = v.list[1:]
	v.forgetIfSettled()
}

func (v *keyChange[K, V]) revertNewest() {
	last := len(v.list) - 1
	was := v.list[last].present
	v.list[last] = version[V]{}
	v.list = v.list[:last]
	v.forgetIfSettled()
	if _, is := Get(v.owner, v.key); is != was {
		grow(v.owner, is)
	}
}

// forgetIfSettled keeps invariant 2.
func (v *keyChange[K, V]) forgetIfSettled() {
	if len(v.list) == 0 {
		delete(v.owner.pending, v.key)
	}
}
