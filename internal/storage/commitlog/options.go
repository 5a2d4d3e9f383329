package commitlog

import (
	"sync"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/scrub"
)

// Env is what all logs of one log directory share. It must not be copied after
// its first use.
type Env struct {
	FS    vfs.FS
	Files *vfs.Cache
	// Random returns a number in [0, n), for the jitter of time-based rolls. Nil
	// means no jitter.
	Random func(n int64) int64
	// Suspect, which may be nil, is called when a read finds that the files of the log in dir
	// contradict each other near an offset, or at an unknown one (-1). It must not block.
	Suspect func(dir string, near kafka.Offset)

	runs    sync.Pool
	blocks  sync.Pool
	windows windows
}

// Config is the part of a topic's configuration that a log obeys. A Config is
// shared by many logs and never changed: SetConfig gives a log another one.
type Config struct {
	SegmentBytes       int   // segment.bytes
	SegmentMs          int64 // segment.ms, or max.compaction.lag.ms if that is less and the topic is compacted
	SegmentJitterMs    int64 // segment.jitter.ms
	IndexBytes         int   // segment.index.bytes
	IndexIntervalBytes int   // index.interval.bytes
	Preallocate        bool  // preallocate
	// MinSegmentAgeMs is how long a segment stays active, by the clock, before SegmentMs can end it.
	MinSegmentAgeMs int64
	// MinNextOffset is the lowest offset that a leader gives to a batch. Empty batches fill the gap below it.
	MinNextOffset kafka.Offset
	// Compacted says that cleanup.policy includes compact. A gap between two batches then proves
	// no damage, wherever it is: a follower copies gaps before any checkpoint covers them.
	Compacted bool
	// Tiered says that the topic has remote storage, so the log may start below its first segment.
	Tiered bool
	// ReserveAhead is how many bytes of disk space are kept reserved behind the log's
	// end, so that it can still be written when the disk is full; 0 is none.
	ReserveAhead int64
	// SyncBeforeRoll makes a segment durable before the next one is created, so that a power
	// cut cannot leave offsets missing between them.
	SyncBeforeRoll bool

	// MaxDecompressedBytes bounds what a lookup by timestamp unpacks
	// (max.decompressed.message.bytes).
	MaxDecompressedBytes int
	// ProducerExpirationMs is producer.id.expiration.ms.
	ProducerExpirationMs int64
	// VerifyTransactions says that a batch which begins a transaction needs a guard
	// (transaction.partition.verification.enable).
	VerifyTransactions bool
}

// DefaultConfig returns Kafka's defaults.
func DefaultConfig() *Config {
	return &Config{
		SegmentBytes:         1 << 30,
		SegmentMs:            7 * 24 * 3600 * 1000,
		IndexBytes:           10 << 20,
		IndexIntervalBytes:   4096,
		MaxDecompressedBytes: 1<<31 - 1,
		ProducerExpirationMs: 24 * 3600 * 1000,
	}
}

// Options say which log to open and what is known of it.
type Options struct {
	Env    *Env
	Dir    string // the replica's folder; it is created if it is not there
	Config *Config

	// TopicID, if not zero, is for a new log whose directory has no partition.metadata yet.
	// The log writes that file before its first change, at Close, or in WriteTopicID.
	TopicID kafka.UUID

	// Now is the wall clock. Segments that have no timestamps count their age
	// from it, and it decides which producers have expired.
	Now kafka.TimestampMs
	// ExpiryLagMs is how long before Now that decision is made, after a step of the clock.
	ExpiryLagMs int64

	// Clean says that the last process to write here closed the log. Nothing is
	// scanned if the log ends as it was closed (invariant 14).
	Clean bool
	// Closed, if not zero, is the last batch that the log had when it was closed.
	Closed record.Identity
	// Summarize makes Open of a Clean log use Summary in place of the files, if they are unchanged since,
	// and otherwise make a new one. The log keeps it for Log.Summarize. Any log keeps a Summary that has
	// only the topic id (Summary.ReadTopicID).
	Summarize bool
	Summary   Summary
	// Committed, if not 0, is the end of the batch that OpenReport.Committed is to identify.
	Committed kafka.Offset
	// RecoveryPoint is the checkpointed offset below which everything has been
	// synced, LogStart the checkpointed log start; 0 without a checkpoint.
	RecoveryPoint kafka.Offset
	LogStart      kafka.Offset
	// LogStartListed says that the checkpoint has an entry for the log, so that a LogStart of 0 is known.
	LogStartListed bool
	// WasTiered opens the log as Config.Tiered does. Its owner calls EndTiering when it is sure.
	WasTiered bool

	// Adjoining says that a gap between two segments is a loss if it is at or above the recovery
	// point and AdjoiningFrom: a power cut took the end of a segment and spared the next. The log
	// ends at the gap, so that it is a prefix of what it was and another replica can continue it.
	// Without it such a log has a hole that nobody sees, as with Apache Kafka.
	Adjoining     bool
	AdjoiningFrom kafka.Offset

	// Replicated says that other replicas have the log's records. Recovery then cuts off a last
	// batch above the recovery point that follows a gap, since its base offset may be damaged,
	// unless the log is compacted or the scanned batches show that it was.
	Replicated bool

	// Cleaned is the cleaner's checkpoint. Compaction may have left gaps below it.
	Cleaned kafka.Offset
	// KeepOnReset keeps the segments of a log that ends below LogStart as ".cut" files.
	KeepOnReset bool

	// Progress, which may be nil, is called as recovery advances.
	Progress func(Progress)
}

// Progress is how far the recovery of a log has come.
type Progress struct {
	Segments, SegmentsDone int
	Bytes, BytesDone       int64
}

// OpenReport says what Open found and did. The owner logs it.
type OpenReport struct {
	// Mismatch says why the log is not the one that its checkpoints describe, or is empty.
	// It is a clause such as "it ends at offset 5 but was closed at 9".
	Mismatch          string
	SegmentsRecovered int   // scanned whole
	BytesScanned      int64 // while doing so
	IndexesRebuilt    []kafka.Offset
	FilesDeleted      []string // left-overs, orphans, stray producer snapshots
	SwapsFinished     []string // files of an interrupted cleaning that were put in place
	BadSnapshots      []string // producer snapshots that could not be read
	BadEpochs         error    // why the epochs were read from the batches instead
	// ResetTo is set when all segments were removed because they end below the
	// checkpointed log start.
	ResetTo *kafka.Offset
	// ResetKept names the files that have those segments (Options.KeepOnReset).
	ResetKept []string
	Cuts      []Cut
	Damages   []scrub.Damage
	// Gaps are the offsets that a replicated log lacks between two segments, for MarkDamage.
	Gaps []scrub.Damage
	// StartRestored says that the first segments were missing. The first of Gaps stands for them.
	StartRestored bool
	// Committed is the batch before Options.Committed, or zero if the log has none there.
	Committed record.Identity
	// NewestSnapshot is the offset of the newest producer snapshot that was found, or 0.
	NewestSnapshot kafka.Offset
	// BadLocalStart says why local-start-checkpoint could not be read.
	BadLocalStart error
	// LostEpochs says that no file has the leader epochs of the first remote records.
	LostEpochs bool
	// LocalStartMoved says that a tiered log lacks first segments which Remove did not take. Apache
	// Kafka has deleted them after their upload, or they are lost.
	LocalStartMoved bool
}

// Cut is the end of a log that recovery took off: the first bad bytes above the
// recovery point and all that followed.
type Cut struct {
	Segment  kafka.Offset // base offset of the segment that was cut
	Position int64        // where the good bytes end
	Offset   kafka.Offset // the log's new end
	Bytes    int64        // how many were taken off, later segments included
	Reason   string
	// Lost says that whole valid batches were among the bytes: then this was no
	// torn tail, and the owner logs an error. FirstLost and LastLost are their
	// offsets.
	Lost                bool
	FirstLost, LastLost kafka.Offset
	// Kept names the files that hold the bytes taken off. They are kept if valid
	// batches were lost, and if the cut is below the recovery point, where
	// everything had been synced.
	Kept []string
}
