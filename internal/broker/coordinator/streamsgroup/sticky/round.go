package sticky

import (
	"cmp"
	"math/bits"
	"slices"
	"strings"

	"barnabas/internal/base/java"
)

// round is the state of one call of Assign.
type round struct {
	// tasks is sorted by subtopology and then partition. Dealing tasks out in this order
	// tends to put the same partition of all subtopologies on one member.
	tasks []*task
	// byPartition is sorted by partition and then subtopology. A member above its quota
	// keeps tasks in this order, so that those of one partition stay together.
	byPartition []*task
	processes   []*process
	activeQuota quota
	totalQuota  quota
}

type task struct {
	subtopology *Subtopology
	partition   int32
	previous    *member     // had the active task, or nil
	candidates  []candidate // have state of the task, best first
	holders     []*member   // the new active member, then the standbys
}

// candidate is a member that had the standby of a task or reports an offset for it.
type candidate struct {
	member  *member
	standby bool
	offset  int64
}

type member struct {
	index   int // in the arguments and the result
	id      string
	process *process
	tasks   int
}

func newRound(subtopologies []Subtopology, members []Member, standbys int) *round {
	r := &round{}
	byID := r.addTasks(subtopologies, standbys)
	r.activeQuota = newQuota(len(r.tasks), len(members))
	total := len(r.tasks)
	for _, s := range subtopologies {
		if s.Stateful {
			total += int(s.Tasks) * standbys
		}
	}
	r.totalQuota = newQuota(total, len(members))
	for _, m := range r.addMembers(members) {
		remember(m, &members[m.index], byID)
	}
	for _, t := range r.tasks {
		slices.SortStableFunc(t.candidates, compareCandidates)
	}
	return r
}

// addTasks returns the tasks by subtopology ID and partition.
func (r *round) addTasks(subtopologies []Subtopology, standbys int) map[string][]task {
	sorted := slices.SortedFunc(slices.Values(subtopologies), func(a, b Subtopology) int { return strings.Compare(a.ID, b.ID) })
	byID := make(map[string][]task, len(sorted))
	for i := range sorted {
		tasks := make([]task, sorted[i].Tasks)
		copies := 1 + min(standbys, usualStandbys)
		holders := make([]*member, len(tasks)*copies)
		for p := range tasks {
			tasks[p] = task{subtopology: &sorted[i], partition: int32(p), holders: holders[p*copies : p*copies : (p+1)*copies]}
			r.tasks = append(r.tasks, &tasks[p])
		}
		byID[sorted[i].ID] = tasks
	}
	r.byPartition = slices.Clone(r.tasks)
	slices.SortFunc(r.byPartition, func(a, b *task) int {
		if a.partition != b.partition {
			return cmp.Compare(a.partition, b.partition)
		}
		return strings.Compare(a.subtopology.ID, b.subtopology.ID)
	})
	return byID
}

// usualStandbys is how many standbys of a task have room without a further allocation.
const usualStandbys = 2

// addMembers groups the members into processes. Members and processes are in the order of
// Apache Kafka's hash maps, which breaks ties between equal loads.
func (r *round) addMembers(members []Member) []*member {
	all := make([]*member, len(members))
	for i := range members {
		all[i] = &member{index: i, id: members[i].ID}
	}
	slices.SortFunc(all, func(a, b *member) int { return strings.Compare(a.id, b.id) })
	sortMembers(all)
	byID := map[string]*process{}
	for _, m := range all {
		id := members[m.index].ProcessID
		if byID[id] == nil {
			byID[id] = &process{id: id}
			r.processes = append(r.processes, byID[id])
		}
		m.process = byID[id]
		m.process.members = append(m.process.members, m)
	}
	for _, p := range r.processes {
		sortMembers(p.members)
	}
	sortProcesses(r.processes, all)
	return all
}

// sortProcesses orders the processes as a hash map that is sized for the members and filled
// by one computeIfAbsent for each. That call grows the table before it adds a key, and puts
// the key at the front of its bucket.
func sortProcesses(processes []*process, members []*member) {
	before := len(processes)
	if last := members[len(members)-1]; len(last.process.members) == 1 {
		before--
	}
	buckets := java.Buckets(1<<bits.Len(uint(len(members)-1)), before)
	slices.Reverse(processes)
	java.SortByBucket(processes, func(p *process) int32 { return java.StringHash(p.id) }, buckets)
}

func sortMembers(members []*member) {
	java.SortByBucket(members, func(m *member) int32 { return java.StringHash(m.id) }, java.Buckets(java.DefaultBuckets, len(members)))
}

// remember notes on each task what the member had of it.
func remember(m *member, had *Member, byID map[string][]task) {
	for id, partitions := range had.Active {
		tasks := byID[id]
		for _, p := range partitions {
			if exists(tasks, p) {
				tasks[p].previous = m
			}
		}
	}
	for id, partitions := range had.Standby {
		tasks := byID[id]
		for _, p := range partitions {
			if exists(tasks, p) {
				tasks[p].candidate(m).standby = true
			}
		}
	}
	for id, offsets := range had.Offsets {
		tasks := byID[id]
		for p, offset := range offsets {
			if exists(tasks, p) {
				tasks[p].candidate(m).offset = offset
			}
		}
	}
}

func exists(tasks []task, partition int32) bool { return partition >= 0 && int(partition) < len(tasks) }

// candidate returns the entry of the member that remember is working on.
func (t *task) candidate(m *member) *candidate {
	if n := len(t.candidates); n == 0 || t.candidates[n-1].member != m {
		t.candidates = append(t.candidates, candidate{member: m})
	}
	return &t.candidates[len(t.candidates)-1]
}

// compareCandidates puts standbys first, and then higher offsets.
func compareCandidates(a, b candidate) int {
	switch {
	case a.standby == b.standby:
		return cmp.Compare(b.offset, a.offset)
	case a.standby:
		return -1
	}
	return 1
}

// isIn reports whether the process has the task in any role.
func (t *task) isIn(p *process) bool {
	return slices.ContainsFunc(t.holders, func(m *member) bool { return m.process == p })
}

// leastLoadedCandidate returns a candidate whose process does not have the task, or nil. A
// candidate displaces a better one only if both its process and itself have less to do.
func (t *task) leastLoadedCandidate() *member {
	var best *member
	for _, c := range t.candidates {
		m := c.member
		if t.isIn(m.process) {
			continue
		}
		if best == nil || (m.process.lighter(best.process) && m.tasks < best.tasks) {
			best = m
		}
	}
	return best
}

// give adds a task to a member. The first member that gets a task has it as active task.
func (r *round) give(t *task, m *member) {
	t.holders = append(t.holders, m)
	m.tasks++
	m.process.tasks++
	if len(t.holders) == 1 {
		r.activeQuota.note(m)
	}
	r.totalQuota.note(m)
}
