package sticky

import (
	"container/heap"
	"slices"
)

// quota is the most tasks that a member may keep. It is the average, rounded up, of the
// members that have not reached it, so it falls once the remainder is given out.
type quota struct {
	tasks   int
	members int
	limit   int
}

func newQuota(tasks, members int) quota {
	q := quota{tasks: tasks, members: members}
	if members > 0 {
		q.limit = (tasks + members - 1) / members
	}
	return q
}

// admits reports whether m is a member with room for another task.
func (q *quota) admits(m *member) bool { return m != nil && m.tasks < q.limit }

// note accounts for the task that a member just received.
func (q *quota) note(m *member) {
	if m.tasks == q.limit {
		*q = newQuota(q.tasks-m.tasks, q.members-1)
	}
}

type process struct {
	id      string
	members []*member
	tasks   int
	// byLoad is built on demand, and dropped when a member gets a task outside of it.
	byLoad *queue[*member]
}

// lighter compares the tasks per member of two processes.
func (p *process) lighter(other *process) bool {
	return p.tasks*len(other.members) < other.tasks*len(p.members)
}

func (m *member) lighter(other *member) bool { return m.tasks < other.tasks }

// keep gives a task to a member that has its state.
func (r *round) keep(t *task, m *member) {
	r.give(t, m)
	m.process.byLoad = nil
}

// deal gives a task to the least loaded member of a process.
func (r *round) deal(t *task, p *process) {
	if p.byLoad == nil {
		p.byLoad = newQueue(p.members)
	}
	m := p.byLoad.take()
	r.give(t, m)
	p.byLoad.put(m)
}

// queue is a binary heap with the lightest element first. It breaks ties as Java's
// PriorityQueue does.
type queue[T interface{ lighter(T) bool }] struct{ items []T }

func newQueue[T interface{ lighter(T) bool }](items []T) *queue[T] {
	q := &queue[T]{items: slices.Grow([]T(nil), len(items))}
	for _, item := range items {
		q.put(item)
	}
	return q
}

func (q *queue[T]) put(item T) { heap.Push(q, item) }
func (q *queue[T]) take() T    { return heap.Pop(q).(T) }

func (q *queue[T]) Len() int           { return len(q.items) }
func (q *queue[T]) Less(i, j int) bool { return q.items[i].lighter(q.items[j]) }
func (q *queue[T]) Swap(i, j int)      { q.items[i], q.items[j] = q.items[j], q.items[i] }
func (q *queue[T]) Push(item any)      { q.items = append(q.items, item.(T)) }

func (q *queue[T]) Pop() any {
	last := q.items[len(q.items)-1]
	q.items = q.items[:len(q.items)-1]
	return last
}
