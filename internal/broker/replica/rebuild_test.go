package replica

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
)

// leaveBehind stops broker 2 after one record, and has broker 1 offload up to offset 4 in epoch 1.
// The log then ends at 6 in epoch 2.
func (c rebuildCluster) leaveBehind() {
	c.produce(1, AcksAll, batch(1, nil))
	c.stop(2)
	c.elect(1)
	c.produce(1, AcksAll, batch(3, nil))
	c.offload(1)
	c.elect(1)
	c.produce(1, AcksAll, batch(2, nil))
}

// elect begins a new leader epoch with an ISR of one.
func (c rebuildCluster) elect(id kafka.BrokerID) {
	c.change(id, id)
	c.publish()
	time.Sleep(10 * time.Millisecond)
}

const rebuiltLog = "0/4/6 [{0 0} {1 1} {2 4}]"

func TestLeaderTellsAFollowerThatItsOffsetHasMoved(t *testing.T) {
	inRebuildCluster(t, 2, func(c rebuildCluster) {
		c.leaveBehind()
		c.deleteRecordsLocally(1, 1)
		for _, tc := range []struct {
			offset    int64
			lastEpoch int32
			want      string
		}{
			{offset: 0, lastEpoch: -1, want: "a-0 OFFSET_OUT_OF_RANGE"},
			{offset: 1, lastEpoch: -1, want: "a-0 OFFSET_MOVED_TO_TIERED_STORAGE"},
			{offset: 3, lastEpoch: 1, want: "a-0 OFFSET_MOVED_TO_TIERED_STORAGE"},
			{offset: 3, lastEpoch: 0, want: "a-0 hw=6 diverging=0@1"},
			{offset: 4, lastEpoch: 1, want: "a-0 hw=6 [4..5]"},
		} {
			f := newFetch(fetchOptions{epoch: -1, lastFetchedEpoch: tc.lastEpoch + 1}, from{topic: "a", offset: tc.offset})
			f.Request.ReplicaState.ID = 2
			c.member(1).m.Fetch(&f.Fetch)
			// Apache Kafka's follower takes the log start of its rebuilt log from the refusal.
			if start := f.answer.Response.Topics[0].Partitions[0].LogStartOffset; tc.offset > 0 && start != 1 {
				t.Errorf("%+v: the log start is %d", tc, start)
			}
			expect(c.t, fmt.Sprint(tc), f.show(), tc.want)
		}
	})
}

// deleteRecordsLocally raises the log start of one replica.
func (c rebuildCluster) deleteRecordsLocally(id kafka.BrokerID, below kafka.Offset) {
	p := c.partition(id)
	p.mu.Lock()
	defer p.mu.Unlock()
	c.must(p.role.Load().log.IncrementLogStart(below))
}

// KAFKA-19523: the rebuild comes before the catalog is ready.
func TestFollowerKeepsItsLogUntilItHasTheCheckpoint(t *testing.T) {
	inRebuildCluster(t, 2, func(c rebuildCluster) {
		c.leaveBehind()
		c.store.fail(remotelog.ErrNotReady)
		c.start(2)
		c.run(20 * time.Second)
		c.expectLog(2, "0/0/1 [{0 0}]")
		c.expectLogged(2, 1, "cannot yet rebuild a replica")
		c.store.fail(nil)
		c.run(2 * time.Second)
		c.expectLog(2, rebuiltLog)
		c.expectISR(1, 2)
		if kept := c.keptFiles(2); kept != nil {
			t.Errorf("uploaded records are kept from the offsets %v", kept)
		}
	})
}

// Apache Kafka 4.4.0 rebuilds a replica without its producers, and then serves the aborted records.
func TestRebuiltReplicaKeepsProducersAndTransactions(t *testing.T) {
	inRebuildCluster(t, 2, func(c rebuildCluster) {
		idempotent := batch(2, &record.Producer{ID: 7})
		c.produce(1, AcksAll, bytes.Clone(idempotent))
		c.produce(1, AcksAll, keyedBatch("k", 1, record.BatchOptions{Producer: &record.Producer{ID: 8}, Transactional: true}))
		c.offload(1)
		c.produce(1, AcksAll, batch(1, nil))
		abort := []MarkerWrite{{Topic: "a", Marker: kafka.Marker{ProducerID: 8}}}
		c.member(1).m.WriteMarkers([]MarkerRequest{{List: abort, Done: func() {}}}, time.Minute)
		c.wipe(2)
		c.elect(1)
		c.start(2)
		c.run(200 * time.Millisecond)
		c.expectISR(1, 2)
		c.expectLog(2, "0/3/5 [{0 0}]")
		c.kill(2)
		c.start(2)
		c.elect(2)
		c.send(2, AcksAll, put{topic: "a", records: idempotent}).must(t, 0) // a duplicate
		expect(c.t, "read committed", c.consume(2, fetchOptions{committed: true}, 3), "a-0 hw=5 aborted=8@2 [3..3 4..4]")
	})
}

func TestPowerCutAtEveryStepOfARebuild(t *testing.T) {
	inRebuildCluster(t, 2, func(c rebuildCluster) {
		c.produce(1, AcksAll, batch(1, &record.Producer{ID: 7}))
		c.leaveBehind()
		for _, left := range c.cutsDuring(2, func() { c.run(time.Second) }) {
			c.crash(2, left)
			c.change(keepLeader, 1)
			c.publish()
			c.start(2)
			c.run(time.Second)
			c.expectLog(2, "0/5/7 [{0 0} {1 2} {2 5}]")
			c.expectISR(1, 2)
			expect(c.t, "producers", len(c.member(2).m.DescribeProducers("a", 0).ActiveProducers), 1)
		}
		c.expectLogged(2, 0, "level=ERROR")
	})
}

// cutsDuring starts a broker, and returns what a power cut would leave at each change of its disk.
func (c rebuildCluster) cutsDuring(id kafka.BrokerID, do func()) (cuts []*vfs.Mem) {
	b := c.member(id)
	disk := &crashFS{Mem: b.disk}
	b.wrap = func(vfs.FS) vfs.FS { return disk }
	c.start(id)
	b.wrap = nil
	disk.each(func() { cuts = append(cuts, disk.Crash(), disk.CrashTorn(uint64(len(cuts)))) })
	do()
	disk.each(nil)
	if len(cuts) < 10 {
		c.t.Fatalf("only %d cuts", len(cuts))
	}
	return cuts
}

func TestEmptyFollowerStartsAfterTheUploadsOnceTheKeyIsSet(t *testing.T) {
	inRebuildCluster(t, 2, func(c rebuildCluster) {
		c.produce(1, AcksAll, batch(3, nil))
		c.store.upload(t, c.partition(1))
		c.produce(1, AcksAll, batch(1, nil))
		for value, want := range map[string]string{"false": "0/0/4 [{0 0}]", "true": "0/3/4 [{0 0}]"} {
			c.wipe(2)
			c.change(kafka.NoBroker, 1)
			c.start(2)
			config, problems := c.config.With(configDynamic("follower.fetch.last.tiered.offset.enable", value))
			expect(c.t, "problems", len(problems), 0)
			c.member(2).m.SetConfig(config)
			c.elect(1)
			c.run(200 * time.Millisecond)
			c.expectLog(2, want)
			c.expectISR(1, 2)
		}
	})
}

// KAFKA-15241: an unclean election takes back records that the follower has only in remote storage.
func TestFollowerTruncatesBelowItsLocalStart(t *testing.T) {
	inRebuildCluster(t, 2, func(c rebuildCluster) {
		c.produce(1, AcksAll, batch(1, &record.Producer{ID: 7}))
		c.stop(2)
		c.elect(1)
		c.produce(1, AcksAll, batch(3, nil))
		c.offload(1)
		c.produce(1, AcksAll, batch(1, nil))
		c.store.upload(t, c.partition(1))
		c.produce(1, AcksAll, batch(1, nil))
		c.stop(1)
		c.start(2)
		c.elect(2)
		c.produce(2, AcksAll, batch(1, nil))
		c.store.change(func() { c.store.covered = 5 })
		c.start(1)
		c.run(time.Second)
		c.expectLog(1, "0/0/2 [{0 0} {2 1}]")
		c.expectISR(2, 1)
		expect(c.t, "producers", len(c.member(1).m.DescribeProducers("a", 0).ActiveProducers), 1)
		expect(c.t, "kept files", fmt.Sprint(c.keptFiles(1)), "[5]")
		c.expectLogged(1, 1, "first_offset=1 last_offset=4")
	})
}

// KAFKA-15352: the leader's log start is inside a remote segment, and above the follower's end.
func TestFollowerBehindTheLogStartIsRebuiltWithIt(t *testing.T) {
	inRebuildCluster(t, 2, func(c rebuildCluster) {
		c.leaveBehind()
		c.deleteRecordsLocally(1, 2)
		c.start(2)
		c.run(time.Second)
		c.expectLog(2, "2/4/6 [{1 2} {2 4}]")
		c.expectISR(1, 2)
	})
}

// KAFKA-15351: a replica has a log start that the leader does not know.
func TestFollowerJoinsTheISRWithTheLeadersLogStart(t *testing.T) {
	inRebuildCluster(t, 2, func(c rebuildCluster) {
		c.produce(1, AcksAll, batch(2, nil))
		c.offload(1)
		rollLocally(t, c.partition(2))
		c.produce(1, AcksAll, batch(2, nil))
		c.run(time.Second)
		c.deleteRecordsLocally(2, 1)
		c.elect(1)
		for range 20 {
			c.run(10 * time.Millisecond)
			if start := c.snapshot(2).LogStart(); start > 0 && slices.Contains(c.registration().ISR, 2) {
				t.Fatalf("the replica is in the ISR with the log start %d", start)
			}
		}
		c.expectLog(2, "0/2/4 [{0 0}]")
		c.expectISR(1, 2)
		expect(c.t, "kept files", fmt.Sprint(c.keptFiles(2)), "[2]")
	})
}

func TestRecoveringLeaderComparesLogsWithOtherLocalStarts(t *testing.T) {
	for _, offloader := range []kafka.BrokerID{1, 2} {
		inRebuildCluster(t, 2, func(c rebuildCluster) {
			c.produce(1, AcksAll, batch(2, nil))
			c.run(time.Second)
			c.offload(offloader)
			c.produce(1, AcksAll, batch(2, nil))
			c.run(time.Second)
			c.store.fail(errors.New("the store is down"))
			c.setRecovery(1, kafka.Recovering)
			c.publish()
			c.expectProposal(time.Second, 1, kafka.Recovered)
		})
	}
}

func TestRepairWaitsWhileTheOnlyCopyHasMoved(t *testing.T) {
	inRebuildCluster(t, 2, func(c rebuildCluster) {
		c.produceSingles(AcksAll, 3)
		c.run(time.Second)
		c.setTamper(func(r *kmsg.FetchResponse) {
			for _, topic := range r.Topics {
				if p := &topic.Partitions[0]; len(p.RecordBatches) > 0 {
					p.ErrorCode = int16(kafka.ErrOffsetMovedToTieredStorage)
				}
			}
		})
		c.damageSecondBatch(2)
		c.snapshot(2).Suspect(1)
		c.run(3 * time.Second)
		expect(c.t, "damaged ranges", len(c.snapshot(2).Damage()), 1)
		c.setTamper(nil)
		c.run(10 * time.Second)
		c.expectReplicas("start=0 0:0..0 0:1..1 0:2..2 hw=3")
	})
}

func TestRepairWorksAboveTheLocalStart(t *testing.T) {
	inRebuildCluster(t, 2, func(c rebuildCluster) {
		c.leaveBehind()
		c.produce(1, AcksAll, batch(1, nil))
		c.start(2)
		c.run(time.Second)
		f, err := c.member(2).disk.Open("/data/a-0/00000000000000000004.log", vfs.ReadWrite)
		c.must(err)
		_, err = f.WriteAt([]byte{'!'}, int64(len(batch(2, nil))-2))
		c.must(errors.Join(err, f.Close()))
		c.snapshot(2).Suspect(4)
		c.run(5 * time.Second)
		expect(c.t, "damaged ranges", len(c.snapshot(2).Damage()), 0)
		c.expectLogged(2, 1, "source_brokers=[1]")
		c.expectLog(2, "0/4/7 [{0 0} {1 1} {2 4}]")
	})
}

func TestFollowerInTheISRKeepsALogThatStartsAboveTheLeaders(t *testing.T) {
	inRebuildCluster(t, 2, func(c rebuildCluster) {
		c.produce(1, AcksAll, batch(4, nil))
		c.run(time.Second)
		c.deleteRecordsLocally(2, 2)
		c.change(1, 1, 2)
		c.publish()
		c.run(time.Second)
		c.expectLog(2, "2/2/4 [{0 2}]")
	})
}
