package replica

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

const topicInRestore = kafka.RestoreInProgressKey + "=true"

// importedAt builds a batch from one offset to another with a record of one key at the first.
func importedAt(first, last kafka.Offset, timestamp kafka.TimestampMs) []byte {
	b := record.NewBuilder(record.BatchOptions{BaseOffset: first, LastOffset: last})
	b.AppendAt(record.Record{Offset: first, Timestamp: timestamp, Key: []byte("k"), Value: []byte("value")})
	out, err := b.Build()
	if err != nil {
		panic(err)
	}
	return out
}

// fillers covers the offsets from first up to end.
func fillers(first, end kafka.Offset, timestamp kafka.TimestampMs) (out []byte) {
	for ; first < end; first += math.MaxInt32 {
		out = record.AppendEmpty(out, first, min(first+math.MaxInt32, end)-1, timestamp)
	}
	return out
}

func startImport(m *Manager, batches ...[]byte) *produced {
	p := newProduce(AcksAll, time.Hour, put{topic: "a", records: slices.Concat(batches...)})
	p.Appends[0].TopicID = topicID("a")
	m.Import(&p.Produce)
	return p
}

// outcome waits for the answer, and gives its code and base offset.
func (p *produced) outcome(t testing.TB) string {
	t.Helper()
	p.wait(t)
	return fmt.Sprint(p.code(0), " ", p.Appends[0].Out.BaseOffset)
}

func releaseRecord() metarec.Message {
	return &metarec.ConfigRecord{ResourceType: int8(image.TopicResource), ResourceName: "a", Name: kafka.RestoreInProgressKey}
}

func TestImportAppendsOnlyAtTheEndOfALogInRestore(t *testing.T) {
	n := newNode(t, oneDisk())
	n.create("a", 1, topicInRestore, "internal.segment.bytes=200", "max.message.bytes=10", "compression.type=gzip", "message.timestamp.type=LogAppendTime")
	n.start()
	defer n.close()
	expect(t, "the end of an empty log", startImport(n.m).outcome(t), "NONE 0")
	expect(t, "after a gap", startImport(n.m, importedAt(5, 5, 1)).outcome(t), "OFFSET_OUT_OF_RANGE 0")
	first := slices.Concat(fillers(0, 5, 1), importedAt(5, 9, 77))
	expect(t, "at the end", startImport(n.m, first).outcome(t), "NONE 0")
	expect(t, "again", startImport(n.m, first).outcome(t), "OFFSET_OUT_OF_RANGE 10")
	expect(t, "malformed", startImport(n.m, importedAt(10, 10, 1), importedAt(12, 12, 1)).outcome(t), "INVALID_RECORD -1")
	large := record.Batch(batch(30, nil))
	large.SetBaseOffset(11)
	expect(t, "beyond a segment", startImport(n.m, importedAt(10, 10, 1), large, importedAt(41, 41, 1)).outcome(t), "RECORD_LIST_TOO_LARGE -1")
	other := newProduce(AcksAll, time.Hour, put{topic: "a", records: importedAt(10, 10, 1)})
	n.m.Import(&other.Produce)
	expect(t, "for another topic of that name", other.outcome(t), "UNKNOWN_TOPIC_ID -1")
	testwait.Equal(t, "records that were counted", 1, func() int64 { return n.m.Stats().MessagesIn })

	n.replay(releaseRecord())
	expect(t, "after the release", startImport(n.m, importedAt(10, 10, 1)).outcome(t), "POLICY_VIOLATION -1")
	expect(t, "the end after the release", startImport(n.m).outcome(t), "POLICY_VIOLATION -1")
	expect(t, "the log", n.fetch(fetchOptions{epoch: -1}, a0(0)).show(), "a-0 hw=10 [0..4 5..9]")
	expect(t, "by its own timestamp", n.listOffset("a", 77)+", "+n.listOffset("a", 78), "NONE 5 epoch 0, NONE -1 epoch -1")
}

func TestTopicInRestoreServesNoClientAndTakesNoMarker(t *testing.T) {
	n := newNode(t, oneDisk())
	n.create("a", 1, topicInRestore, "cleanup.policy=compact")
	n.start()
	defer n.close()
	expect(t, "import", startImport(n.m, importedAt(0, 4, 1), importedAt(5, 5, 1)).outcome(t), "NONE 0")
	expect(t, "produce", n.produce(AcksAll, put{topic: "a", records: keyed("k")}).outcome(t), "NOT_LEADER_OR_FOLLOWER -1")
	for _, version := range []int16{10, 17} {
		expect(t, "fetch", n.fetch(fetchOptions{version: version, epoch: -1}, a0(0)).show(), "a-0 NOT_LEADER_OR_FOLLOWER")
	}
	expect(t, "the end", n.listOffset("a", kafka.TimestampLatest), "OFFSET_NOT_AVAILABLE -1 epoch -1")
	_, code := n.m.OpenReader(topicID("a"), 0, func() {})
	expect(t, "share groups", code, kafka.ErrOffsetNotAvailable)
	n.wantCodes(n.writeMarkers(MarkerWrite{Topic: "a", Marker: markerOf(0)}), kafka.ErrNone)
	expect(t, "the end after a marker", startImport(n.m).outcome(t), "NONE 6")
	expect(t, "DeleteRecords", n.deleteRecords("a", 0, 5), "NONE 5")
	reasons := n.m.Why("a")[0].Reasons
	expect(t, "why", reasons[0].Rule == "held" && strings.Contains(reasons[0].Text, "offset 6"), true)

	n.replay(releaseRecord())
	expect(t, "produce after the release", n.produce(AcksAll, put{topic: "a", records: keyed("k")}).outcome(t), "NONE 6")
	expect(t, "fetch after the release", n.fetch(fetchOptions{epoch: -1}, a0(5)).show(), "a-0 hw=7 [5..5]")
}

func TestRefusedConsumersDoNotSpin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1, topicInRestore)
		start := time.Now()
		expect(t, "fetch", n.fetch(fetchOptions{wait: time.Second}, a0(0)).show(), "a-0 NOT_LEADER_OR_FOLLOWER")
		expect(t, "its wait", time.Since(start), time.Second)
	})
}

func TestEveryEndThatAnImportReportsIsCommitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1, topicInRestore, "min.insync.replicas=2")
		followers := []*puller{n.puller(2), n.puller(3)}
		first := startImport(n.m, importedAt(0, 4, 1))
		repeated := startImport(n.m, importedAt(0, 4, 1))
		query := startImport(n.m)
		expect(t, "answered early", isDone(first.done) || isDone(repeated.done) || isDone(query.done), false)
		for _, f := range followers {
			expect(t, "a follower", f.pull(a0(0)), "a-0 hw=0 [0..4]")
		}
		for _, f := range followers {
			f.pull(a0(5))
		}
		expect(t, "answers", first.outcome(t)+", "+repeated.outcome(t)+", "+query.outcome(t), "NONE 0, OFFSET_OUT_OF_RANGE 5, NONE 5")

		startImport(n.m, importedAt(5, 5, 1))
		repeated = startImport(n.m, importedAt(5, 5, 1))
		n.lead("a", 0, 2)
		expect(t, "an end that the next leader may lack", repeated.outcome(t), "NOT_LEADER_OR_FOLLOWER -1")
		n.lead("a", 0, self)
		n.changeISR(0, 1)
		expect(t, "with too few replicas", startImport(n.m).outcome(t), "NOT_ENOUGH_REPLICAS -1")
	})
}

func TestRetentionAndCompactionWaitForTheRelease(t *testing.T) {
	for policy, want := range map[string]string{"delete": "start=4 hw=4", "compact": "start=0 0:2..2 0:3..3 hw=4"} {
		inRunningCluster(t, 1, []string{topicInRestore, oneEach, "cleanup.policy=" + policy, "min.cleanable.dirty.ratio=0"}, func(c *cluster) {
			p := startImport(c.member(1).m, importedAt(0, 0, 1), fillers(1, 2, 1), importedAt(2, 2, 1), importedAt(3, 3, 1))
			expect(c.t, "import", p.outcome(c.t), "NONE 0")
			c.run(time.Minute)
			c.expectReplicas("start=0 0:0..0 0:1..1 0:2..2 0:3..3 hw=4")
			c.commit(releaseRecord())
			c.publish()
			c.run(time.Minute)
			c.expectReplicas(want)
		})
	}
}

func TestOldRecordsOfACompactedTopicShareASegment(t *testing.T) {
	n := newNode(t, oneDisk())
	n.create("a", 1, topicInRestore, "cleanup.policy=compact", "segment.ms=1000", "max.compaction.lag.ms=1000")
	n.start()
	defer n.close()
	expect(t, "import", startImport(n.m, importedAt(0, 0, 1), importedAt(1, 1, 5000), importedAt(2, 2, 9000)).outcome(t), "NONE 0")
	n.same("files", n.files("/data/a-0"), "0.log")
}

func TestUploadsWaitForTheRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newUploader(t)
		n := newNode(t, oneDisk())
		n.remote = u.remote()
		n.create("a", 1, topicInRestore, tieredTopic)
		n.start()
		defer n.close()
		synctest.Wait()
		expect(t, "import", startImport(n.m, importedAt(0, 0, 1)).outcome(t), "NONE 0")
		policy := u.view().Policy
		expect(t, "uploads and remote retention", policy.CopyDisabled && policy.Retention < 0, true)
		n.replay(releaseRecord())
		expect(t, "uploads after the release", u.view().Policy.CopyDisabled, false)
	})
}

// The gaps need several segments, one of them only for a filler, and the log ends with one.
func TestLogsWithHugeGapsAreReplicatedRecoveredAndSearched(t *testing.T) {
	const first, second, end = 5 << 30, 10 << 30, 13 << 30
	inCluster(t, 3, []string{"barnabas.scrub.enable=true", "barnabas.scrub.interval.ms=10000"}, func(c *cluster) {
		c.start(1)
		c.start(2)
		c.create("a", 1, topicInRestore, "retention.ms=-1")
		c.change(keepLeader, 1, 2)
		c.publish()
		p := startImport(c.member(1).m, fillers(0, first, 99), importedAt(first, first, 100),
			fillers(first+1, second, 100), importedAt(second, second, 200), fillers(second+1, end, 200))
		c.run(time.Minute)
		expect(c.t, "import", p.outcome(c.t), "NONE 0")
		want := c.show(1)
		c.start(3)
		c.run(time.Minute)
		c.expectReplicas(want)
		for _, id := range []kafka.BrokerID{2, 3} {
			c.kill(id)
			c.start(id)
		}
		c.run(time.Minute)
		c.change(2, 1, 2, 3)
		c.commit(releaseRecord())
		c.publish()
		c.run(2 * time.Minute) // the scrub passes several times
		c.expectReplicas(want)
		for _, b := range c.members {
			stats := b.m.RepairStats()
			expect(c.t, "the scrub has found the log good", stats.Passes > 0 && stats.BytesChecked > 0 && len(stats.Damaged) == 0, true)
		}
		leader := &node{m: c.member(2).m}
		for timestamp, offset := range map[int64]int64{0: first, 100: first, 101: second, 201: -1, kafka.TimestampMax: second, kafka.TimestampLatest: end} {
			if got := leader.listOffset("a", timestamp); !strings.HasPrefix(got, fmt.Sprintf("NONE %d ", offset)) {
				c.t.Errorf("timestamp %d gives %s, want %d", timestamp, got, offset)
			}
		}
	})
}
