package sticky

import "slices"

// Name is the assignor's name in group.streams.assignors and streams.assignor.name.
const Name = "sticky"

// Tasks lists partitions by subtopology ID. In an Assignment the partitions are sorted.
type Tasks = map[string][]int32

// Subtopology has the tasks 0 to Tasks-1.
type Subtopology struct {
	ID       string
	Tasks    int32
	Stateful bool
}

// Member is a member with the tasks that it has now.
type Member struct {
	ID        string
	ProcessID string
	Active    Tasks
	Standby   Tasks
	// Offsets has the changelog offset sums that the member reports for the state on its
	// disk, by subtopology ID and partition.
	Offsets map[string]map[int32]int64
}

// Assignment is the new target of a member. A role without tasks is nil.
type Assignment struct {
	Active  Tasks
	Standby Tasks
}

// Assign returns an assignment for each member, in the order of members. Each stateful task
// gets up to standbys standby tasks. Previous tasks that no longer exist are ignored. The order
// of members can break ties.
func Assign(subtopologies []Subtopology, members []Member, standbys int) []Assignment {
	if len(members) == 0 {
		return nil
	}
	r := newRound(subtopologies, members, standbys)
	r.placeActive()
	if standbys > 0 {
		r.placeStandbys(standbys)
	}
	return r.result()
}

// result collects the tasks of each member.
func (r *round) result() []Assignment {
	held := make([][]*task, len(r.members))
	for i := range held {
		held[i] = make([]*task, 0, r.members[i].tasks)
	}
	for _, t := range r.tasks {
		for _, m := range t.holders {
			held[m.index] = append(held[m.index], t)
		}
	}
	result := make([]Assignment, len(held))
	var active, standby []*task
	for i, tasks := range held {
		for _, t := range tasks {
			if t.holders[0] == &r.members[i] {
				active = append(active, t)
			} else {
				standby = append(standby, t)
			}
		}
		result[i] = Assignment{Active: grouped(active), Standby: grouped(standby)}
		active = active[:0]
		standby = standby[:0]
	}
	return result
}

// grouped lists tasks, which are sorted by subtopology, with one allocation for all partitions.
func grouped(tasks []*task) Tasks {
	if len(tasks) == 0 {
		return nil
	}
	endsRun := func(i int) bool { return i+1 == len(tasks) || tasks[i+1].subtopology != tasks[i].subtopology }
	runs := 0
	for i := range tasks {
		if endsRun(i) {
			runs++
		}
	}
	out := make(Tasks, runs)
	partitions := make([]int32, len(tasks))
	start := 0
	for i, t := range tasks {
		partitions[i] = t.partition
		if endsRun(i) {
			out[t.subtopology.ID] = slices.Clip(partitions[start : i+1])
			start = i + 1
		}
	}
	return out
}
