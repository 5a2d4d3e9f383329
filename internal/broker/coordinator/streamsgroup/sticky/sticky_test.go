package sticky

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

type taskID struct {
	subtopology string
	partition   int32
}

func flat(tasks Tasks) []taskID {
	var ids []taskID
	for _, id := range slices.Sorted(maps.Keys(tasks)) {
		for _, p := range tasks[id] {
			ids = append(ids, taskID{subtopology: id, partition: p})
		}
	}
	return ids
}

// group is a topology and its members, who remember their last assignment.
type group struct {
	subtopologies []Subtopology
	members       []Member
	standbys      int
	named         int
}

func (g *group) addProcess(threads int) {
	process := fmt.Sprint("process-", g.named)
	for range threads {
		g.named++
		g.members = append(g.members, Member{ID: fmt.Sprint("member-", g.named), ProcessID: process})
	}
}

func (g *group) assign() {
	for i, a := range Assign(g.subtopologies, g.members, g.standbys) {
		g.members[i].Active = a.Active
		g.members[i].Standby = a.Standby
	}
}

// restart replaces every member by a new one. As in Kafka Streams, the threads of a process
// report the state of the whole process.
func (g *group) restart() {
	state := map[string]map[string]map[int32]int64{}
	for _, m := range g.members {
		if state[m.ProcessID] == nil {
			state[m.ProcessID] = map[string]map[int32]int64{}
		}
		for offset, tasks := range []Tasks{m.Standby, m.Active} {
			for _, id := range flat(tasks) {
				if state[m.ProcessID][id.subtopology] == nil {
					state[m.ProcessID][id.subtopology] = map[int32]int64{}
				}
				state[m.ProcessID][id.subtopology][id.partition] = int64(100 + offset)
			}
		}
	}
	for i, m := range g.members {
		g.members[i] = Member{ID: "new-" + m.ID, ProcessID: m.ProcessID, Offsets: state[m.ProcessID]}
	}
}

// owners returns the members that have the active tasks.
func (g *group) owners() map[taskID]Member {
	owners := map[taskID]Member{}
	for _, m := range g.members {
		for _, id := range flat(m.Active) {
			owners[id] = m
		}
	}
	return owners
}

// check verifies the invariants of the package.
func (g *group) check(t *testing.T) {
	t.Helper()
	active := map[taskID]int{}
	holders := map[taskID][]string{}
	processes := map[string]bool{}
	for _, m := range g.members {
		processes[m.ProcessID] = true
		for _, id := range flat(m.Active) {
			active[id]++
		}
		for _, id := range slices.Concat(flat(m.Active), flat(m.Standby)) {
			if slices.Contains(holders[id], m.ProcessID) {
				t.Fatalf("%s has task %v twice", m.ProcessID, id)
			}
			holders[id] = append(holders[id], m.ProcessID)
		}
	}
	tasks := 0
	for _, s := range g.subtopologies {
		want := 1
		if s.Stateful {
			want = min(1+g.standbys, len(processes))
		}
		for p := range s.Tasks {
			tasks++
			if id := (taskID{subtopology: s.ID, partition: p}); active[id] != 1 || len(holders[id]) != want {
				t.Fatalf("task %v is active %d times and has holders %v, want %d", id, active[id], holders[id], want)
			}
		}
	}
	if len(holders) != tasks {
		t.Fatalf("%d tasks are assigned, but %d exist", len(holders), tasks)
	}
	for _, m := range g.members {
		if n, most := len(flat(m.Active)), (tasks+len(g.members)-1)/len(g.members); n > most {
			t.Fatalf("%s has %d active tasks, more than %d", m.ID, n, most)
		}
	}
}

func TestInvariantsHoldWhileTheGroupChanges(t *testing.T) {
	for seed := range uint64(60) {
		random := rand.New(rand.NewPCG(seed, 1))
		g := &group{}
		for i := range 1 + random.IntN(4) {
			g.subtopologies = append(g.subtopologies, Subtopology{ID: fmt.Sprint(i), Tasks: 1 + random.Int32N(12), Stateful: random.IntN(3) > 0})
		}
		g.addProcess(1 + random.IntN(4))
		for range 15 {
			switch random.IntN(7) {
			case 0, 1, 2:
				g.addProcess(1 + random.IntN(4))
			case 3:
				i := random.IntN(len(g.members))
				g.members = slices.Delete(g.members, i, min(i+1, len(g.members)-1))
			case 4:
				g.restart()
			case 5:
				g.subtopologies[0].Tasks = 1 + random.Int32N(12)
			default:
				g.standbys = random.IntN(5)
			}
			again := &group{subtopologies: g.subtopologies, members: slices.Clone(g.members), standbys: g.standbys}
			again.assign()
			g.assign()
			g.check(t)
			if fmt.Sprint(g.members) != fmt.Sprint(again.members) {
				t.Fatalf("seed %d: the same arguments give another result", seed)
			}
		}
	}
}

func TestAJoinMovesOnlyTheTasksOfTheNewMember(t *testing.T) {
	g := &group{subtopologies: []Subtopology{{ID: "0", Tasks: 30}, {ID: "1", Tasks: 30, Stateful: true}}}
	g.addProcess(1)
	g.assign()
	for range 5 {
		before := g.owners()
		g.addProcess(1)
		g.assign()
		g.check(t)
		for id, m := range g.owners() {
			if m.ID != before[id].ID && m.ID != g.members[len(g.members)-1].ID {
				t.Fatalf("task %v moved from %s to %s", id, before[id].ID, m.ID)
			}
		}
	}
}

func TestAStandbyTakesOver(t *testing.T) {
	g := &group{subtopologies: []Subtopology{{ID: "0", Tasks: 4, Stateful: true}}, standbys: 1, members: []Member{
		{ID: "a", ProcessID: "a", Active: Tasks{"0": {0}}, Standby: Tasks{"0": {3}}},
		{ID: "b", ProcessID: "b", Active: Tasks{"0": {1}}, Standby: Tasks{"0": {2}}},
	}}
	for range 2 {
		taken := Assign(g.subtopologies, g.members, g.standbys)
		for i, m := range g.members {
			if !slices.Contains(taken[i].Active["0"], m.Standby["0"][0]) {
				t.Errorf("%s had standby %v and got %v", m.ID, m.Standby, taken[i].Active)
			}
		}
		swapped := g.members[0].Standby
		g.members[0].Standby = g.members[1].Standby
		g.members[1].Standby = swapped
	}
}

// KAFKA-20899: standbys stayed unassigned when processes had several threads.
func TestEachStoreHasItsStandbysInOtherProcesses(t *testing.T) {
	for _, threads := range [][]int{{4, 4, 4}, {8, 1, 1}, {1, 2, 7}, {3, 3}} {
		for tasks := range int32(20) {
			g := &group{subtopologies: []Subtopology{{ID: "0", Tasks: 1 + tasks, Stateful: true}}, standbys: 2}
			for _, n := range threads {
				g.addProcess(n)
				g.assign()
				g.check(t)
			}
		}
	}
}

// KAFKA-20719: a restart of all instances shuffled the state. With standbys, tasks also go to
// the process that had the standby, so the last few can find both of their processes full.
func TestTasksFollowReportedOffsetsAfterARestart(t *testing.T) {
	for standbys, allowed := range []int{0, 2} {
		g := &group{subtopologies: []Subtopology{{ID: "0", Tasks: 24, Stateful: true}}, standbys: standbys}
		for range 4 {
			g.addProcess(2)
			g.assign()
		}
		g.restart()
		g.assign()
		g.check(t)
		var cold []taskID
		for id, m := range g.owners() {
			if _, ok := m.Offsets[id.subtopology][id.partition]; !ok {
				cold = append(cold, id)
			}
		}
		if len(cold) > allowed {
			t.Errorf("with %d standbys, tasks %v went to processes without their state", standbys, cold)
		}
	}
}

func TestUnknownTasksAreIgnored(t *testing.T) {
	unknown := Tasks{"0": {-1, 2}, "gone": {0}}
	g := &group{subtopologies: []Subtopology{{ID: "0", Tasks: 2, Stateful: true}}, standbys: 1, members: []Member{
		{ID: "a", Active: unknown, Standby: unknown, Offsets: map[string]map[int32]int64{"0": {-1: 1, 2: 1}, "gone": {0: 1}}},
	}}
	g.assign()
	g.check(t)
	if got := Assign(g.subtopologies, nil, 1); got != nil {
		t.Errorf("a group without members got %v", got)
	}
}

// BenchmarkAssign assigns 10,000 stateful tasks with two standbys each to 500 members.
func BenchmarkAssign(b *testing.B) {
	for _, c := range []struct {
		name    string
		threads int
		prepare func(g *group)
	}{
		{name: "first", threads: 1, prepare: func(*group) {}},
		{name: "leave", threads: 1, prepare: func(g *group) {
			g.assign()
			g.members = g.members[1:]
		}},
		{name: "restart", threads: 4, prepare: func(g *group) {
			g.assign()
			g.restart()
		}},
	} {
		b.Run(c.name, func(b *testing.B) {
			g := &group{standbys: 2}
			for i := range 20 {
				g.subtopologies = append(g.subtopologies, Subtopology{ID: fmt.Sprint(i), Tasks: 500, Stateful: true})
			}
			for range 500 / c.threads {
				g.addProcess(c.threads)
			}
			c.prepare(g)
			b.ReportAllocs()
			for b.Loop() {
				Assign(g.subtopologies, g.members, g.standbys)
			}
		})
	}
}
