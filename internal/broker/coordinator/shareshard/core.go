package shareshard

import (
	"time"

	"barnabas/internal/base/timeline"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"
)

// Settings are the share.coordinator.* keys that the core follows.
type Settings struct {
	// UpdatesPerSnapshot is how many update records follow a snapshot before the next one.
	UpdatesPerSnapshot int
	// ColdSnapshotInterval is the age at which a snapshot is written again.
	ColdSnapshotInterval time.Duration
	// PruneInterval is the time between two attempts to prune the log.
	PruneInterval time.Duration
}

// Options configure a Core. All fields are required.
type Options struct {
	Settings
	Registry *timeline.Registry
	// Partitions returns the number of partitions of a topic. The core deletes the state of
	// a topic that has none, so the metadata must be at least as new as the core's leadership.
	Partitions func(topic kafka.UUID) int32
	// Prune deletes the records of the core's log below an offset. It must not block. After
	// a failure nothing is lost, because a later call covers the same records.
	Prune func(below kafka.Offset)
}

// Core holds the share partitions of one partition of __share_group_state.
type Core struct {
	o       Options
	entries *timeline.Map[sharestate.Key, entry]
	// deleted holds the offset after the last tombstone.
	deleted *timeline.Map[struct{}, kafka.Offset]

	nextSweep time.Time
	nextPrune time.Time
	// obsolete is the offset below which no record was needed at the last attempt to prune.
	obsolete kafka.Offset
}

// entry is a share partition. Its batches are never changed in place.
type entry struct {
	sharestate.State
	// fence is the highest leader epoch in the records. It exceeds LeaderEpoch after an
	// initialization, whose snapshot has leader epoch 0.
	fence kafka.LeaderEpoch

	snapshotEpoch int32
	createdMs     int64        // when an operation wrote the snapshot
	writtenMs     int64        // when the snapshot was last written or rewritten
	base          kafka.Offset // of the first record that the state depends on
	updates       int          // since the snapshot
}

// New returns an empty core.
func New(o Options) *Core {
	return &Core{
		o:       o,
		entries: timeline.NewMap[sharestate.Key, entry](o.Registry),
		deleted: timeline.NewMap[struct{}, kafka.Offset](o.Registry),
	}
}

// Len returns the number of share partitions.
func (c *Core) Len() int { return timeline.Len(c.entries) }

// Ended implements machine.Machine. The topic has no transactions.
func (c *Core) Ended(kafka.ProducerID, kafka.ProducerEpoch, bool) {}

// Unload implements machine.Machine. Every response waits in a decision, which the runtime ends.
func (c *Core) Unload(kafka.ErrorCode) {}
