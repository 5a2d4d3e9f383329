package group

import (
	"slices"
	"time"

	"barnabas/internal/base/immut"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/timeline"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/protocol/kafka"
)

// DeletedTopic is a topic whose offsets have to be removed.
type DeletedTopic struct {
	Name string
	ID   kafka.UUID
}

// deletionRetry is the pause after the tombstones of a deleted topic were refused.
const deletionRetry = 5 * time.Second

// expireOffsets takes out what is older than the retention time, and empty groups
// with nothing left. Share groups do not expire.
func (c *Core) expireOffsets(now time.Time) []machine.Decision {
	if at := c.settings.ExpiryTime; at != nil {
		now = time.UnixMilli(at(now, c.settings.OffsetsRetention.Milliseconds()))
	}
	var d machine.Decision
	var gone []string
	for _, id := range c.ids() {
		e, _ := timeline.Get(c.groups, id)
		records, all := c.expired(now, id, e)
		if all && e.isEmpty() {
			records = append(records, e.tombstones(id)...)
			gone = append(gone, id)
		}
		d.Records = append(d.Records, records...)
	}
	d.Done = func(kafka.ErrorCode) {
		for _, id := range gone {
			if c.consumer(id) == nil {
				c.forgetSoft(id)
			}
			c.settleStreams(id)
		}
	}
	return divisible(d)
}

// expired are the tombstones of a group's offsets that have expired, and whether
// those are all that it has.
func (c *Core) expired(now time.Time, id string, e *entry) (records []machine.Record, all bool) {
	set, _ := timeline.Get(c.offsets.partitions, id)
	_, open := timeline.Get(c.offsets.open, id)
	if immut.Len(set) == 0 {
		return nil, !open
	}
	since, expires := e.retentionBegins()
	if !expires {
		return nil, false
	}
	all = !open
	for tp := range immut.Keys(set) {
		key := offsetKey{id, tp}
		v := c.offsets.get(key)
		if e.subscribed(tp.Topic) || c.offsets.isPending(key) || !c.isExpired(now, v, since) {
			all = false
			continue
		}
		records = append(records, offsetTombstone(key))
	}
	return records, all
}

// isEmpty says whether nobody is in the group, nor has been given an id for it.
func (e *entry) isEmpty() bool {
	if e.consumer != nil {
		return e.consumer.Size() == 0
	}
	if e.streams != nil {
		return e.streams.Size() == 0
	}
	return e.classic.state == stateEmpty && len(e.classic.pending) == 0
}

// retentionBegins says from when on the retention time of a group's offsets counts:
// -1 is the time of the commit. Offsets of a group that is in a rebalance, or
// whose subscriptions cannot be read, do not expire (KIP-211).
func (e *entry) retentionBegins() (ms int64, expires bool) {
	g := e.classic
	switch {
	case e.consumer != nil, e.streams != nil, g.protocolType == "":
		return -1, true
	case g.state == stateEmpty:
		return g.stateSince, true
	case g.isConsumer() && g.knowsTopics && g.state == stateStable:
		return -1, true
	}
	return 0, false
}

func (c *Core) isExpired(now time.Time, v *committed, sinceMs int64) bool {
	if v.expireMs >= 0 {
		return now.UnixMilli() >= v.expireMs
	}
	if sinceMs < 0 {
		sinceMs = v.commitMs
	}
	return now.UnixMilli()-sinceMs >= c.settings.OffsetsRetention.Milliseconds()
}

// TopicsDeleted has the offsets of topics go that are no more. The ids keep those of
// new topics with the same names.
func (c *Core) TopicsDeleted(now time.Time, topics map[string]kafka.UUID) {
	for name, id := range topics {
		c.deleted = append(c.deleted, DeletedTopic{name, id})
	}
	c.timers.set(&c.deletion, now)
}

// deleteLate schedules deletions that this core missed or could not write.
func (c *Core) deleteLate(at time.Time, topics []DeletedTopic) {
	if len(topics) > 0 {
		c.deletedLate = append(c.deletedLate, topics...)
		c.timers.set(&c.deletion, at)
	}
}

func (c *Core) deleteOffsetsOfTopics() []machine.Decision {
	topics := slices.Concat(c.deleted, c.deletedLate)
	gone := make(map[DeletedTopic]struct{}, 2*len(topics))
	for i, t := range topics {
		gone[t] = struct{}{}
		// Offsets without a topic id match by name. If the deletion is late, they may
		// belong to a new topic of that name.
		if _, recreated := c.topics().ByName(t.Name); i < len(c.deleted) || !recreated {
			gone[DeletedTopic{Name: t.Name}] = struct{}{}
		}
	}
	c.deleted, c.deletedLate = nil, nil
	ofDeleted := func(key offsetKey, v *committed) bool {
		_, is := gone[DeletedTopic{key.Topic, v.topicID}]
		return is
	}
	var keys []offsetKey
	for key, v := range timeline.All(c.offsets.values) {
		if ofDeleted(key, v) {
			keys = append(keys, key)
		}
	}
	for _, set := range timeline.All(c.offsets.pending) {
		for key, v := range immut.All(set) {
			if ofDeleted(key, v) && c.offsets.get(key) == nil {
				keys = append(keys, key)
			}
		}
	}
	sorting.SortFunc(keys, compareKeys)
	d := machine.Decision{Done: func(code kafka.ErrorCode) {
		if code == kafka.ErrCoordinatorNotAvailable { // for example, too few replicas are in sync
			c.deleteLate(c.latest.Add(deletionRetry), topics)
		}
	}}
	for _, key := range slices.Compact(keys) {
		d.Records = append(d.Records, offsetTombstone(key))
	}
	return divisible(d)
}

// divisible is a decision to tidy up, none if there is nothing.
func divisible(d machine.Decision) []machine.Decision {
	if len(d.Records) == 0 {
		return nil
	}
	d.Divisible = true
	return []machine.Decision{d}
}
