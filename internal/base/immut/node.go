package immut

import "slices"

// fanout is the most entries of a node. A path of a map of 200,000 strings is three
// or four nodes.
const fanout = 32

// node is a leaf, with values, or an inner node, with children. keys[i] of an inner
// node is not above any key of kids[i] and above all keys of kids[i-1].
type node[K, V any] struct {
	owner *Owner
	keys  []K
	vals  []V           // of a leaf
	kids  []*node[K, V] // of an inner node
}

func newLeaf[K, V any](o *Owner) *node[K, V] {
	return &node[K, V]{owner: o}
}

func newInner[K, V any](o *Owner) *node[K, V] {
	return &node[K, V]{owner: o, kids: make([]*node[K, V], 0, 2)}
}

func isLeaf[K, V any](n *node[K, V]) bool { return n.kids == nil }

// first is a lower bound of the keys, exact in a leaf.
func first[K, V any](n *node[K, V]) K { return n.keys[0] }

// own returns n if o owns it, else a copy that o owns.
func own[K, V any](n *node[K, V], o *Owner) *node[K, V] {
	if n.owner == o {
		return n
	}
	c := &node[K, V]{owner: o, keys: slices.Clone(n.keys)}
	if isLeaf(n) {
		c.vals = slices.Clone(n.vals)
	} else {
		c.kids = slices.Clone(n.kids)
	}
	return c
}

// search finds the first key that is not below k.
func search[K, V any](n *node[K, V], cmp func(a, b K) int, k K) (int, bool) {
	low, high := 0, len(n.keys)
	for low < high {
		mid := (low + high) / 2
		switch c := cmp(n.keys[mid], k); {
		case c == 0:
			return mid, true
		case c < 0:
			low = mid + 1
		default:
			high = mid
		}
	}
	return low, false
}

// child turns the result of search in an inner node into the child to go to.
func child[K, V any](n *node[K, V], i int, found bool) int {
	if found || i == 0 {
		return i
	}
	return i - 1
}

// set puts k into the tree under n, which o owns. When n becomes too large it keeps
// its lower half and the upper one is returned.
func set[K, V any](n *node[K, V], m *Map[K, V], o *Owner, k K, v V) *node[K, V] {
	i, found := search(n, m.cmp, k)
	if isLeaf(n) {
		if found {
			n.vals[i] = v
			return nil
		}
		n.keys = slices.Insert(n.keys, i, k)
		n.vals = slices.Insert(n.vals, i, v)
		m.size++
		return split(n, o)
	}
	i = child(n, i, found)
	kid := own(n.kids[i], o)
	n.kids[i] = kid
	right := set(kid, m, o, k, v)
	n.keys[i] = first(kid) // k may be below all others
	if right == nil {
		return nil
	}
	n.keys = slices.Insert(n.keys, i+1, first(right))
	n.kids = slices.Insert(n.kids, i+1, right)
	return split(n, o)
}

// split moves the upper half of a node with too many entries to a new one.
func split[K, V any](n *node[K, V], o *Owner) *node[K, V] {
	if len(n.keys) <= fanout {
		return nil
	}
	at := fanout / 2
	right := &node[K, V]{owner: o, keys: slices.Clone(n.keys[at:])}
	n.keys = shorten(n.keys, at)
	if isLeaf(n) {
		right.vals = slices.Clone(n.vals[at:])
		n.vals = shorten(n.vals, at)
	} else {
		right.kids = slices.Clone(n.kids[at:])
		n.kids = shorten(n.kids, at)
	}
	return right
}

// shorten cuts s to n elements and drops what the rest points to.
func shorten[T any](s []T, n int) []T {
	clear(s[n:])
	return s[:n]
}

// remove takes k, which is there, out of the tree under n, which o owns.
func remove[K, V any](n *node[K, V], m *Map[K, V], o *Owner, k K) {
	i, found := search(n, m.cmp, k)
	if isLeaf(n) {
		n.keys = slices.Delete(n.keys, i, i+1)
		n.vals = slices.Delete(n.vals, i, i+1)
		return
	}
	i = child(n, i, found)
	kid := own(n.kids[i], o)
	n.kids[i] = kid
	remove(kid, m, o, k)
	if len(kid.keys) == 0 {
		n.keys = slices.Delete(n.keys, i, i+1)
		n.kids = slices.Delete(n.kids, i, i+1)
	}
}

// walk visits all entries under n and says whether to go on.
func walk[K, V any](n *node[K, V], yield func(K, V) bool) bool {
	if isLeaf(n) {
		for i, k := range n.keys {
			if !yield(k, n.vals[i]) {
				return false
			}
		}
		return true
	}
	for _, kid := range n.kids {
		if !walk(kid, yield) {
			return false
		}
	}
	return true
}

// walkFrom is walk without the keys below k.
func walkFrom[K, V any](n *node[K, V], cmp func(a, b K) int, k K, yield func(K, V) bool) bool {
	i, found := search(n, cmp, k)
	if isLeaf(n) {
		for ; i < len(n.keys); i++ {
			if !yield(n.keys[i], n.vals[i]) {
				return false
			}
		}
		return true
	}
	i = child(n, i, found)
	if !walkFrom(n.kids[i], cmp, k, yield) {
		return false
	}
	for _, kid := range n.kids[i+1:] {
		if !walk(kid, yield) {
			return false
		}
	}
	return true
}
