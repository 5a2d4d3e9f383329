package shareoffsets

import (
	"maps"
	"time"

	"barnabas/internal/broker/coordinator/group"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/broker/coordinator/sharegroup"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"
)

// A partition is assigned only after its share coordinator has state for it, so the first heartbeat of a new group
// gets an empty assignment.

// Initialize creates the state of the subscribed partitions that a group has not initialized. If
// that fails or is refused, a later heartbeat requests it again.
func (c *Coordinator) Initialize(id string) {
	c.change(id, func() {
		err := c.initialize(id)
		if err.Code == kafka.ErrNone || err.Code == kafka.ErrGroupIDNotFound {
			return
		}
		c.step(id, func(core *group.Core, now time.Time, done func(group.ShareStep)) machine.Decision {
			core.DeferShareInitialization(now, id)
			done(group.ShareStep{})
			return machine.Decision{}
		})
		if err.Code != kafka.ErrNotCoordinator && c.warned.Allow(id, c.o.Now(), time.Minute, maxJobs) {
			c.o.Log.Warn("cannot initialize the partitions of a share group; they are not assigned until a retry succeeds",
				"group", id, "error", err.Code, "message", err.Message)
		}
	})
}

// initialize repeats the three steps until nothing is left: members may subscribe to more meanwhile.
func (c *Coordinator) initialize(id string) sharestate.Error {
	for {
		begun := c.step(id, func(core *group.Core, now time.Time, done func(group.ShareStep)) machine.Decision {
			return core.BeginShareInitialization(now, id, done)
		})
		if len(begun.Partitions) == 0 {
			return begun.Error
		}
		// A topic succeeds as a whole, or the rest of it would later count as added partitions.
		stored, failed := splitTopics(id, begun.Partitions, c.create(id, begun))
		if err := c.endInitialization(id, stored); err.Code != kafka.ErrNone {
			return err
		}
		for _, err := range failed {
			return err
		}
	}
}

// create creates the state of the step's partitions, except where it is in use (invariant 3).
func (c *Coordinator) create(id string, begun group.ShareStep) map[sharestate.Key]result {
	results := c.each(id, begun.Partitions, c.o.Store.Summary)
	var unused []sharegroup.Topic
	for key, found := range results {
		if found.err.Code == kafka.ErrNone && replaceable(found.state, begun.StateEpoch, firstOffset(begun, key)) {
			unused = append(unused, sharegroup.Topic{ID: key.TopicID, Partitions: []int32{key.Partition}})
		}
	}
	maps.Copy(results, c.each(id, sharegroup.NewSet(unused...), func(key sharestate.Key, done func(sharestate.State, sharestate.Error)) {
		c.o.Store.Initialize(key, begun.StateEpoch, firstOffset(begun, key), withoutState(done))
	}))
	return results
}

// firstOffset returns the start offset of a new share partition. A partition that is added to a
// topic which the group already reads starts at 0, so that its first records are not skipped [4.4].
// So does a topic that is created again while members subscribe to it, unlike in Apache Kafka.
// For a new topic the leader applies share.auto.offset.reset.
func firstOffset(begun group.ShareStep, key sharestate.Key) kafka.Offset {
	_, added := begun.Initialized.Topic(key.TopicID)
	_, recreated := begun.Recreated.Topic(key.TopicID)
	if added || recreated {
		return 0
	}
	return sharestate.NoStart
}

// replaceable reports whether stored state is absent, or is no more than an earlier attempt
// left. Writing it again raises its epoch above that of every attempt that may still arrive.
func replaceable(stored sharestate.State, epoch int32, start kafka.Offset) bool {
	untouched := stored.Start == sharestate.NoStart || (stored.Start == start && stored.Complete <= 0)
	return untouched && stored.StateEpoch < epoch
}

func (c *Coordinator) endInitialization(id string, stored sharegroup.Set) sharestate.Error {
	if len(stored) == 0 {
		return sharestate.Error{}
	}
	return c.step(id, func(core *group.Core, _ time.Time, done func(group.ShareStep)) machine.Decision {
		return core.EndShareInitialization(id, stored, done)
	}).Error
}
