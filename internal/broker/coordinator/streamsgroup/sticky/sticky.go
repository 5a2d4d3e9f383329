package sticky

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

// Member is a member with its previous target assignment.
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
// gets up to standbys standby tasks. Previous tasks that no longer exist are ignored.
func Assign(subtopologies []Subtopology, members []Member, standbys int) []Assignment {
	if len(members) == 0 {
		return nil
	}
	r := newRound(subtopologies, members, standbys)
	r.placeActive()
	if standbys > 0 {
		r.placeStandbys(standbys)
	}
	result := make([]Assignment, len(members))
	for _, t := range r.tasks {
		t.addTo(&result[t.holders[0].index].Active)
		for _, m := range t.holders[1:] {
			t.addTo(&result[m.index].Standby)
		}
	}
	return result
}

func (t *task) addTo(tasks *Tasks) {
	if *tasks == nil {
		*tasks = Tasks{}
	}
	(*tasks)[t.subtopology.ID] = append((*tasks)[t.subtopology.ID], t.partition)
}
