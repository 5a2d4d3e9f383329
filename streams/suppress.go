package streams

import (
	"slices"
	"time"

	"barnabas/streams/internal/graph"
	"barnabas/streams/internal/state"
	"barnabas/streams/internal/task"
)

// Final returns the last value of each window, when the window closes. The windows wait in the
// store NAME-store. A window closes when an update of the table, for any key in the same task, has
// a timestamp that is the grace period past the window's end; see also Windows.CloseIdle.
//
// It is Kafka Streams' suppress(untilWindowCloses(unbounded())). As there, a window is emitted
// again if its aggregation still accepts a record for it. That cannot happen with the tumbling,
// hopping or calendar windows of AggregateWindows; docs/streams/windows.md lists the other cases.
func Final[K, V any](name string, tb Table[Windowed[K], V], options ...StoreOption) Stream[Windowed[K], V] {
	s := suppression[Windowed[K]]{kind: "final", windowEnd: func(w Windowed[K]) int64 { return w.End.UnixMilli() }, windows: tb.windows}
	if tb.windows == nil {
		tb.flow.errorf("Final %s: the table of %s does not come from a windowed aggregation", name, tb.flow.node.Name())
	} else {
		s.waitMs = tb.windows.closesAfter().Milliseconds()
		tb.windows.hasFinal = true
	}
	return suppress(name, tb, s, options).Stream()
}

// Suppress limits the rate of updates. The first update of a key waits in the store NAME-store,
// where later ones replace it, until an update of any key in the same task has a timestamp that is
// limit past its own. Meanwhile lookups see the value before it. It is Kafka Streams'
// suppress(untilTimeLimit(limit, unbounded())).
func (tb Table[K, V]) Suppress(name string, limit time.Duration, options ...StoreOption) Table[K, V] {
	if err := checkDurations(limit); err != nil {
		tb.flow.errorf("Suppress %s: %w", name, err)
	}
	// The result is not windowed for Final: a window's last update can wait here while the
	// update that closes the window passes.
	return suppress(name, tb, suppression[K]{kind: "suppress", waitMs: limit.Milliseconds()}, options)
}

// suppression says how long updates wait.
type suppression[K any] struct {
	kind   string
	waitMs int64
	// windowEnd and windows are set for Final.
	windowEnd func(K) int64
	windows   *windowing
}

func suppress[K, V any](name string, tb Table[K, V], s suppression[K], options []StoreOption) Table[K, V] {
	spec := tableSpec(tb.flow.node.Builder(), name+"-store", options)
	spec.Timestamped = false
	spec.Layout = state.OpenTimed
	if tb.value == nil {
		tb.flow.errorf("%s %s: the values of %s have no serde; see Materialize", s.kind, name, tb.flow.node.Name())
	}
	tb.sendOld()
	sendOld := false
	buffer := func(t *task.Task) *suppressBuffer[K, V] {
		return task.Shared(t, spec, func() *suppressBuffer[K, V] { return newSuppressBuffer(t, spec, tb, s, sendOld) })
	}
	out := Table[K, V]{key: tb.key, value: tb.value, stores: slices.Concat(tb.stores, []*task.StoreSpec{spec}), sendOld: func() { sendOld = true }}
	out.flow = derive(tb.flow, graph.Node{Kind: s.kind, ReadsTime: true, Stores: []*task.StoreSpec{spec}}, func(t *task.Task, emit func(change[K, V])) func(change[K, V]) {
		b := buffer(t)
		b.emit = emit
		if s.windows != nil {
			s.windows.closeWhenIdle(t, b.clock)
		}
		return b.update
	})
	out.lookup = func(t *task.Task, v view) getter[K, V] { return buffer(t).getter(tb.lookup(t, v)) }
	return out
}

// closeWhenIdle makes the clock of a Final follow the wall clock while the task is idle. The
// aggregation's clocks move with it, so that a window that was emitted accepts no more records.
func (w *windowing) closeWhenIdle(t *task.Task, final *task.Clock) {
	if w.idle == 0 {
		return
	}
	clocks := task.Shared(t, w, func() *[]*task.Clock {
		clocks := new([]*task.Clock)
		for _, name := range w.clocks {
			*clocks = append(*clocks, t.Clock(name))
		}
		t.OnIdle(w.idle, func(elapsed time.Duration) {
			latest := int64(-1)
			for _, c := range *clocks {
				latest = max(latest, c.Time())
			}
			for _, c := range *clocks {
				if latest >= 0 {
					c.Advance(latest + elapsed.Milliseconds())
				}
			}
		})
		return clocks
	})
	*clocks = append(*clocks, final)
}
