package assign

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"barnabas/streams/internal/task"
)

const end = 1000

func newTasks(stateless, stateful int) (tasks []Task) {
	for p := range stateless {
		tasks = append(tasks, Task{ID: task.ID{Partition: int32(p)}})
	}
	for p := range stateful {
		tasks = append(tasks, Task{ID: task.ID{Subtopology: 1, Partition: int32(p)}, Stateful: true, End: end})
	}
	return tasks
}

// round assigns, checks invariants 1 and 2, and lets the members act and catch up.
func round(t *testing.T, c Config, tasks []Task, members []Member) []Assignment {
	t.Helper()
	owners := ownersOf(members)
	result := Assign(c, tasks, members)
	active := map[task.ID]bool{}
	warmups := 0
	for m, share := range result {
		warmups += len(share.Warmup)
		for _, id := range share.Active {
			owner, owned := owners[id]
			switch moved := owned && owner != m; {
			case active[id] || slices.Contains(share.Standby, id):
				t.Fatalf("%v is assigned twice: %+v", id, result)
			case moved && !members[owner].Paused:
				t.Fatalf("%v moved to member %d while member %d can commit it", id, m, owner)
			case moved && id.Subtopology == 1 && members[m].Offsets[id] != end:
				t.Fatalf("%v moved to member %d, which lacks its state", id, m)
			}
			active[id] = true
		}
	}
	if warmups > c.MaxWarmups {
		t.Fatalf("%d warm-ups: %+v", warmups, result)
	}
	for m, share := range result {
		members[m].Active = share.Active
		members[m].Standby = share.Standby
		members[m].Offsets = map[task.ID]int64{}
		for _, id := range slices.Concat(share.Active, share.Standby) {
			members[m].Offsets[id] = end
		}
	}
	return result
}

// settle runs rounds until the assignment repeats.
func settle(t *testing.T, c Config, tasks []Task, members []Member) []Assignment {
	t.Helper()
	var last []Assignment
	for range 4*len(tasks) + 4 {
		result := round(t, c, tasks, members)
		if reflect.DeepEqual(result, last) {
			return result
		}
		last = result
	}
	t.Fatalf("the assignment does not settle: %+v", last)
	return nil
}

func TestAssignmentsSettleBalancedWithAllReplicas(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		c := Config{Standbys: random.IntN(3), MaxWarmups: 1 + random.IntN(3), AcceptableLag: 10}
		stateful := random.IntN(13)
		tasks := newTasks(random.IntN(9), stateful)
		var members []Member
		for range 8 {
			if i := random.IntN(len(members) + 1); len(members) > 1 && i < len(members) && random.IntN(2) == 0 {
				members = slices.Delete(members, i, i+1)
			} else {
				members = slices.Insert(members, i, Member{Threads: 1 + random.IntN(1+int(seed%3)), Paused: seed%2 == 0})
			}
			result := settle(t, c, tasks, members)
			active := 0
			standbys := 0
			for m, share := range result {
				active = active + len(share.Active)
				standbys = standbys + len(share.Standby)
				for o, other := range result {
					if seed%3 == 0 && len(share.Active) > len(other.Active)+1 {
						t.Fatalf("seed %d: member %d has more than its share beside member %d: %+v", seed, m, o, result)
					}
				}
			}
			if active != len(tasks) || standbys != stateful*min(c.Standbys, len(members)-1) {
				t.Fatalf("seed %d: %d of %d tasks are active, with %d standbys: %+v", seed, active, len(tasks), standbys, result)
			}
		}
	}
}

func TestSharesFollowThreads(t *testing.T) {
	result := settle(t, Config{MaxWarmups: 2}, newTasks(4, 8), []Member{{Threads: 1}, {Threads: 3}})
	if len(result[0].Active) != 3 || len(result[1].Active) != 9 {
		t.Errorf("got %+v", result)
	}
}

func TestStandbyInAnotherRackTakesOver(t *testing.T) {
	c := Config{Standbys: 1, MaxWarmups: 2}
	tasks := newTasks(0, 4)
	members := []Member{{Threads: 1, Rack: "a"}, {Threads: 1, Rack: "a"}, {Threads: 1, Rack: "b"}, {Threads: 1, Rack: "b"}}
	before := settle(t, c, tasks, members)
	lost := before[0].Active[0]
	standby := slices.IndexFunc(before, func(a Assignment) bool { return slices.Contains(a.Standby, lost) })
	if members[standby].Rack != "b" {
		t.Fatalf("the standby of %v is in its own rack: %+v", lost, before)
	}
	if after := round(t, c, tasks, members[1:]); !slices.Contains(after[standby-1].Active, lost) {
		t.Errorf("%v did not go to its standby: %+v", lost, after)
	}
}

func TestTheLaterGenerationOwnsAContestedTask(t *testing.T) {
	tasks := newTasks(0, 1)
	claim := []task.ID{tasks[0].ID}
	result := Assign(Config{}, tasks, []Member{{Threads: 1, Active: claim, Generation: 3}, {Threads: 1, Active: claim, Generation: 4}})
	if len(result[0].Active) != 0 || len(result[1].Active) != 1 {
		t.Errorf("got %+v", result)
	}
}

func TestTaskStaysUnlessTheStateOfAnotherMemberIsKnownToBeCurrent(t *testing.T) {
	for name, changelogEnd := range map[string]int64{"the end is unknown": -1, "the state is of an earlier changelog": end - 1} {
		tasks := newTasks(0, 2)
		members := []Member{{Threads: 1, Paused: true}, {Threads: 1, Offsets: map[task.ID]int64{}}}
		for i, each := range tasks {
			tasks[i].End = changelogEnd
			members[0].Active = append(members[0].Active, each.ID)
			members[1].Offsets[each.ID] = end
		}
		if result := Assign(Config{MaxWarmups: 1}, tasks, members); len(result[1].Active) > 0 {
			t.Errorf("%s: got %+v", name, result)
		}
	}
}
