package catalog

import "github.com/tidwall/btree"

// index is a sorted map whose copies share their nodes. The zero index is empty. All indexes use one
// instance of the tree, because each instance is compiled again in every package that imports this one.
type index[V any] struct{ tree btree.Map[string, any] }

func (x *index[V]) Len() int { return x.tree.Len() }

func (x *index[V]) Keys() []string { return x.tree.Keys() }

func (x *index[V]) Copy() index[V] { return index[V]{tree: *x.tree.Copy()} }

func (x *index[V]) Set(key string, value V) { x.tree.Set(key, value) }

func (x *index[V]) Get(key string) (V, bool) {
	stored, _ := x.tree.Get(key)
	value, found := stored.(V)
	return value, found
}

// Delete returns the value that the key had.
func (x *index[V]) Delete(key string) (V, bool) {
	stored, _ := x.tree.Delete(key)
	value, found := stored.(V)
	return value, found
}

// Ascend visits the entries from a key on, until visit returns false.
func (x *index[V]) Ascend(from string, visit func(key string, value V) bool) {
	x.tree.Ascend(from, func(key string, stored any) bool { return visit(key, stored.(V)) })
}

// Scan is Ascend from the first key.
func (x *index[V]) Scan(visit func(key string, value V) bool) { x.Ascend("", visit) }
