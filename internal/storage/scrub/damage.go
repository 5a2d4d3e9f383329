package scrub

import "barnabas/internal/protocol/kafka"

// Damage is a range of bad bytes that a check has found, or that recovery has not cut
// off. They were left as they are: what follows them is good.
type Damage struct {
	Segment kafka.Offset
	From    int64 // positions in the segment
	To      int64
	// Offsets of the records that cannot be read, [FirstLost, LastLost].
	FirstLost, LastLost kafka.Offset
	Reason              string
	// Unreadable says that the disk reported errors while the segment was read.
	Unreadable bool
	// EpochOnly says that the range is one intact batch whose leader epoch is in doubt.
	EpochOnly bool
	// Missing says that the range has no bytes: the file ends before its batches.
	Missing bool
	// Unconfirmed says that Open has found the range Missing. It is no loss unless another
	// replica has records in it.
	Unconfirmed bool

	epoch kafka.LeaderEpoch // of that batch
	crc   uint32
}

// Log is what the checks need to know of a log at one moment.
type Log interface {
	// LocalStart is the first offset that the segments hold: the log start, unless the log is tiered.
	LocalStart() kafka.Offset
	LogEnd() kafka.Offset
	HighWatermark() kafka.Offset
	// EpochOf is the leader epoch that the history has for an offset, or kafka.NoLeaderEpoch.
	EpochOf(o kafka.Offset) kafka.LeaderEpoch
	// ExpectedEpoch is the epoch that the history has for a batch, or own if the history does not
	// apply to it.
	ExpectedEpoch(base, last kafka.Offset, own kafka.LeaderEpoch) kafka.LeaderEpoch
}
