package immut

import "iter"

// Owner marks the nodes that may be changed in place.
type Owner struct{ _ byte } // not of size zero: each has an address of its own

// NewOwner returns an owner that owns nothing yet.
func NewOwner() *Owner { return new(Owner) }

// Map is a sorted map. The zero Map is empty and can be read; New returns one that
// can be changed.
type Map[K, V any] struct {
	cmp  func(a, b K) int
	root *node[K, V] // nil: empty
	size int
}

// New returns an empty map in the order of cmp.
func New[K, V any](cmp func(a, b K) int) Map[K, V] { return Map[K, V]{cmp: cmp} }

// Len is the number of keys.
func Len[K, V any](m Map[K, V]) int { return m.size }

// Get returns the value of k.
func Get[K, V any](m Map[K, V], k K) (v V, ok bool) {
	for n := m.root; n != nil; {
		i, found := search(n, m.cmp, k)
		if isLeaf(n) {
			if found {
				return n.vals[i], true
			}
			return v, false
		}
		n = n.kids[child(n, i, found)]
	}
	return v, false
}

// Set puts v in place of k's value.
func Set[K, V any](m *Map[K, V], o *Owner, k K, v V) {
	if m.root == nil {
		m.root = newLeaf[K, V](o)
	}
	m.root = own(m.root, o)
	if right := set(m.root, m, o, k, v); right != nil {
		root := newInner[K, V](o)
		root.keys = append(root.keys, first(m.root), first(right))
		root.kids = append(root.kids, m.root, right)
		m.root = root
	}
}

// Delete takes k away and says whether it was there.
func Delete[K, V any](m *Map[K, V], o *Owner, k K) bool {
	if _, ok := Get(*m, k); !ok {
		return false
	}
	m.root = own(m.root, o)
	remove(m.root, m, o, k)
	m.size--
	for !isLeaf(m.root) && len(m.root.kids) == 1 {
		m.root = m.root.kids[0]
	}
	if m.size == 0 {
		m.root = nil
	}
	return true
}

// All goes over the map in order.
func All[K, V any](m Map[K, V]) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		if m.root != nil {
			walk(m.root, yield)
		}
	}
}

// From goes over the keys from k on, in order.
func From[K, V any](m Map[K, V], k K) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		if m.root != nil {
			walkFrom(m.root, m.cmp, k, yield)
		}
	}
}

// Keys goes over the keys in order.
func Keys[K, V any](m Map[K, V]) iter.Seq[K] {
	return func(yield func(K) bool) {
		for k := range All(m) {
			if !yield(k) {
				return
			}
		}
	}
}

// Values goes over the values in order of their keys.
func Values[K, V any](m Map[K, V]) iter.Seq[V] {
	return func(yield func(V) bool) {
		for _, v := range All(m) {
			if !yield(v) {
				return
			}
		}
	}
}
