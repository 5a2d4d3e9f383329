package runtime

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/clientkit/groupmember"
	"barnabas/internal/testnode"
	"barnabas/streams/internal/graph"
	"barnabas/streams/internal/query"
	"barnabas/streams/internal/state"
	"barnabas/streams/internal/task"
)

// newStatelessMembership returns a membership with the four tasks of one topic.
func newStatelessMembership(t *testing.T) *membership {
	m := newMembership(t)
	topic := task.Topic{Name: "in"}
	m.topology = &graph.Topology{Subtopologies: []*graph.Subtopology{{Sources: []*task.Source{{Topic: topic}}}}}
	m.topics = &topics{sizes: graph.Sizes{topic: 4}, fingerprint: "same"}
	m.restorer = newRestorer(m)
	m.threads = []*thread{newThread(m, 0)}
	return m
}

func taskIDs(partitions ...int32) (ids []task.ID) {
	for _, p := range partitions {
		ids = append(ids, task.ID{Partition: p})
	}
	return ids
}

func TestTaskContinuesOnlyIfItCannotHaveRunElsewhere(t *testing.T) {
	for name, c := range map[string]struct {
		exactlyOnce bool
		generation  int32
		join        string
		continues   bool
	}{
		"the next generation":                 {exactlyOnce: true, generation: 6, continues: true},
		"a missed generation":                 {exactlyOnce: true, generation: 7},
		"a missed generation without a pause": {generation: 7, continues: true},
		"the assignment of a predecessor":     {exactlyOnce: true, generation: 6, join: "earlier"},
	} {
		m := newStatelessMembership(t)
		m.config.ExactlyOnce = c.exactlyOnce
		co := &coordinator{membership: m, member: new(groupmember.Member), grants: 10}
		last := &plan{generation: client.GroupMetadata{GenerationID: 5}, active: co.grant(taskIDs(0), nil), lostBefore: 3}
		m.plan.Store(last)
		encoded, err := encodeAssignment(&assignment{Join: c.join, Fingerprint: "same", Active: taskIDs(0)}, nil)
		check(t, err)
		check(t, co.adopt(groupmember.Assigned{Generation: client.GroupMetadata{GenerationID: c.generation}, Assignment: encoded}))
		next := m.plan.Load()
		if maps.Equal(next.active, last.active) != c.continues || (next.lostBefore == last.lostBefore) != c.continues {
			t.Errorf("%s: the plan %+v follows %+v", name, next, last)
		}
	}
}

func TestLeaderNeverAssignsATaskThatAnotherMemberMayCommit(t *testing.T) {
	all := taskIDs(0, 1, 2, 3)
	fresh := subscription{Fingerprint: "same"}
	for name, c := range map[string]struct {
		members []subscription
		want    []int
	}{
		"the owner runs":             {members: []subscription{{Fingerprint: "same", Active: all}, fresh}, want: []int{2, 0}},
		"the owner is paused":        {members: []subscription{{Fingerprint: "same", Active: all, Paused: true}, fresh}, want: []int{2, 2}},
		"two claim the tasks":        {members: []subscription{{Fingerprint: "same", Active: all, Generation: 1}, {Fingerprint: "same", Active: all, Generation: 2}}, want: []int{0, 2}},
		"another topology runs":      {members: []subscription{{Fingerprint: "other", Active: all}, fresh}, want: []int{0, 0}},
		"another topology is paused": {members: []subscription{{Fingerprint: "other", Active: all, Paused: true}, fresh}, want: []int{0, 4}},
	} {
		var group groupmember.Group
		for i, s := range c.members {
			metadata, err := encodeSubscription(&s, nil)
			check(t, err)
			group.Members = append(group.Members, groupmember.Peer{MemberID: fmt.Sprint(i), Metadata: metadata})
		}
		encoded, err := newStatelessMembership(t).assign(t.Context(), group)
		check(t, err)
		for i, want := range c.want {
			if a, err := decodeAssignment(encoded[fmt.Sprint(i)]); err != nil || len(a.Active) != want {
				t.Errorf("%s: member %d gets %v (%v), want %d tasks", name, i, a.Active, err, want)
			}
		}
	}
}

func TestMemberReportsItsTasksPausesForARebalanceAndNoticesALoss(t *testing.T) {
	forEachGuarantee(t, func(t *testing.T, addr, guarantee string) {
		r := newRig(t, addr, guarantee)
		type joined struct {
			subscription
			plan *plan
		}
		joins := make(chan joined, 100)
		r.startMember(func(ctx context.Context, group groupmember.Group) (map[string][]byte, error) {
			s, err := decodeSubscription(group.Members[0].Metadata)
			joins <- joined{subscription: s, plan: r.plan.Load()}
			if err != nil {
				return nil, err
			}
			return r.assign(ctx, group)
		})
		r.restorer.publishOffsets()
		done := make(chan error, 1)
		go func() { done <- r.coordinator.handleEvents() }()
		defer func() {
			r.stop()
			check(t, <-done)
		}()
		awaitPlan := func(after *plan) *plan {
			stepUntil(t, "the member has its tasks", func() { _, _ = r.thread.waker.poll(r.working, nil, time.Second) }, func() bool {
				p := r.plan.Load()
				return !p.rebalancing && p.generation != after.generation
			})
			return r.plan.Load()
		}
		first := awaitPlan(new(plan))
		<-joins
		r.coordinator.member.Rejoin("a test")
		second := awaitPlan(first)
		if j := <-joins; !j.plan.rebalancing || !slices.Equal(j.Active, taskIDs(0, 1)) || j.Generation != first.generation.GenerationID || j.Paused != r.config.ExactlyOnce {
			t.Errorf("the member has joined with %+v under the plan %+v", j.subscription, j.plan)
		}
		groups, err := r.admin.DescribeConsumerGroups(t.Context(), r.config.ApplicationID)
		check(t, err)
		check(t, r.admin.RemoveMembersFromConsumerGroup(t.Context(), r.config.ApplicationID, "a test", groups[r.config.ApplicationID].Members...))
		third := awaitPlan(second)
		if j := <-joins; len(j.Active) > 0 || third.lostBefore <= second.active[rigTask].number {
			t.Errorf("after its removal the member claims %v, and has the plan %+v", j.Active, third)
		}
	})
}

func TestQueriesReadOnlyTasksThatAreAssignedAndRunning(t *testing.T) {
	m := newStatelessMembership(t)
	m.topics.sizes[task.Topic{Name: "in"}] = 2
	c := &coordinator{membership: m, member: new(groupmember.Member)}
	r, s := newReplica()
	m.topology.Subtopologies[0].Stores = []*task.StoreSpec{s.spec}
	m.plan.Store(new(plan))
	m.registry.reset(m.topics)
	adopt := func(a assignment) {
		encoded, err := encodeAssignment(&a, nil)
		check(t, err)
		check(t, c.adopt(groupmember.Assigned{Assignment: encoded}))
	}
	expect := func(when string, want int, wantErr error) []state.Reader {
		readers, err := m.Local(s.spec)
		if !errors.Is(err, wantErr) || (err == nil && len(readers) != want) {
			t.Fatalf("%s: %d partitions are local (%v)", when, len(readers), err)
		}
		return readers
	}
	half := assignment{Active: taskIDs(0), Owners: []owner{{Tasks: taskIDs(1)}}}
	adopt(half)
	expect("during the restoration", 0, query.ErrUnavailable)
	m.registry.add(r)
	earlier := expect("while the task runs", 1, nil)[0]
	adopt(assignment{Owners: []owner{{Tasks: taskIDs(0, 1)}}})
	expect("after the task has moved", 0, nil)
	adopt(half)
	c.lose(errFault)
	expect("after a loss", 0, query.ErrUnavailable)
	m.registry.add(r)
	if _, err := earlier.Get(nil); !errors.Is(err, query.ErrUnavailable) {
		t.Errorf("the reader of an earlier task returns %v", err)
	}
}

func TestMemberStaysInTheGroupForTheLastCommitsOfItsThreads(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t).Addr())
	r.restorer.publishOffsets()
	var threads sync.WaitGroup
	threads.Go(func() {
		for r.plan.Load().rebalancing && r.running.Err() == nil {
			_, _ = r.thread.waker.poll(r.running, nil, time.Second)
		}
		r.stop()
		p := r.plan.Load()
		for offset := int64(0); offset < 10 && p.member != nil; offset++ {
			if err := p.member.Commit(r.working, p.generation, client.Offsets{r.in: client.At(offset)}); err != nil {
				t.Errorf("a last commit fails: %v", err)
			}
		}
	})
	err := r.coordinate(&threads)
	threads.Wait()
	check(t, errors.Join(err, r.err))
}
