package replica

import (
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"barnabas/internal/broker/replica/throttle"
	"barnabas/internal/config"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/commitlog"
)

// settings are what a topic's configuration means to its partitions here. They
// are immutable and shared by all of them.
type settings struct {
	topic config.Topic
	log   *commitlog.Config
	rules record.ValidateOptions // what is the same for all requests and partitions
	// importEnds is empty unless the topic was restored. Use importEnd.
	importEnds map[int32]offsetgap.End

	// flushEach says that an answer waits for its own bytes to be synced
	// (flush.messages=1): then the leader counts only what is synced.
	flushEach bool

	leaderThrottled, followerThrottled throttle.Replicas
}

func newSettings(t config.Topic, p *config.Producers) *settings {
	s := &settings{
		topic: t,
		log: &commitlog.Config{
			SegmentBytes:         t.SegmentBytes,
			SegmentMs:            t.SegmentMs,
			SegmentJitterMs:      t.SegmentJitterMs,
			IndexBytes:           t.SegmentIndexBytes,
			IndexIntervalBytes:   t.IndexIntervalBytes,
			Preallocate:          t.Preallocate,
			Compacted:            t.Compact,
			Tiered:               t.RemoteStorageEnable && !t.Compact,
			MaxDecompressedBytes: t.MaxDecompressedMessageBytes,
			ProducerExpirationMs: p.IDExpiration.Milliseconds(),
			VerifyTransactions:   p.VerifyTransactions,
		},
		rules: record.ValidateOptions{
			Recompress:           recompression(t),
			TimestampBeforeMaxMs: t.MessageTimestampBeforeMaxMs,
			TimestampAfterMaxMs:  t.MessageTimestampAfterMaxMs,
			Compacted:            t.Compact,
			MaxMessageBytes:      t.MaxMessageBytes,
			SegmentBytes:         t.SegmentBytes,
			MaxRecordSize:        t.MaxDecompressedMessageBytes,
		},
		flushEach: t.FlushMessages == 1,

		leaderThrottled:   throttle.ParseReplicas(t.LeaderThrottledReplicas),
		followerThrottled: throttle.ParseReplicas(t.FollowerThrottledReplicas),
	}
	if t.Compact {
		s.log.SegmentMs = min(s.log.SegmentMs, t.MaxCompactionLagMs)
	}
	if t.Compact && t.Followed() {
		s.log.MinSegmentAgeMs = min(s.log.SegmentMs, followedSegmentAge.Milliseconds())
	}
	if t.LogAppendTime {
		s.rules.TimestampType = record.LogAppendTime
	}
	return s
}

// invalidRetentionKey returns a key that decides which records are kept and has an invalid
// value, or "". The default in its place could delete what the topic is meant to keep.
func invalidRetentionKey(c *config.Broker, overrides map[string]string) string {
	for _, key := range []string{"cleanup.policy", "retention.ms", "retention.bytes", "local.retention.ms", "local.retention.bytes", "delete.retention.ms", "min.compaction.lag.ms"} {
		if value, ok := overrides[key]; ok {
			if _, err := c.Topic(map[string]string{key: value}); err != nil {
				return key
			}
		}
	}
	return ""
}

// unknownTopicKeys names the keys that another release has set on a topic, such as those that
// Apache Kafka 4.0 removed.
func unknownTopicKeys(overrides map[string]string) (unknown []config.Warning) {
	for _, key := range slices.Sorted(maps.Keys(overrides)) {
		switch {
		case key == "message.timestamp.difference.max.ms":
			unknown = append(unknown, config.Warning{Key: key, Text: "was removed; set message.timestamp.before.max.ms and message.timestamp.after.max.ms"})
		case strings.HasPrefix(key, kafka.RestoreFirstEpochPrefix), strings.HasPrefix(key, kafka.RestoreEndPrefix):
		case config.TopicKeys().Lookup(key) == nil:
			unknown = append(unknown, config.Warning{Key: key, Text: "is not a known key and has no effect"})
		}
	}
	return unknown
}

// keepAllRecords turns off retention, and makes every record too young for compaction.
func keepAllRecords(t *config.Topic) {
	stopRetention(t)
	t.MinCompactionLagMs = math.MaxInt64 / 2 // it is added to timestamps
}

// stopRetention turns off retention by time and size.
func stopRetention(t *config.Topic) {
	t.RetentionMs = -1
	t.RetentionBytes = -1
	t.LocalRetentionMs = -1
	t.LocalRetentionBytes = -1
}

// recompression is compression.type with its level; nil keeps what producers
// chose.
func recompression(t config.Topic) *record.Compression {
	switch t.CompressionType {
	case "producer":
		return nil
	case "gzip":
		return &record.Compression{Codec: record.Gzip, Level: t.CompressionGzipLevel}
	case "snappy":
		return &record.Compression{Codec: record.Snappy}
	case "lz4":
		return &record.Compression{Codec: record.LZ4, Level: t.CompressionLz4Level}
	case "zstd":
		return &record.Compression{Codec: record.Zstd, Level: t.CompressionZstdLevel}
	}
	return &record.Compression{Codec: record.None}
}

// flushDue says whether that many unsynced records are to be synced before the
// append that made them so many is answered.
func (s *settings) flushDue(unflushed kafka.Offset) bool {
	return int64(unflushed) >= s.topic.FlushMessages
}

// flushInterval is flush.ms; ok is false when syncing is left to the system.
func (s *settings) flushInterval() (d time.Duration, ok bool) {
	return s.topic.Flush, s.topic.Flush < time.Duration(math.MaxInt64)
}
