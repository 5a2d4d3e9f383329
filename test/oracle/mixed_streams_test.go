package oracle

import (
	"fmt"
	"slices"
	"testing"

	"barnabas/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestLiveStreamsGroupMovesBetweenApacheAndOurs starts a group with standby tasks on each server,
// and moves its coordinator to the other and back. No task moves and no epoch changes, and each
// server can rebalance what the other has assigned.
func TestLiveStreamsGroupMovesBetweenApacheAndOurs(t *testing.T) {
	c := startCoordinatorPair(t)
	for _, first := range c.Nodes {
		app := &mixedApp{coordinatorPair: c, name: fmt.Sprint("app-", first.ID)}
		c.configureGroup(app.name, map[string]string{"streams.num.standby.replicas": "1", "streams.initial.rebalance.delay.ms": "0", "streams.assignment.interval.ms": "0"})
		app.moveTo(first)
		app.join()
		app.join()
		before := app.settle()
		for _, next := range []*kit.Node{c.Node(3 - first.ID), first} {
			app.moveTo(next)
			if after := app.settle(); after != before {
				t.Fatalf("%s on node %d:\n%s\nbefore the move:\n%s", app.name, next.ID, after, before)
			}
			app.join()
			before = app.settle()
		}
	}
}

// mixedApp plays the instances of a Streams application with a repartition topic and a store.
type mixedApp struct {
	*coordinatorPair
	name        string
	coordinator *kit.Node
	members     []*kmsg.StreamsGroupHeartbeatRequest // the next heartbeat of each
}

func (a *mixedApp) moveTo(n *kit.Node) {
	a.lead("__consumer_offsets", 0, n)
	a.coordinator = n
}

func (a *mixedApp) join() {
	id := fmt.Sprint("member-", len(a.members))
	repartition := a.name + "-repartition"
	m := &kmsg.StreamsGroupHeartbeatRequest{
		Group: a.name, MemberID: id, RebalanceTimeoutMillis: 600_000, ProcessID: &id,
		ActiveTasks: []kmsg.TaskIDs{}, StandbyTasks: []kmsg.TaskIDs{}, WarmupTasks: []kmsg.TaskIDs{},
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{"t"}, RepartitionSinkTopics: []string{repartition}},
			{SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: repartition}}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: a.name + "-changelog"}}},
		}},
	}
	a.heartbeat(m)
	m.Topology = nil
	a.members = append(a.members, m)
}

// heartbeat sends one, and takes over at once what the response assigns.
func (a *mixedApp) heartbeat(m *kmsg.StreamsGroupHeartbeatRequest) {
	var resp *kmsg.StreamsGroupHeartbeatResponse
	a.check(a.Await("a heartbeat", func() (err error) {
		resp, err = kit.Request[*kmsg.StreamsGroupHeartbeatResponse](a.coordinator.Address(), m)
		if err == nil && kerr.IsRetriable(kerr.ErrorForCode(resp.ErrorCode)) {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		return err
	}))
	a.check(kerr.ErrorForCode(resp.ErrorCode))
	m.MemberEpoch = resp.MemberEpoch
	if resp.ActiveTasks != nil {
		m.ActiveTasks = resp.ActiveTasks
		m.StandbyTasks = resp.StandbyTasks
	}
}

// settle sends heartbeats until the group is stable with all its tasks, and returns who has which.
func (a *mixedApp) settle() (assignment string) {
	a.check(a.Await("a stable group", func() error {
		var active, standby []string
		assignment = ""
		for _, m := range a.members {
			a.heartbeat(m)
			active = append(active, taskNames(m.ActiveTasks)...)
			standby = append(standby, taskNames(m.StandbyTasks)...)
			assignment += fmt.Sprintln(m.MemberID, m.MemberEpoch, taskNames(m.ActiveTasks), taskNames(m.StandbyTasks))
		}
		slices.Sort(active)
		if len(slices.Compact(slices.Clone(active))) != len(active) {
			a.t.Fatalf("a task has two owners:\n%s", assignment)
		}
		resp, err := kit.Request[*kmsg.ListGroupsResponse](a.coordinator.Address(), &kmsg.ListGroupsRequest{StatesFilter: []string{"Stable"}, TypesFilter: []string{"streams"}})
		if err != nil {
			return err
		}
		stable := slices.ContainsFunc(resp.Groups, func(g kmsg.ListGroupsResponseGroup) bool { return g.Group == a.name })
		if !stable || len(active) != 4 || len(standby) != 2 {
			return fmt.Errorf("stable: %t\n%s", stable, assignment)
		}
		return nil
	}))
	return assignment
}

func taskNames(tasks []kmsg.TaskIDs) (names []string) {
	for _, t := range tasks {
		for _, p := range t.Partitions {
			names = append(names, fmt.Sprintf("%s_%d", t.SubtopologyID, p))
		}
	}
	slices.Sort(names)
	return names
}
