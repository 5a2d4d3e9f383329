package sticky

import (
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
	members     []member // in the order of the arguments
	processes   []*process
	activeQuota quota
	totalQuota  quota
}

type task struct {
	index       int32 // in round.tasks
	subtopology *Subtopology
	partition   int32
	previous    *member     // had the active task, or nil
	candidates  []candidate // have state of the task, best first
	holders     []*member   // the new active member, then the standbys
}

type member struct {
	index   int32 // in the arguments and the result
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
	r.remember(r.addMembers(members), members, byID)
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
			tasks[p] = task{
				index:       int32(len(r.tasks)),
				subtopology: &sorted[i],
				partition:   int32(p),
				holders:     holders[p*copies : p*copies : (p+1)*copies],
			}
			r.tasks = append(r.tasks, &tasks[p])
		}
		byID[sorted[i].ID] = tasks
	}
	r.byPartition = sortedByPartition(r.tasks)
	return byID
}

func sortedByPartition(tasks []*task) []*task {
	keys := make([]int64, len(tasks))
	for i, t := range tasks {
		keys[i] = int64(t.partition)<<32 | int64(i)
	}
	slices.Sort(keys)
	sorted := make([]*task, len(tasks))
	for i, key := range keys {
		sorted[i] = tasks[int32(key)]
	}
	return sorted
}

// usualStandbys is how many standbys of a task have room without a further allocation.
const usualStandbys = 2

// addMembers groups the members into processes. Members and processes are in the order of
// Apache Kafka's hash maps, which breaks ties between equal loads. Members of one bucket keep
// the order of the argument.
func (r *round) addMembers(members []Member) []*member {
	r.members = make([]member, len(members))
	all := make([]*member, len(members))
	for i := range members {
		r.members[i] = member{index: int32(i), id: members[i].ID}
		all[i] = &r.members[i]
	}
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
	for i, p := range r.processes {
		p.index = int32(i)
	}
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

// isIn reports whether the process has the task in any role.
func (t *task) isIn(p *process) bool {
	return slices.ContainsFunc(t.holders, func(m *member) bool { return m.process == p })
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
