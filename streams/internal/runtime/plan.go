package runtime

import (
	"barnabas/client"
	"barnabas/internal/clientkit/groupmember"
	"barnabas/streams/internal/task"
)

// plan is what the instance should be doing. The coordinator publishes a new one for each change;
// a published plan is never modified.
type plan struct {
	// member and generation are what to commit under.
	member     *groupmember.Member
	generation client.GroupMetadata
	// rebalancing is true from the request to join until the next assignment. A thread commits
	// once when it sees it, and not again until it is false.
	rebalancing bool

	active map[task.ID]grant
	// standby has true for a warm-up replica.
	standby map[task.ID]bool
	// lostBefore is the first grant number after the last loss of the assignment. A task with an
	// older grant is dropped without a commit.
	lostBefore uint64
}

// grant is one uninterrupted ownership of a task. Offsets that were read under one grant are not
// valid under another, because the task may have run elsewhere in between.
type grant struct {
	thread int
	number uint64
}

// publish makes p the current plan and wakes those who follow it.
func (m *membership) publish(p *plan) {
	m.plan.Store(p)
	m.metrics.assignedTasks.Store(int64(len(p.active)))
	m.metrics.joined.Store(!p.rebalancing)
	m.checkReady()
	m.restorer.waker.wake()
	for _, t := range m.threads {
		t.waker.wake()
	}
}
