package replica

import (
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// handoverTime covers the wait of a damaged leader for a successor, which this controller never elects.
const handoverTime = 15 * time.Second

// Broker 1 has lost the offsets 2 and 3. Broker 2 is outside the ISR, and may have the only copy of one.
func TestMissingOffsetsAreNotSkippedWhileAReplicaMayHaveOne(t *testing.T) {
	type response = kmsg.FetchResponseTopicPartition
	fromTwo := func(p *response) bool {
		return len(p.RecordBatches) > 0 && record.Batch(p.RecordBatches).BaseOffset() == 2
	}
	for name, spoil := range map[string]func(*response){
		"it cannot be read":          func(p *response) { p.ErrorCode = int16(kafka.ErrKafkaStorageError) },
		"it has them as uncommitted": func(p *response) { p.RecordBatches = nil },
		"its log starts at offset 3": func(p *response) {
			if fromTwo(p) {
				p.ErrorCode = int16(kafka.ErrOffsetOutOfRange)
			}
		},
		"it lacks only offset 2": func(p *response) {
			if fromTwo(p) {
				p.RecordBatches = p.RecordBatches[len(batch(1, nil)):]
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inRunningCluster(t, 2, []string{"internal.segment.bytes=200"}, func(c *cluster) {
				for range 6 {
					c.produce(1, AcksAll, batch(1, nil))
				}
				c.run(time.Second)
				want := c.show(1)
				c.stop(1)
				c.removeFiles(1, "00000000000000000002.")
				c.change(keepLeader, 1)
				c.setTamper(func(r *kmsg.FetchResponse) {
					for _, topic := range r.Topics {
						spoil(&topic.Partitions[0])
					}
				})
				c.start(1)
				c.publish()
				time.Sleep(3 * time.Second)
				expect(c.t, "a read of the missing offsets", c.consume(1, 2), "a-0 KAFKA_STORAGE_ERROR")
				c.setTamper(nil)
				c.run(handoverTime)
				c.expectReplicas(want)
			})
		})
	}
}

// loseSegmentInWhichTheFollowerEnds leaves both brokers stopped. Broker 2 has the offsets 0 to 2, and
// broker 1 has lost 2 and 3 of the offsets 0 to 5.
func (c *cluster) loseSegmentInWhichTheFollowerEnds(followerHighWatermark int64) {
	c.produceSegments(2)
	c.setTamper(func(r *kmsg.FetchResponse) {
		for _, topic := range r.Topics {
			topic.Partitions[0].HighWatermark = min(topic.Partitions[0].HighWatermark, followerHighWatermark)
		}
	})
	c.produceSegments(1)
	expect(c.t, "the follower's high watermark", int64(c.snapshot(2).HighWatermark()), followerHighWatermark)
	c.stop(2)
	c.setTamper(nil)
	c.change(keepLeader, 1)
	c.fence(2)
	c.publish()
	c.produceSegments(3)
	c.stop(1)
	c.removeFiles(1, "00000000000000000002.")
}

// The follower cannot fetch past the gap, so neither its log end nor its high watermark moves before the gap is closed.
func TestGapIsClosedIfTheOnlyOtherLogEndsInsideIt(t *testing.T) {
	for name, highWatermark := range map[string]int64{"committed": 3, "not known to be committed": 2} {
		t.Run(name, func(t *testing.T) {
			inRunningCluster(t, 2, twoBatchSegments, func(c *cluster) {
				c.loseSegmentInWhichTheFollowerEnds(highWatermark)
				c.start(1)
				c.start(2)
				c.publish()
				c.run(time.Minute)
				c.expectReplicas("start=0 0:0..0 0:1..1 0:2..2 0:4..4 0:5..5 hw=6")
				c.expectLogged(1, 1, "readers skip them\" partition=a-0 first_offset=3 last_offset=3")
			})
		})
	}
}

func TestUncommittedRecordOfAnotherEpochDoesNotFillAGap(t *testing.T) {
	inRunningCluster(t, 2, twoBatchSegments, func(c *cluster) {
		c.loseSegmentInWhichTheFollowerEnds(2)
		c.setTamper(func(r *kmsg.FetchResponse) {
			for _, topic := range r.Topics {
				if b := record.Batch(topic.Partitions[0].RecordBatches); len(b) > 0 && b.BaseOffset() == 2 {
					b.SetLeaderEpoch(7)
				}
			}
		})
		c.start(1)
		c.start(2)
		c.publish()
		c.run(time.Minute)
		expect(c.t, "a read of the missing offsets", c.consume(1, 2), "a-0 KAFKA_STORAGE_ERROR")
		c.expectLogged(1, 1, "offset 2 has leader epoch 7, not 0")
	})
}
