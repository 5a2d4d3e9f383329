package config

import "time"

// Topic is the resolved configuration of one topic: what is set on the topic,
// else the broker's synonym, else the default.
//
// Limits that are compared with record timestamps stay in milliseconds, as the
// records have them.
type Topic struct {
	SegmentBytes       int   `key:"segment.bytes"` // internal.segment.bytes goes before it
	SegmentMs          int64 `key:"segment.ms"`
	SegmentJitterMs    int64 `key:"segment.jitter.ms"`
	SegmentIndexBytes  int   `key:"segment.index.bytes"`
	IndexIntervalBytes int   `key:"index.interval.bytes"`
	Preallocate        bool  `key:"preallocate"`

	FlushMessages int64         `key:"flush.messages"`
	Flush         time.Duration `key:"flush.ms"`
	// SyncSoleReplica says that acks=all waits for the disk while a partition has one in-sync replica.
	SyncSoleReplica bool

	Delete          bool          // cleanup.policy holds "delete"
	Compact         bool          // cleanup.policy holds "compact"
	RetentionBytes  int64         `key:"retention.bytes"` // -1: no limit
	RetentionMs     int64         `key:"retention.ms"`    // -1: no limit
	FileDeleteDelay time.Duration `key:"file.delete.delay.ms"`

	DeleteRetentionMs      int64   `key:"delete.retention.ms"`
	MinCompactionLagMs     int64   `key:"min.compaction.lag.ms"`
	MaxCompactionLagMs     int64   `key:"max.compaction.lag.ms"`
	MinCleanableDirtyRatio float64 `key:"min.cleanable.dirty.ratio"`

	MaxMessageBytes             int    `key:"max.message.bytes"`
	MaxDecompressedMessageBytes int    `key:"max.decompressed.message.bytes"`
	CompressionType             string `key:"compression.type"` // producer, uncompressed, gzip, snappy, lz4, zstd
	CompressionGzipLevel        int    `key:"compression.gzip.level"`
	CompressionLz4Level         int    `key:"compression.lz4.level"`
	CompressionZstdLevel        int    `key:"compression.zstd.level"`

	LogAppendTime               bool  // message.timestamp.type is LogAppendTime
	MessageTimestampBeforeMaxMs int64 `key:"message.timestamp.before.max.ms"`
	MessageTimestampAfterMaxMs  int64 `key:"message.timestamp.after.max.ms"`

	MinInsyncReplicas           int  `key:"min.insync.replicas"`
	UncleanLeaderElectionEnable bool `key:"unclean.leader.election.enable"`

	LeaderThrottledReplicas   []string `key:"leader.replication.throttled.replicas"`
	FollowerThrottledReplicas []string `key:"follower.replication.throttled.replicas"`

	DeadLetterEnable bool `key:"errors.deadletterqueue.group.enable"`

	// RestoreInProgress holds the topic for a restore.
	RestoreInProgress bool `key:"barnabas.restore.in.progress"`
	// RestoreFollows is the id of the topic that a standby follows with this one. See Followed.
	RestoreFollows string `key:"barnabas.restore.follows"`
	// RestoreReadable lets clients read a followed topic.
	RestoreReadable bool `key:"barnabas.restore.readable"`
	// WasReset says that a partition has a kafka.RestoreFirstEpochKey.
	WasReset bool
	// RestoreGaps has the offsets that a restore has left unused, as package offsetgap encodes them.
	RestoreGaps string `key:"barnabas.restore.gaps"`
	// Standby has a meaning only on kafka.StandbyStateTopic. See kafka.StandbyKey.
	Standby bool `key:"barnabas.standby"`

	RemoteStorageEnable      bool `key:"remote.storage.enable"`
	RemoteLogCopyDisable     bool `key:"remote.log.copy.disable"`
	RemoteLogDeleteOnDisable bool `key:"remote.log.delete.on.disable"`

	// The local retention is never -2 here: that value is replaced by the total retention.
	LocalRetentionMs    int64 `key:"local.retention.ms"`    // -1: no limit
	LocalRetentionBytes int64 `key:"local.retention.bytes"` // -1: no limit

	// The upload delays of KIP-1241. A configured -1 is replaced by the local retention, and stays
	// -1 if that has no limit. A segment is due once it has reached either delay that is not -1.
	// If both are -1, it never is, as in Apache Kafka.
	RemoteCopyLagMs    int64 `key:"remote.copy.lag.ms"`
	RemoteCopyLagBytes int64 `key:"remote.copy.lag.bytes"`
}

// Followed reports whether the topic is that of a standby, and has not been promoted.
func (t *Topic) Followed() bool { return t.RestoreInProgress && t.RestoreFollows != "" }
