package replica

import (
	"bytes"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/vfs"
	"barnabas/internal/broker/replica/fetcher"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// overwriteByte changes one byte of the first segment of a-0.
func (c *cluster) overwriteByte(id kafka.BrokerID, position int, value byte) {
	f, err := c.member(id).disk.Open("/data/a-0/00000000000000000000.log", vfs.ReadWrite)
	c.must(err)
	_, err = f.WriteAt([]byte{value}, int64(position))
	c.must(err)
	c.must(f.Close())
}

// damageSecondBatch changes a value in the second batch. Each batch must have one record.
func (c *cluster) damageSecondBatch(id kafka.BrokerID) {
	c.overwriteByte(id, 2*len(batch(1, nil))-2, '!')
}

func (c *cluster) produceSingles(acks int16, n int) {
	for range n {
		c.produce(1, acks, batch(1, nil))
	}
}

// inManualPair runs a test with the leader 1 and the follower 2, which does not fetch by itself.
func inManualPair(t *testing.T, overrides []string, test func(*cluster)) {
	inCluster(t, 2, overrides, func(c *cluster) {
		c.manual = true
		c.start(1)
		c.start(2)
		c.create("a", 1)
		test(c)
	})
}

// Without READ on the topic the repair fetches as a follower, which the leader counts as replication.
func TestRepairAcknowledgesNoUncommittedRecords(t *testing.T) {
	inManualPair(t, nil, func(c *cluster) {
		c.produceSingles(AcksLeader, 3)
		for _, b := range c.batches(1) {
			_, err := c.partition(2).following.Append(fetcher.Fetched{Records: b})
			c.must(err)
		}
		c.setTamper(func(r *kmsg.FetchResponse) {
			for _, topic := range r.Topics {
				topic.Partitions[0].ErrorCode = int16(kafka.ErrTopicAuthorizationFailed)
			}
		})
		c.damageSecondBatch(2)
		c.snapshot(2).Suspect(1)
		c.run(3 * time.Second)
		expect(c.t, "damaged ranges", len(c.snapshot(2).Damage()), 1)
		expect(c.t, "the leader's high watermark", c.snapshot(1).HighWatermark(), 0)
	})
}

func TestRepairCopiesOnlyFromAReplicaInTheSameLeaderEpoch(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		c.produceSingles(AcksAll, 3)
		c.run(time.Second)
		want := c.show(1)
		c.change(1, 1, 2)
		c.publish(1)
		c.damageSecondBatch(2)
		c.snapshot(2).Suspect(1)
		c.run(time.Second)
		expect(c.t, "damaged ranges", len(c.snapshot(2).Damage()), 1)
		c.publish()
		c.run(3 * time.Second)
		c.expectReplicas(want)
	})
}

// Recovery after a crash must not take a repaired segment for an unsynced one.
func TestRepairCheckpointsTheSegmentThatItSeals(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		c.produceSingles(AcksAll, 3)
		c.run(time.Second)
		c.damageSecondBatch(2)
		c.snapshot(2).Suspect(1)
		c.run(time.Second)
		c.expectLogged(2, 1, "repaired a damaged file")
		text, err := vfs.ReadFile(c.member(2).disk.Crash(), "/data/recovery-point-offset-checkpoint")
		c.must(err)
		expect(c.t, "recovery points", string(text), "0\n1\na 0 3\n")
	})
}

func TestRetryOfARepairedBatchIsADuplicate(t *testing.T) {
	inCluster(t, 2, everySecond, func(c *cluster) {
		c.start(1)
		c.start(2)
		c.create("a", 1, "flush.messages=1")
		idempotent := batch(1, &record.Producer{ID: 7})
		c.produceSingles(AcksAll, 1)
		c.produce(1, AcksAll, bytes.Clone(idempotent))
		c.produceSingles(AcksAll, 1)
		c.run(3 * time.Second)
		want := c.show(1)
		c.kill(2)
		c.damageSecondBatch(2)
		c.start(2)
		c.publish()
		c.run(3 * time.Second)
		c.expectLogged(2, 1, "repaired a damaged file")
		c.change(2, 1, 2)
		c.publish()
		c.produce(2, AcksAll, idempotent)
		c.expectReplicas(want)
	})
}

// The damaged epoch fits between those of its neighbors, so only another replica can refute it.
func TestDamagedEpochOfABatchIsRepairedFromAnotherReplica(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		c.produceSingles(AcksAll, 2)
		c.change(1, 1, 2)
		c.change(1, 1, 2)
		c.publish()
		c.produceSingles(AcksAll, 2)
		c.run(time.Second)
		want := c.show(1)
		const lastByteOfEpoch = 15
		c.overwriteByte(2, len(batch(1, nil))+lastByteOfEpoch, 2)
		c.snapshot(2).Suspect(1)
		c.run(3 * time.Second)
		c.expectReplicas(want)
	})
}

// The other replica at first denies that it has the records, so the gap is accepted after the start.
func TestScrubFillsAGapForWhichAnotherReplicaHasTheRecords(t *testing.T) {
	inCluster(t, 2, []string{"barnabas.scrub.enable=true", "barnabas.scrub.interval.ms=1000"}, func(c *cluster) {
		c.start(1)
		c.start(2)
		c.create("a", 1, "internal.segment.bytes=200")
		c.produceSingles(AcksAll, 6)
		c.run(time.Second)
		want := c.show(1)
		c.stop(1)
		c.removeFiles(1, "00000000000000000002.")
		c.change(keepLeader, 1)
		c.setTamper(func(r *kmsg.FetchResponse) {
			for _, topic := range r.Topics {
				if p := &topic.Partitions[0]; len(p.RecordBatches) > 0 {
					p.ErrorCode = int16(kafka.ErrOffsetOutOfRange)
				}
			}
		})
		c.start(1)
		c.publish()
		time.Sleep(3 * time.Second)
		c.expectLogged(1, 1, "readers skip them")
		c.setTamper(nil)
		c.run(2 * handoverTime)
		c.expectReplicas(want)
	})
}
