package replica

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
	"barnabas/internal/protocol/record"
)

func topicKeyRecord(key, value string) metarec.Message {
	return &metarec.ConfigRecord{ResourceType: int8(image.TopicResource), ResourceName: "a", Name: key, Value: &value}
}

func endRecord(records, next kafka.Offset) metarec.Message {
	return topicKeyRecord(kafka.RestoreEndKey(0), offsetgap.End{Records: records, Next: next}.Encode())
}

// loadedNode has a held topic whose offsets 0 to 9 were imported in leader epoch 2.
func loadedNode(t *testing.T, settings ...string) *node {
	n := newNode(t, oneDisk())
	n.create("a", 1, append([]string{topicInRestore, "retention.ms=-1"}, settings...)...)
	n.start()
	t.Cleanup(n.close)
	n.lead("a", 0, self)
	n.lead("a", 0, self)
	expect(t, "import", startImport(n.m, importedAt(0, 9, 1)).outcome(t), "NONE 0")
	return n
}

func (n *node) fetchAt(offset int64) string {
	return n.fetch(fetchOptions{epoch: -1}, a0(offset)).show()
}

func (n *node) produceOne() string {
	return n.produce(AcksAll, put{topic: "a", records: batch(1, nil)}).outcome(n.t)
}

func (n *node) epochEnd(replica kafka.BrokerID, epoch int32) string {
	reads := n.m.FinalReads()
	out := reads.OffsetForLeaderEpoch("a", replica, &kmsg.OffsetForLeaderEpochRequestTopicPartition{CurrentLeaderEpoch: -1, LeaderEpoch: epoch})
	return fmt.Sprintf("%v %d:%d", kafka.ErrorCode(out.ErrorCode), out.LeaderEpoch, out.EndOffset)
}

func TestGapIsFilledByTheFirstAcceptedBatch(t *testing.T) {
	n := loadedNode(t)
	n.replay(endRecord(10, 1000))
	expect(t, "an import after the key", startImport(n.m, importedAt(10, 10, 1)).outcome(t), "NONE 10")
	n.replay(endRecord(11, 1000), releaseRecord())
	expect(t, "the end", n.listOffset("a", kafka.TimestampLatest), "NONE 11 epoch 2")
	for _, offset := range []int64{11, 500, 1000} {
		expect(t, "a fetch in the gap", n.fetchAt(offset), fmt.Sprint("a-0 hw=", offset))
	}
	expect(t, "a fetch above it", n.fetchAt(1001), "a-0 OFFSET_OUT_OF_RANGE")
	expect(t, "DeleteRecords", n.deleteRecords("a", 0, -1), "NONE 11")

	outOfSequence := batch(1, &record.Producer{ID: 7, BaseSequence: 5})
	n.m.Partition("a", 0).role.Load().log.NoteRefusal(time.Now().UnixMilli())
	expect(t, "a refused batch", n.produce(AcksAll, put{topic: "a", records: outOfSequence}).outcome(t), "NOT_ENOUGH_REPLICAS -1")
	expect(t, "the end after it", n.listOffset("a", kafka.TimestampLatest), "NONE 11 epoch 2")

	idempotent := func() put { return put{topic: "a", records: batch(1, &record.Producer{ID: 8})} }
	expect(t, "the first batch", n.produce(AcksAll, idempotent()).outcome(t), "NONE 1000")
	expect(t, "its retry", n.produce(AcksAll, idempotent()).outcome(t), "NONE 1000")
	expect(t, "the second batch", n.produceOne(), "NONE 1001")
	expect(t, "a fetch in the gap", n.fetchAt(500), "a-0 hw=1002 [11..999 1000..1000 1001..1001]")
	expect(t, "a search by time", n.listOffset("a", 2), "NONE 1000 epoch 2")
}

func TestGapIsFilledByAMarker(t *testing.T) {
	n := loadedNode(t)
	n.replay(endRecord(10, 5_000_000_000), releaseRecord())
	n.wantCodes(n.writeMarkers(MarkerWrite{Topic: "a", Marker: markerOf(0)}), kafka.ErrNone)
	expect(t, "the batch after the marker", n.produceOne(), "NONE 5000000001")
	expect(t, "the last part of the gap", n.fetchAt(4_999_999_999), "a-0 hw=5000000002 [4294967304..4999999999 5000000000..5000000000 5000000001..5000000001]")
}

func TestFetchInTheGapWaitsForTheFirstRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := loadedNode(t)
		n.replay(endRecord(10, 1000), releaseRecord())
		waiting := newFetch(fetchOptions{version: 10, wait: longWait, epoch: -1}, a0(15))
		n.m.Fetch(&waiting.Fetch)
		synctest.Wait()
		expect(t, "ended early", isDone(waiting.done), false)
		n.produceOne()
		<-waiting.done
		expect(t, "the response", waiting.show(), "a-0 hw=1001 [1000..1000]")
	})
}

func TestGapSurvivesRestartsAndFailovers(t *testing.T) {
	inRunningCluster(t, 3, []string{topicInRestore, "retention.ms=-1"}, func(c *cluster) {
		c.load(0, 1)
		c.commit(endRecord(1, 1000))
		c.release()
		c.stop(1)
		c.dropOut(1)
		c.startAndJoin(1)
		c.expectReplicas("start=0 0:0..0 hw=1")

		// The gap and the first record reach no follower, and are truncated.
		c.stop(1)
		c.stop(3)
		c.send(2, AcksAll, put{topic: "a", records: batch(5, nil)})
		c.run(100 * time.Millisecond)
		expect(t, "the end of the old leader", c.snapshot(2).LogEnd(), 1005)
		c.kill(2)
		c.start(1)
		c.change(1, 1)
		c.publish()
		c.startAndJoin(3)
		c.produce(1, AcksAll, batch(1, nil))
		c.startAndJoin(2)
		c.expectReplicas("start=0 0:0..0 2:1..999 2:1000..1000 hw=1001")
	})
}

func TestGapBeginsASegmentOnEveryReplica(t *testing.T) {
	inRunningCluster(t, 2, []string{topicInRestore, "retention.ms=-1"}, func(c *cluster) {
		now := time.Now().UnixMilli()
		startImport(c.member(1).m, importedAt(0, 0, now), fillers(1, 500, now)).wait(t)
		c.commit(endRecord(500, 1000))
		c.release()
		c.produce(1, AcksAll, batch(1, nil))
		for _, b := range c.members {
			expect(t, "the segment of the gap", c.snapshot(b.id).SegmentBase(1000), 500)
		}
	})
}

func TestOlderEpochsEndWithTheImportForConsumers(t *testing.T) {
	gaps := func(source kafka.UUID) metarec.Message {
		restore := offsetgap.Restore{Source: source, Shared: map[int32]kafka.Offset{0: 10}}
		return topicKeyRecord(kafka.RestoreGapsKey, restore.Encode(topicID("a")))
	}
	for name, tc := range map[string]struct {
		key           metarec.Message
		end, atEleven string
	}{
		"with the key":        {endRecord(10, 10), "NONE 0:10", "a-0 hw=11 diverging=0@10"},
		"released by 0.5":     {gaps(kafka.UUID{9}), "NONE 0:10", "a-0 hw=11 diverging=0@10"},
		"of another history":  {gaps(kafka.UUID{}), "NONE 0:0", "a-0 hw=11 diverging=0@0"},
		"with an invalid key": {endRecord(50, 0), "NONE 0:0", "a-0 hw=11 diverging=0@0"},
	} {
		t.Run(name, func(t *testing.T) {
			n := loadedNode(t)
			n.replay(tc.key, releaseRecord())
			expect(t, "a new record", n.produceOne(), "NONE 10")
			expect(t, "for a consumer", n.epochEnd(kafka.NoBroker, 0), tc.end)
			expect(t, "a fetch above it", n.fetch(fetchOptions{epoch: -1, lastFetchedEpoch: 1}, a0(11)).show(), tc.atEleven)
			expect(t, "for a replica", n.epochEnd(2, 0), "NONE 0:0")
			expect(t, "an epoch of this log", n.epochEnd(kafka.NoBroker, 2), "NONE 2:11")
			expect(t, "a later epoch", n.epochEnd(kafka.NoBroker, 3), "NONE -1:-1")
		})
	}
}

func TestOlderEpochsOfAFollowedTopicEndWithItsLog(t *testing.T) {
	n := loadedNode(t, followedTopic)
	expect(t, "while it is loaded", n.epochEnd(kafka.NoBroker, 1), "NOT_LEADER_OR_FOLLOWER -1:-1")
	expect(t, "for a replica", n.epochEnd(2, 1), "NONE 1:0")
	n.replay(topicKeyRecord(kafka.RestoreReadableKey, "true"))
	expect(t, "when it is readable", n.epochEnd(kafka.NoBroker, 1), "NONE 1:10")
	n.lead("a", 0, self)
	expect(t, "import", startImport(n.m, importedAt(10, 19, 1)).outcome(t), "NONE 10")
	expect(t, "when it has grown", n.epochEnd(kafka.NoBroker, 1), "NONE 1:20")
	expect(t, "an epoch of the import", n.epochEnd(kafka.NoBroker, 2), "NONE 2:10")
}

func TestFollowerInTheGapIsOutOfRange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.replay(endRecord(0, 1000))
		expect(t, "a consumer", n.fetchAt(500), "a-0 hw=500")
		expect(t, "a follower", n.puller(2).pull(a0(500)), "a-0 OFFSET_OUT_OF_RANGE")
	})
}

func TestOnlyAPositionInTheGapIsReportedAsTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.produce(1, put{topic: "a", records: batch(10, nil)})
		n.replay(endRecord(10, 1000))
		n.produce(1, put{topic: "a", records: batch(5, nil)})
		synctest.Wait()
		expect(t, "the restored end, which is not committed", n.fetchAt(10), "a-0 hw=0")
		expect(t, "the first position in the gap", n.fetchAt(11), "a-0 hw=11")
		expect(t, "the last one", n.fetchAt(1000), "a-0 hw=1000")
		expect(t, "a new record, which is not committed", n.fetchAt(1001), "a-0 hw=0")
	})
}
