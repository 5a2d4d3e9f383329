package streamsgroup

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Task is one partition of a subtopology.
type Task struct {
	Subtopology string
	Partition   int32
	// Epoch is the member epoch at which a member got the task as active, and otherwise 0.
	// It is no part of the task's identity.
	Epoch int32
}

func compareTasks(a, b Task) int {
	return cmp.Or(strings.Compare(a.Subtopology, b.Subtopology), cmp.Compare(a.Partition, b.Partition))
}

// Tasks is a set, sorted by subtopology and partition.
type Tasks []Task

// sorted turns a list into a set, in place.
func sorted(list []Task) Tasks {
	slices.SortFunc(list, compareTasks)
	return slices.CompactFunc(list, func(a, b Task) bool { return compareTasks(a, b) == 0 })
}

// Find returns the set's own entry for a task, which has the epoch.
func (s Tasks) Find(t Task) (Task, bool) {
	i, ok := slices.BinarySearchFunc(s, t, compareTasks)
	if !ok {
		return Task{}, false
	}
	return s[i], true
}

// Has reports whether the task is in the set.
func (s Tasks) Has(t Task) bool {
	_, ok := s.Find(t)
	return ok
}

// bySubtopology yields the tasks of each subtopology.
func (s Tasks) bySubtopology() iter.Seq2[string, Tasks] {
	return func(yield func(string, Tasks) bool) {
		for rest := s; len(rest) > 0; {
			n := 1
			for n < len(rest) && rest[n].Subtopology == rest[0].Subtopology {
				n++
			}
			if !yield(rest[0].Subtopology, rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

func (s Tasks) partitions() []int32 {
	list := make([]int32, len(s))
	for i, t := range s {
		list[i] = t.Partition
	}
	return list
}

// IDs returns the set as a response has it. The result is never nil.
func (s Tasks) IDs() []kmsg.TaskIDs {
	ids := []kmsg.TaskIDs{}
	for id, tasks := range s.bySubtopology() {
		ids = append(ids, kmsg.TaskIDs{SubtopologyID: id, Partitions: tasks.partitions()})
	}
	return ids
}

// TasksOf returns the set that a request lists.
func TasksOf(ids []kmsg.TaskIDs) Tasks {
	var list []Task
	for _, id := range ids {
		list = appendTasks(list, id.SubtopologyID, id.Partitions)
	}
	return sorted(list)
}

func appendTasks(list []Task, subtopology string, partitions []int32) []Task {
	for _, p := range partitions {
		list = append(list, Task{Subtopology: subtopology, Partition: p})
	}
	return list
}

// Role is what a member does with a task.
type Role int

// The roles. Only other coordinators assign warm-up tasks.
const (
	Active  Role = iota // processes the input
	Standby             // follows the changelog
	Warmup              // follows the changelog until it can become active
)

// Assignment is a set of tasks for each Role.
type Assignment [3]Tasks

// Len is the number of tasks in all roles.
func (a Assignment) Len() int { return len(a[Active]) + len(a[Standby]) + len(a[Warmup]) }

// Equal compares tasks, roles and epochs.
func (a Assignment) Equal(b Assignment) bool {
	return slices.EqualFunc(a[:], b[:], slices.Equal[Tasks])
}

// All yields each task with its role.
func (a Assignment) All() iter.Seq2[Role, Task] {
	return func(yield func(Role, Task) bool) {
		for role, tasks := range a {
			for _, t := range tasks {
				if !yield(Role(role), t) {
					return
				}
			}
		}
	}
}

// Within reports whether b has each task of a in the same role.
func (a Assignment) Within(b Assignment) bool {
	for role, t := range a.All() {
		if !b[role].Has(t) {
			return false
		}
	}
	return true
}

// overlaps reports whether b has a task of a in the same role.
func (a Assignment) overlaps(b Assignment) bool {
	for role, t := range a.All() {
		if b[role].Has(t) {
			return true
		}
	}
	return false
}

// has reports whether the task is there in any role.
func (a Assignment) has(t Task) bool {
	return a[Active].Has(t) || a[Standby].Has(t) || a[Warmup].Has(t)
}
