package streams

import (
	"slices"
	"time"

	"barnabas/streams/internal/graph"
	"barnabas/streams/internal/task"
)

// JoinTables joins two tables by key. A change of either side updates the result, whose
// timestamp is the greater of the two sides'. The result has no store of its own.
func JoinTables[K, L, R any](left Table[K, L], right Table[K, R], how JoinKind) Table[K, Pair[L, R]] {
	left.sendOld()
	right.sendOld()
	stores := slices.Concat(left.stores, right.stores)
	out := newFlow[change[K, Pair[L, R]]](&graph.Node{Kind: "join-tables", Parents: []*graph.Node{left.flow.node, right.flow.node}, Stores: stores, Keyed: true})
	if how < Inner || how > Outer {
		out.errorf("%s: the join must be Inner, Left or Outer", out.node.Name())
	}
	joined := func(p Pair[L, R]) bool {
		return p.HasLeft && (p.HasRight || how != Inner) || p.HasRight && how == Outer
	}
	joinSide(left, right, out, joined, func(l L, hasLeft bool, r R, hasRight bool) Pair[L, R] { return Pair[L, R]{l, r, hasLeft, hasRight} })
	joinSide(right, left, out, joined, func(r R, hasRight bool, l L, hasLeft bool) Pair[L, R] { return Pair[L, R]{l, r, hasLeft, hasRight} })
	lookup := func(t *task.Task, v view) getter[K, Pair[L, R]] {
		getLeft, getRight := left.lookup(t, v), right.lookup(t, v)
		return func(key K) (Pair[L, R], int64, bool) {
			l, leftTime, hasLeft := getLeft(key)
			r, rightTime, hasRight := getRight(key)
			if p := (Pair[L, R]{l, r, hasLeft, hasRight}); joined(p) {
				return p, max(timeIf(hasLeft, leftTime), timeIf(hasRight, rightTime)), true
			}
			return Pair[L, R]{}, 0, false
		}
	}
	return Table[K, Pair[L, R]]{flow: out, key: left.key, stores: stores, lookup: lookup, sendOld: func() {}}
}

func timeIf(found bool, timestampMs int64) int64 {
	if found {
		return timestampMs
	}
	return -1
}

// joinSide turns the changes of one table into changes of the join. joined says whether a pair
// is in the result.
func joinSide[K, V, O, P any](this Table[K, V], other Table[K, O], out *flow[change[K, P]], joined func(P) bool, pair func(V, bool, O, bool) P) {
	this.flow.subscribe(func(t *task.Task) func(change[K, V]) {
		get, emit := other.lookup(t, forwarded), out.open(t)
		return func(c change[K, V]) {
			partner, partnerTime, found := get(c.Key)
			newPair, oldPair := pair(c.Value, !c.NullValue, partner, found), pair(c.old, c.hasOld, partner, found)
			result := change[K, P]{hasOld: joined(oldPair), Record: Record[K, P]{Key: c.Key, NullValue: !joined(newPair), Headers: c.Headers,
				Time: time.UnixMilli(max(c.Time.UnixMilli(), timeIf(found, partnerTime)))}}
			if !found && result.NullValue && !result.hasOld {
				return
			}
			if !result.NullValue {
				result.Value = newPair
			}
			if result.hasOld {
				result.old = oldPair
			}
			emit(result)
		}
	})
}
