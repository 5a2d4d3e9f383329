// Package sorting has the sorts of package slices, with the same results, for code that is not on a hot path.
//
// Package slices compiles its whole algorithm again for each type of element in each package. These
// functions share the one copy in package sort, and are not inlined (docs/design/build-time.md). In return
// they take up to twice as long and allocate, so code that sorts for each record or request uses slices.
package sorting

import (
	"cmp"
	"iter"
	"sort"
)

// Sort is slices.Sort.
//
//go:noinline
func Sort[E cmp.Ordered](s []E) {
	sort.Slice(s, func(i, j int) bool { return cmp.Less(s[i], s[j]) })
}

// SortFunc is slices.SortFunc.
//
//go:noinline
func SortFunc[E any](s []E, compare func(a, b E) int) {
	sort.Slice(s, func(i, j int) bool { return compare(s[i], s[j]) < 0 })
}

// SortStableFunc is slices.SortStableFunc.
//
//go:noinline
func SortStableFunc[E any](s []E, compare func(a, b E) int) {
	sort.SliceStable(s, func(i, j int) bool { return compare(s[i], s[j]) < 0 })
}

// Sorted is slices.Sorted.
//
//go:noinline
func Sorted[E cmp.Ordered](seq iter.Seq[E]) []E {
	s := collect(seq)
	Sort(s)
	return s
}

// SortedFunc is slices.SortedFunc.
//
//go:noinline
func SortedFunc[E any](seq iter.Seq[E], compare func(a, b E) int) []E {
	s := collect(seq)
	SortFunc(s, compare)
	return s
}

// SortedStableFunc is slices.SortedStableFunc.
//
//go:noinline
func SortedStableFunc[E any](seq iter.Seq[E], compare func(a, b E) int) []E {
	s := collect(seq)
	SortStableFunc(s, compare)
	return s
}

// Keys returns the keys of a map in ascending order, or nil if it is empty.
//
//go:noinline
func Keys[K cmp.Ordered, V any](m map[K]V) []K {
	keys := keysOf(m)
	Sort(keys)
	return keys
}

// KeysFunc is Keys in the order of compare.
//
//go:noinline
func KeysFunc[K comparable, V any](m map[K]V, compare func(a, b K) int) []K {
	keys := keysOf(m)
	SortFunc(keys, compare)
	return keys
}

//go:noinline
func keysOf[K comparable, V any](m map[K]V) []K {
	if len(m) == 0 {
		return nil
	}
	keys := make([]K, 0, len(m))
	for key := range m {
		keys = append(keys, key)
	}
	return keys
}

//go:noinline
func collect[E any](seq iter.Seq[E]) (s []E) {
	seq(func(e E) bool {
		s = append(s, e)
		return true
	})
	return s
}
