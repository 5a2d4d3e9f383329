package mirror

import (
	"fmt"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// shortSessions lets a group forget a killed process quickly.
const shortSessions = "group.min.session.timeout.ms=1000"

var shortSession = []string{"B.session.timeout.ms=1500", "B.heartbeat.interval.ms=200"}

func TestKilledMirrorMakerLosesNothing(t *testing.T) {
	t.Parallel()
	kills := 20
	if testing.Short() {
		kills = 2
	}
	for _, mode := range []string{"disabled", "enabled"} {
		t.Run("exactly-once "+mode, func(t *testing.T) {
			t.Parallel()
			a := newSite(t, barnabas)
			b := newSite(t, barnabas, shortSessions)
			m := newMirrorMaker(t, a, b, append(shortSession, "B.exactly.once.source.support="+mode)...)
			copies := b.follow("A.t")
			a.commit("g", 0)
			for round := range kills {
				check(t, m.Launch(barnabas, "--clusters", "B"))
				a.write(10_000)
				copies.await(a.written - 5000)
				position := a.written - 7000
				a.commit("g", position)
				a.write(10_000)
				check(t, m.Kill())
				if round%5 == 1 {
					check(t, b.Kill())
					check(t, b.Start())
				}
				if offset := b.committed("g", "A.t"); offset > copies.lastCopy[position] {
					t.Fatalf("the group is at %d, and its next record at %d", offset, copies.lastCopy[position])
				}
			}
			check(t, m.Launch(barnabas, "--clusters", "B"))
			a.write(1)
			copies.await(a.written)
			a.commit("g", a.written-1)
			a.commit("done", a.written)
			last := copies.lastCopy[a.written-1]
			testwait.Equal(t, "the committed offsets", fmt.Sprint(last, last+1), func() string { return fmt.Sprint(b.committed("g", "A.t"), b.committed("done", "A.t")) })
			t.Log(copies.duplicates, "duplicates")
			if mode == "enabled" && copies.duplicates > 0 {
				t.Error("exactly-once made duplicates")
			}
		})
	}
}

// With exactly-once, a follower's task cannot start without a request to the leader.
func TestProcessesShareTheTasks(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several rebalances")
	}
	t.Parallel()
	a := newSite(t, barnabas)
	b := newSite(t, barnabas, shortSessions)
	ports, err := kit.FreePorts(2)
	check(t, err)
	var makers []*kit.MirrorMaker
	a.commit("g", 0)
	for _, port := range ports {
		m := newMirrorMaker(t, a, b, append(shortSession, "B.exactly.once.source.support=enabled", "dedicated.mode.enable.internal.rest=true", fmt.Sprint("listeners=http://127.0.0.1:", port))...)
		check(t, m.Launch(barnabas))
		makers = append(makers, m)
	}
	api := kit.ConnectClient{URL: fmt.Sprint("http://127.0.0.1:", ports[1])}
	testwait.Equal(t, "the placement of the tasks", "3 tasks on 2 workers", func() string {
		tasks := 0
		workers := map[string]bool{}
		for _, name := range []string{"Source", "Checkpoint", "Heartbeat"} {
			var status kit.ConnectorStatus
			if api.Do("GET /A/B/connectors/Mirror"+name+"Connector/status", nil, &status) == nil && len(status.Tasks) == 1 && status.Tasks[0].State == "RUNNING" {
				tasks = tasks + 1
				workers[status.Tasks[0].WorkerID] = true
			}
		}
		return fmt.Sprint(tasks, " tasks on ", len(workers), " workers")
	})
	copies := b.follow("A.t")
	a.write(1000)
	copies.await(1000)
	check(t, makers[0].Kill())
	a.write(1000)
	copies.await(2000)
	if copies.duplicates > 0 {
		t.Errorf("%d duplicates", copies.duplicates)
	}
	testwait.Contains(t, func() string {
		_, metrics, err := api.Call("GET /metrics", "")
		check(t, err)
		return metrics
	}, `name="lag_offsets",source="A",target="B"`)
}
