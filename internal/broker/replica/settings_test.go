package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/commitlog"
)

func TestEachSettingReachesTheLogAndTheValidation(t *testing.T) {
	c := newNode(t, nil, "producer.id.expiration.ms=70000").config
	topic, err := c.Topic(map[string]string{
		"cleanup.policy": "compact", "max.compaction.lag.ms": "9000", "segment.ms": "10000", "segment.jitter.ms": "11",
		"segment.bytes": "2000000", "segment.index.bytes": "4000", "index.interval.bytes": "500", "max.message.bytes": "600",
		"message.timestamp.before.max.ms": "1000", "message.timestamp.after.max.ms": "2000", "message.timestamp.type": "LogAppendTime",
	})
	expect(t, "error", err, nil)
	s := newSettings(topic, &c.Producers)
	expect(t, "log", *s.log, commitlog.Config{
		SegmentBytes: 2000000, SegmentMs: 9000, SegmentJitterMs: 11, IndexBytes: 4000, IndexIntervalBytes: 500, Compacted: true,
		MaxDecompressedBytes: topic.MaxDecompressedMessageBytes, ProducerExpirationMs: 70000, VerifyTransactions: true,
	})
	expect(t, "validation", s.rules, record.ValidateOptions{
		TimestampType: record.LogAppendTime, TimestampBeforeMaxMs: 1000, TimestampAfterMaxMs: 2000, Compacted: true,
		MaxMessageBytes: 600, SegmentBytes: 2000000, MaxRecordSize: topic.MaxDecompressedMessageBytes,
	})
}

func TestAnyInvalidRetentionSettingPausesAllDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1, "broker:log.retention.bytes=1")
		for _, key := range []string{"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms"} {
			got := n.m.newSettings(n.config, "a", map[string]string{key: "nonsense"}).topic
			if century := 100 * 365 * 24 * time.Hour; got.RetentionMs != -1 || got.RetentionBytes != -1 || got.MinCompactionLagMs < century.Milliseconds() {
				t.Errorf("%s: %+v", key, got)
			}
		}
	})
}

func TestTopicSettingHoldsWheneverItWasMade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := stoppedReplica(t, vfs.NewMem(nil), 0)
		proceed := n.beginStart()
		defer n.close()
		n.configureTopic("a", "internal.segment.bytes", "100")
		proceed()
		expectSegmentPerBatch := func(when string, partition int32) {
			log := func() *commitlog.Snapshot { return n.m.Partition("a", partition).View().Log }
			for range 2 {
				n.produce(AcksLeader, put{topic: "a", partition: partition, records: batch(1, nil)})
			}
			expect(t, when, kafka.Offset(log().Segments()), log().LogEnd())
		}
		expectSegmentPerBatch("while the log opened", 0)
		n.replay(topicRecords("a", 2)[2])
		expectSegmentPerBatch("before the partition was added", 1)
		n.m.SetConfig(n.config)
		expectSegmentPerBatch("before the broker's settings changed", 0)
	})
}
