package assign

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

const maxDelay = 5 * time.Minute

// group plays the members of a group and its leader.
type group struct {
	t          *testing.T
	members    []Member
	configured []Job
	memory     Memory
	now        time.Time
	joins      int
}

func (g *group) join(url string) {
	g.joins++
	g.members = append(g.members, Member{ID: fmt.Sprint("m", g.joins), URL: url})
}

func (g *group) configure(name string, tasks int) {
	g.configured = slices.DeleteFunc(g.configured, func(j Job) bool { return j.Connector == name })
	for task := -1; task < tasks; task++ {
		g.configured = append(g.configured, Job{Connector: name, Task: task})
	}
}

// round runs one round, whose result reaches the members that delivered accepts.
func (g *group) round(delivered func() bool) (out Outcome, revoked int) {
	out = Incremental(Round{Members: g.members, Configured: g.configured, Now: g.now, MaxDelay: maxDelay}, g.memory)
	g.memory = out.Memory
	held := map[Job]bool{}
	for _, m := range g.members {
		for _, job := range m.Jobs {
			held[job] = true
		}
	}
	for i, change := range out.Changes {
		for _, job := range change.Jobs {
			if held[job] || !slices.Contains(g.configured, job) {
				g.t.Fatalf("%v was given to %s, but is held or not configured", job, g.members[i].ID)
			}
			held[job] = true
		}
		revoked += len(change.Revoked)
		if delivered() {
			kept := slices.DeleteFunc(slices.Clone(g.members[i].Jobs), func(j Job) bool { return slices.Contains(change.Revoked, j) })
			g.members[i].Jobs = append(kept, change.Jobs...)
		}
	}
	return out, revoked
}

func always() bool { return true }

func (g *group) loads(tasks bool) (loads []int) {
	for _, m := range g.members {
		loads = append(loads, (&share{jobs: m.Jobs}).load(tasks))
	}
	return loads
}

// fewestMoves is the number of jobs that have to leave their members to reach a balance.
func fewestMoves(loads []int, total int) (moves int) {
	for rank, load := range slices.Backward(slices.Sorted(slices.Values(loads))) {
		quota := total / len(loads)
		if len(loads)-1-rank < total%len(loads) {
			quota++
		}
		moves += max(load-quota, 0)
	}
	return moves
}

func (g *group) disturb(r *rand.Rand) {
	switch i := r.IntN(len(g.members)); r.IntN(8) {
	case 0, 1:
		if url := fmt.Sprint("w", r.IntN(8)); !slices.ContainsFunc(g.members, func(m Member) bool { return m.URL == url }) {
			g.join(url)
		}
	case 2:
		if len(g.members) > 1 {
			g.members = slices.Delete(g.members, i, i+1)
		}
	case 3:
		g.members[i].Jobs = nil // It has lost its session.
	case 4:
		g.memory = Memory{} // Another member leads.
	case 5:
		g.now = g.now.Add(time.Duration(r.Int64N(int64(maxDelay))))
	default:
		g.configure(fmt.Sprint("c", r.IntN(6)), r.IntN(12)-1)
	}
}

func TestRandomHistoriesAreSafeAndEndBalancedWithTheFewestMoves(t *testing.T) {
	for seed := range uint64(400) {
		r := rand.New(rand.NewPCG(seed, 0))
		g := &group{t: t}
		g.join("first")
		for range 30 {
			for range r.IntN(3) {
				g.disturb(r)
			}
			g.round(func() bool { return r.IntN(5) > 0 })
		}
		g.round(always)
		g.now = g.now.Add(maxDelay)
		g.join("last")
		all := &share{jobs: g.configured}
		want := fewestMoves(g.loads(false), all.load(false)) + fewestMoves(g.loads(true), all.load(true))
		if _, revoked := g.round(always); revoked != want {
			t.Fatalf("seed %d: %d jobs were revoked, but %d suffice", seed, revoked, want)
		}
		if out, revoked := g.round(always); revoked > 0 || out.Delay > 0 {
			t.Fatalf("seed %d: the second round has revoked %d jobs, with the delay %v", seed, revoked, out.Delay)
		}
		for _, tasks := range []bool{false, true} {
			loads := g.loads(tasks)
			sum := 0
			for _, load := range loads {
				sum += load
			}
			if sum != all.load(tasks) || slices.Max(loads)-slices.Min(loads) > 1 {
				t.Fatalf("seed %d: the loads are %v of %d", seed, loads, all.load(tasks))
			}
		}
		if out, _ := g.round(always); !reflect.DeepEqual(out.Changes, make([]Change, len(g.members))) {
			t.Fatalf("seed %d: a balanced group has changed: %v", seed, out.Changes)
		}
	}
}

func TestJobsOfAnAbsentWorker(t *testing.T) {
	for name, test := range map[string]struct {
		then  func(*group)
		loads []int
		delay time.Duration
	}{
		"wait":                 {func(g *group) { g.now = g.now.Add(time.Minute) }, []int{2, 2}, 4 * time.Minute},
		"move after the delay": {func(g *group) { g.now = g.now.Add(maxDelay) }, []int{3, 3}, 0},
		"return to it":         {func(g *group) { g.join("d"); g.join("c"); g.configure("x", 3) }, []int{1, 1, 0, 1}, 0},
		"go to a new worker":   {func(g *group) { g.join("d") }, []int{2, 2, 2}, 0},
		"can be deleted":       {func(g *group) { g.configure("x", 2) }, []int{1, 1}, 0},
	} {
		g := &group{t: t}
		for _, url := range []string{"a", "b", "c"} {
			g.join(url)
		}
		g.configure("x", 6)
		g.round(always)
		g.members = g.members[:2]
		if out, _ := g.round(always); len(out.Waiting) != 2 || out.Delay != maxDelay {
			t.Fatalf("%v wait for %v", out.Waiting, out.Delay)
		}
		test.then(g)
		if out, _ := g.round(always); !slices.Equal(g.loads(true), test.loads) || out.Delay != test.delay {
			t.Errorf("%s: the loads are %v with the delay %v", name, g.loads(true), out.Delay)
		}
	}
}

func TestDuplicateStaysWithOneWorker(t *testing.T) {
	job := Job{Connector: "x", Task: 0}
	out := Incremental(Round{Members: []Member{{ID: "1", URL: "a", Jobs: []Job{job, job}}, {ID: "2", URL: "b", Jobs: []Job{job}}}, Configured: []Job{job}}, Memory{})
	if want := []Change{{}, {Revoked: []Job{job}}}; !reflect.DeepEqual(out.Changes, want) {
		t.Errorf("the changes are %v", out.Changes)
	}
}

func TestNewWorkerGetsTasksOfEveryConnector(t *testing.T) {
	g := &group{t: t}
	g.join("a")
	g.configure("x", 2)
	g.configure("y", 2)
	g.round(always)
	g.join("b")
	g.round(always)
	g.round(always)
	if got := fmt.Sprint(g.members[1].Jobs); got != "[x x-1 y-1]" {
		t.Errorf("the new worker has %s", got)
	}
}

func TestTasksOfANewConnectorAreSpread(t *testing.T) {
	out := Incremental(Round{Members: []Member{{ID: "1", URL: "a"}, {ID: "2", URL: "b", Jobs: []Job{{"x", 0}}}}, Configured: []Job{{"x", 0}, {"y", 0}, {"y", 1}}}, Memory{})
	if got := fmt.Sprint(out.Changes); got != "[{[y-0] []} {[y-1] []}]" {
		t.Errorf("the changes are %s", got)
	}
}

func TestEagerDealsConnectorsBeforeTasks(t *testing.T) {
	g := &group{}
	g.configure("y", 1)
	g.configure("x", 2)
	if got := fmt.Sprint(Eager(make([]Member, 3), g.configured)); got != "[{[x x-1] []} {[y y-0] []} {[x-0] []}]" {
		t.Errorf("the changes are %s", got)
	}
}

func example() Assignment {
	return Assignment{Leader: "m", LeaderURL: "u", ConfigOffset: 7, Delay: time.Second,
		Jobs: []Job{{"x", -1}, {"x", 2}}, Revoked: []Job{{"y", 0}}}
}

func TestWireFormats(t *testing.T) {
	const (
		head = " 0000 00016d 000175 0000000000000007 00000001 000178 00000002 ffffffff 00000002"
		tail = " 00000001 000179 00000001 00000000 000003e8"
	)
	a := example()
	for want, got := range map[string][]byte{
		"0000" + head:                                              a.Encode(V0),
		"0001" + head + tail:                                       a.Encode(V1),
		"0000 000177 0000000000000009":                             Metadata{URL: "w", ConfigOffset: 9, Current: &a}.Encode(V0),
		"0001 000177 0000000000000009 ffffffff":                    Metadata{URL: "w", ConfigOffset: 9, Current: nil}.Encode(V1),
		"0002 000177 0000000000000009 00000038 0002" + head + tail: Metadata{URL: "w", ConfigOffset: 9, Current: &a}.Encode(V2),
	} {
		if hex.EncodeToString(got) != strings.ReplaceAll(want, " ", "") {
			t.Errorf("got %x, want %s", got, want)
		}
	}
	data := Metadata{URL: "w", ConfigOffset: 9, Current: &a}.Encode(V2)
	if m, err := DecodeMetadata(data); err != nil || !reflect.DeepEqual(m, Metadata{URL: "w", ConfigOffset: 9, Current: &a}) {
		t.Errorf("DecodeMetadata: %+v, %v", m, err)
	}
	for n := range data {
		if _, err := DecodeMetadata(data[:n]); err == nil {
			t.Errorf("the first %d bytes were accepted", n)
		}
	}
}

func FuzzDecode(f *testing.F) {
	a := example()
	f.Add(a.Encode(V0))
	f.Add(Metadata{URL: "w", ConfigOffset: 9, Current: &a}.Encode(V2))
	f.Fuzz(func(t *testing.T, data []byte) {
		if a, err := DecodeAssignment(data); err == nil {
			if again, err := DecodeAssignment(a.Encode(V2)); err != nil || !slices.Equal(again.Encode(V2), a.Encode(V2)) {
				t.Errorf("%+v came back as %+v, %v", a, again, err)
			}
		}
		if m, err := DecodeMetadata(data); err == nil {
			if again, err := DecodeMetadata(m.Encode(V2)); err != nil || !slices.Equal(again.Encode(V2), m.Encode(V2)) {
				t.Errorf("%+v came back as %+v, %v", m, again, err)
			}
		}
	})
}
