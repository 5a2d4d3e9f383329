package sticky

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
	index   int32 // in round.processes
	members []*member
	tasks   int
	// byLoad is built on demand, and dropped when a member gets a task outside of it.
	byLoad queue
}

// lighter compares the tasks per member of two processes.
func (p *process) lighter(other *process) bool {
	return p.load().lighter(other.load())
}

func (p *process) load() load {
	return load{tasks: int32(p.tasks), members: int32(len(p.members)), index: p.index}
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
		p.byLoad = make(queue, 0, len(p.members))
		for _, m := range p.members {
			p.byLoad.put(m.load())
		}
	}
	m := &r.members[p.byLoad.take().index]
	r.give(t, m)
	p.byLoad.put(m.load())
}

func (m *member) load() load { return load{tasks: int32(m.tasks), members: 1, index: m.index} }

func (r *round) processesByLoad() queue {
	q := make(queue, 0, len(r.processes))
	for _, p := range r.processes {
		q.put(p.load())
	}
	return q
}

// load is the tasks per member of the process or the member with this index.
type load struct {
	tasks   int32
	members int32
	index   int32
}

func (l load) lighter(other load) bool {
	return int64(l.tasks)*int64(other.members) < int64(other.tasks)*int64(l.members)
}

// queue is a binary heap with the lightest load first. It breaks ties as Java's PriorityQueue
// does. With container/heap, the calls through its interface dominated an assignment.
type queue []load

func (q *queue) put(l load) {
	*q = append(*q, l)
	heap := *q
	i := len(heap) - 1
	for i > 0 && l.lighter(heap[(i-1)/2]) {
		heap[i] = heap[(i-1)/2]
		i = (i - 1) / 2
	}
	heap[i] = l
}

func (q *queue) take() load {
	heap := *q
	first := heap[0]
	n := len(heap) - 1
	last := heap[n]
	i := 0
	for child := 1; child < n; child = 2*i + 1 {
		if child+1 < n && heap[child+1].lighter(heap[child]) {
			child++
		}
		if !heap[child].lighter(last) {
			break
		}
		heap[i] = heap[child]
		i = child
	}
	heap[i] = last
	*q = heap[:n]
	return first
}
