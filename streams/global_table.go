package streams

import (
	"barnabas/serde"
	"barnabas/streams/internal/graph"
	"barnabas/streams/internal/task"
)

// GlobalTable is a table of which every instance has all partitions (GlobalKTable). It is loaded
// before processing starts and then updated independently of the streams' timestamps.
type GlobalTable[K, V any] struct {
	node  *graph.Node
	spec  *task.StoreSpec
	key   serde.Serde[K]
	value serde.Serde[V]
}

// GlobalTableFrom reads a topic as a global table that is kept in the store of the given name.
// The topic itself serves as the store's changelog.
func GlobalTableFrom[K, V any](b *Builder, name string, topic Topic[K, V], options ...StoreOption) GlobalTable[K, V] {
	source := addSource(b.graph(), topic, false)
	spec := tableSpec(b.graph(), name, options)
	source.node.Global = true
	spec.Global = true
	n := graph.Node{Kind: "global-table", Stores: []*task.StoreSpec{spec}, Global: true}
	derive(source, n, func(t *task.Task, _ func(struct{})) func(Record[K, V]) {
		store := t.Store(spec)
		key := keyCodec(t, topic.Key, topic.Name)
		value := valueCodec(t, topic.Value, topic.Name)
		return func(r Record[K, V]) {
			if r.NullKey {
				t.Counters().Dropped.Add(1)
				return
			}
			store.Put(key.encode(r.Key), value.encodeOrNull(r.Value, r.NullValue), r.Time.UnixMilli())
		}
	})
	return GlobalTable[K, V]{node: source.node, spec: spec, key: topic.Key, value: topic.Value}
}

// LookupGlobal joins each record of a stream with the global table's value of the key that
// keyOf returns. keyOf returns false if the record refers to no key. The stream need not be
// partitioned like the table. how is Inner or Left. Records with a null value are dropped.
func LookupGlobal[K, L, G, R any](s Stream[K, L], tb GlobalTable[G, R], how JoinKind, keyOf func(Record[K, L]) (G, bool)) Stream[K, Pair[L, R]] {
	n := graph.Node{Kind: "lookup-global", Stores: []*task.StoreSpec{tb.spec}, JoinsNullKeys: how == Left}
	out := derive(s.flow, n, func(t *task.Task, emit func(Record[K, Pair[L, R]])) func(Record[K, L]) {
		topic := tb.node.Source.Topic.Name
		store := t.Store(tb.spec)
		keys := keyCodec(t, tb.key, topic)
		values := valueCodec(t, tb.value, topic)
		return lookupIn(t, func(key G) (value R, _ int64, _ bool) {
			local := store.Get(keys.encode(key))
			if local == nil {
				return value, 0, false
			}
			timestamp, encoded, err := task.SplitTimestamped(local)
			return values.decodeStored(encoded), timestamp, store.Check(err)
		}, how, keyOf, emit)
	})
	requireInnerOrLeft(out, how)
	if tb.node.Builder() != out.node.Builder() {
		out.errorf("%s: its inputs come from different builders", out.node.Name())
	}
	return Stream[K, Pair[L, R]]{flow: out, rekeyed: s.rekeyed}
}
