package streams

import (
	"barnabas/streams/internal/graph"
	"barnabas/streams/internal/task"
)

// Builder collects a topology. The zero value is empty. Operators do not return errors: New
// reports every mistake in the topology. A Builder must not change after New.
type Builder graph.Builder

func (b *Builder) graph() *graph.Builder { return (*graph.Builder)(b) }

// Describe returns the topology as text, in the layout of Kafka Streams.
func (b *Builder) Describe() (string, error) {
	t, err := b.graph().Compile()
	if err != nil {
		return "", err
	}
	return t.String(), nil
}

// Mermaid returns the topology as a Mermaid flowchart.
func (b *Builder) Mermaid() (string, error) {
	t, err := b.graph().Compile()
	if err != nil {
		return "", err
	}
	return t.Mermaid(), nil
}

// flow is the typed output of a node. Each task turns the flows into a chain of function
// calls, starting at its sources.
type flow[T any] struct {
	node *graph.Node
	next []func(*task.Task) func(T)
}

// newFlow adds a node to the builder of its first parent.
func newFlow[T any](n *graph.Node) *flow[T] {
	f := &flow[T]{node: n.Parents[0].Builder().Add(n)}
	n.Output = f
	return f
}

// subscribe makes an operator receive the flow. open creates the operator in a task.
func (f *flow[T]) subscribe(open func(*task.Task) func(T)) { f.next = append(f.next, open) }

// open returns the function that passes an element to the flow's subscribers, in the order in
// which they subscribed. They are created once per task, however many inputs the node has.
func (f *flow[T]) open(t *task.Task) func(T) {
	return task.Shared(t, f, func() func(T) {
		next := make([]func(T), len(f.next))
		for i, open := range f.next {
			next[i] = open(t)
		}
		if len(next) == 1 {
			return next[0]
		}
		return func(element T) {
			for _, emit := range next {
				emit(element)
			}
		}
	})
}

func (f *flow[T]) errorf(format string, args ...any) { f.node.Builder().Errorf(format, args...) }

// require records a mistake unless an operator was given what it needs.
func (f *flow[T]) require(given bool, what string) {
	if !given {
		f.errorf("%s: %s is missing", f.node.Name(), what)
	}
}

// derive adds a node with one input. open creates its operator in a task.
func derive[T, U any](in *flow[T], n graph.Node, open func(t *task.Task, emit func(U)) func(T)) *flow[U] {
	n.Parents = []*graph.Node{in.node}
	out := newFlow[U](&n)
	in.subscribe(func(t *task.Task) func(T) { return open(t, out.open(t)) })
	return out
}
