package streams

import (
	"context"

	"barnabas/streams/internal/graph"
	"barnabas/streams/internal/task"
)

// PeekContext is Peek for a function that calls another service. The context is that of Task.Context.
func (s Stream[K, V]) PeekContext(f func(context.Context, Record[K, V]) error) Stream[K, V] {
	s.flow = derive(s.flow, graph.Node{Kind: "peek"}, func(t *task.Task, emit func(Record[K, V])) func(Record[K, V]) {
		return func(r Record[K, V]) {
			if !t.Failed() && succeeded(t, f(t.Context(), r)) {
				emit(r)
			}
		}
	})
	return s
}

// MapValuesContext is MapValues for a function that calls another service. The context is that of Task.Context.
func MapValuesContext[K, V, W any](s Stream[K, V], f func(context.Context, Record[K, V]) (W, error)) Stream[K, W] {
	return Stream[K, W]{flow: derive(s.flow, graph.Node{Kind: "map-values"}, func(t *task.Task, emit func(Record[K, W])) func(Record[K, V]) {
		return func(r Record[K, V]) {
			if t.Failed() {
				return
			}
			if value, err := f(t.Context(), r); succeeded(t, err) {
				emit(withValue(&r, value))
			}
		}
	}), rekeyed: s.rekeyed}
}

// MapContext is Map for a function that calls another service. The context is that of Task.Context.
func MapContext[K, V, L, W any](s Stream[K, V], f func(context.Context, Record[K, V]) (L, W, error)) Stream[L, W] {
	return Stream[L, W]{flow: derive(s.flow, graph.Node{Kind: "map"}, func(t *task.Task, emit func(Record[L, W])) func(Record[K, V]) {
		return func(r Record[K, V]) {
			if t.Failed() {
				return
			}
			if key, value, err := f(t.Context(), r); succeeded(t, err) {
				emit(Record[L, W]{Key: key, Value: value, Time: r.Time, Headers: r.Headers})
			}
		}
	}), rekeyed: true}
}
