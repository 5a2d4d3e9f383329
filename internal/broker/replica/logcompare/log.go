package logcompare

import (
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// Log is this replica's log.
type Log struct {
	LastEpoch                 kafka.LeaderEpoch // of the last record; NoLeaderEpoch if there is none
	Start, End, HighWatermark kafka.Offset
	// NoLaterLeader says that no leader has served in an epoch after LastEpoch. The leader of LastEpoch had
	// every committed record, and nobody has committed anything since. So where a log with an earlier epoch
	// diverges from this one, its records were never committed. False means that a later leader may have served.
	NoLaterLeader bool
	// EpochEnd returns the offset at which the first epoch after the given one begins, or End if there is
	// none. The log need not have the given epoch: with the epochs 1 and 4, EpochEnd(2) is where epoch 4 begins.
	// The epoch must not be above LastEpoch. For NoLeaderEpoch (-1), the result is NoOffset (-1).
	EpochEnd func(kafka.LeaderEpoch) kafka.Offset
	// EpochAt returns the epoch of an offset, or NoLeaderEpoch.
	EpochAt func(kafka.Offset) kafka.LeaderEpoch
	// BatchAt returns the identity and the size in bytes of the batch that contains an offset, or zeros
	// if that batch cannot be read. It may block.
	BatchAt func(kafka.Offset) (record.Identity, int)
	// Missing, if not zero, is a committed batch that the log once had.
	Missing Missing
}

// Report is what is known of another replica's log.
type Report struct {
	Replica kafka.BrokerID
	// Start is 0 and HighWatermark is NoOffset if the replica has no leader epochs. The high watermark
	// may be stale: the records below it are committed, but those above it may be committed too.
	Start, End, HighWatermark kafka.Offset
	// CommonEnd is where the logs diverge by their epochs, or the end of the shorter one. If the records
	// before it are deleted in either log, the logs may diverge earlier.
	CommonEnd kafka.Offset
	// HasLaterEpoch says that the replica's leader epochs show records of an epoch after Log.LastEpoch. It can
	// be set although Start equals End, as when retention deletes those records during the exchange.
	HasLaterEpoch bool
	// LastCommonBatch says whether both logs have the same batch just before CommonEnd.
	LastCommonBatch BatchMatch
	// Lost are the offsets up to the end of Log.Missing that the replica certainly lacks too. They can span
	// many batches, because the replica may also lack those before the missing one.
	Lost Range
}

// BatchMatch is the result of comparing the batches that two logs have at one offset.
type BatchMatch int8

const (
	// BatchUnknown says that the batches were not compared, because the logs have no offset in common or
	// one of the batches is deleted or cannot be read. It is no contradiction, but it can keep a leader from
	// serving: if both logs are committed past their divergence, Log.Decide needs BatchEqual to choose one,
	// and otherwise reports a conflict.
	BatchUnknown BatchMatch = iota
	// BatchEqual says that the batches are the same, so the logs are of one history.
	BatchEqual
	// BatchDifferent says that both batches are intact and differ, so one log is of another history.
	BatchDifferent
)
