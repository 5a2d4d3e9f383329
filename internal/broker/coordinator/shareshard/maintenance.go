package shareshard

import (
	"cmp"
	"slices"
	"time"

	"barnabas/internal/base/timeline"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"
)

// Loaded implements machine.Machine. The first sweep is due at once, because topics may have
// been deleted while the partition had no coordinator.
func (c *Core) Loaded(now time.Time) {
	c.nextSweep = now
	c.nextPrune = now.Add(c.o.PruneInterval)
}

// Next implements machine.Machine.
func (c *Core) Next() time.Time {
	if c.nextSweep.Before(c.nextPrune) {
		return c.nextSweep
	}
	return c.nextPrune
}

// Tick implements machine.Machine.
func (c *Core) Tick(now time.Time) []machine.Decision {
	if !now.Before(c.nextPrune) {
		c.nextPrune = now.Add(c.o.PruneInterval)
		c.prune()
	}
	if now.Before(c.nextSweep) {
		return nil
	}
	c.nextSweep = now.Add(c.o.ColdSnapshotInterval)
	d := c.DropDeletedTopics()
	d.Records = append(d.Records, c.coldSnapshots(now)...)
	return []machine.Decision{d}
}

// DropDeletedTopics deletes the state of the topics that no longer exist. If its records
// are not stored, the next sweep repeats them.
func (c *Core) DropDeletedTopics() machine.Decision {
	d := machine.Decision{Divisible: true}
	for _, s := range c.oldestFirst(func(key sharestate.Key, _ *entry) bool { return !c.topicExists(key) }) {
		d.Records = append(d.Records, tombstone(s.key))
	}
	return d
}

func (c *Core) topicExists(key sharestate.Key) bool { return c.o.Partitions(key.TopicID) > 0 }

// coldSnapshots rewrites the snapshots that are older than the interval, so that a quiet
// share partition does not keep the log from being pruned.
func (c *Core) coldSnapshots(now time.Time) []machine.Record {
	if c.idle() {
		return nil
	}
	limit := now.Add(-c.o.ColdSnapshotInterval).UnixMilli()
	var records []machine.Record
	for _, s := range c.oldestFirst(func(key sharestate.Key, e *entry) bool { return e.writtenMs <= limit && c.topicExists(key) }) {
		s.snapshotEpoch++
		s.writtenMs = now.UnixMilli()
		records = append(records, snapshot(s.key, &s.entry))
	}
	return records
}

// idle reports whether the last record of every share partition is a cold snapshot. More of
// them would only make the log grow.
func (c *Core) idle() bool {
	for _, e := range timeline.All(c.entries) {
		if e.updates > 0 || e.createdMs == e.writtenMs {
			return false
		}
	}
	return true
}

type keyedEntry struct {
	key sharestate.Key
	entry
}

// oldestFirst returns the selected share partitions in the order of their snapshots.
func (c *Core) oldestFirst(selected func(sharestate.Key, *entry) bool) []keyedEntry {
	var list []keyedEntry
	for key, e := range timeline.All(c.entries) {
		if selected(key, &e) {
			list = append(list, keyedEntry{key: key, entry: e})
		}
	}
	slices.SortFunc(list, func(a, b keyedEntry) int { return cmp.Compare(a.base, b.base) })
	return list
}

// prune deletes the records that were already obsolete one interval ago. A new log start
// is synced to disk and a committed snapshot need not be, so without the delay a power
// failure could cost a share partition both its old snapshot and its new one.
func (c *Core) prune() {
	if c.obsolete > 0 {
		c.o.Prune(c.obsolete)
	}
	c.obsolete = c.firstNeeded()
}

// firstNeeded returns the offset of the first record that the committed state depends on.
// A snapshot that is not committed can still be lost, so it makes nothing obsolete.
func (c *Core) firstNeeded() kafka.Offset {
	first := kafka.NoOffset
	for _, e := range timeline.AllCommitted(c.entries) {
		if first == kafka.NoOffset || e.base < first {
			first = e.base
		}
	}
	if first == kafka.NoOffset {
		first, _ = timeline.GetCommitted(c.deleted, struct{}{})
	}
	return first
}
