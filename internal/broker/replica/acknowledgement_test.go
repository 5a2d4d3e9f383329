package replica

import (
	"bytes"
	"fmt"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/producerstate"
)

// outcome gives the response to a write, or "waiting".
type outcome func() string

// committedWrites are all the ways to write to a-0 whose response promises that the write is committed.
var committedWrites = map[string]func(*node) outcome{
	"produce": func(n *node) outcome { return n.submit(AcksAll, batch(3, nil)) },
	"retried produce": func(n *node) outcome {
		records := batch(3, &record.Producer{ID: 7})
		if !n.m.Partition("a", 0).flags.has(belowMinISR) {
			n.submit(AcksLeader, bytes.Clone(records))
		}
		return n.submit(AcksAll, records)
	},
	"marker": func(n *node) outcome {
		list := []MarkerWrite{{Topic: "a", Marker: markerOf(0)}}
		done := make(chan struct{})
		n.m.WriteMarkers([]MarkerRequest{{List: list, Done: func() { close(done) }}}, time.Hour)
		return outcomeOf(done, func() kafka.ErrorCode { return list[0].Code })
	},
	"coordinator's batch": func(n *node) outcome {
		return n.awaitLed(n.led("a", 0).Append(batch(3, nil), producerstate.NoGuard))
	},
	"coordinator's marker": func(n *node) outcome { return n.awaitLed(n.led("a", 0).AppendMarker(markerOf(0))) },
}

func outcomeOf(done <-chan struct{}, code func() kafka.ErrorCode) outcome {
	return func() string {
		if !isDone(done) {
			return "waiting"
		}
		return code().String()
	}
}

// submit produces to a-0 without waiting for the response.
func (n *node) submit(acks int16, records []byte) outcome {
	p := newProduce(acks, time.Hour, put{topic: "a", records: records})
	n.m.Produce([]*Produce{&p.Produce})
	return outcomeOf(p.done, func() kafka.ErrorCode { return p.code(0) })
}

// awaitLed waits for an append as a coordinator does, which believes each high watermark that it is given.
func (n *node) awaitLed(end, highWatermark kafka.Offset, code kafka.ErrorCode) outcome {
	done := make(chan struct{})
	state, _ := n.led("a", 0).State()
	if code != kafka.ErrNone || max(highWatermark, state.HighWatermark) >= end {
		close(done)
	} else {
		n.led("a", 0).Await(end, func(ended kafka.ErrorCode) {
			code = ended
			close(done)
		})
	}
	return outcomeOf(done, func() kafka.ErrorCode { return code })
}

func forEachWrite(t *testing.T, test func(t *testing.T, write func(*node) outcome)) {
	for name, write := range committedWrites {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, write) }) })
	}
}

// replicateUpTo has both followers report that they have a-0 up to an offset.
func (n *node) replicateUpTo(offset kafka.Offset) {
	n.puller(2).pull(a0(int64(offset)))
	n.puller(3).pull(a0(int64(offset)))
}

// failOps makes the operations of a disk fail that match.
func failOps(disk *vfs.Mem, match func(vfs.Op) bool) {
	disk.Inject(func(op vfs.Op) vfs.Fault {
		if match(op) {
			return vfs.Fault{Err: syscall.EIO}
		}
		return vfs.Fault{}
	})
}

func TestWriteIsAcknowledgedWhenTheWholeISRHasItsLastRecord(t *testing.T) {
	forEachWrite(t, func(t *testing.T, write func(*node) outcome) {
		n := leading(t, 1)
		response := write(n)
		end := n.snapshot().LogEnd()
		n.replicateUpTo(end - 1)
		expect(t, "the followers lack the last record", response(), "waiting")
		n.puller(2).pull(a0(int64(end)))
		expect(t, "one follower lacks it", response(), "waiting")
		n.puller(3).pull(a0(int64(end)))
		expect(t, "both have it", response(), "NONE")
	})
}

// A role change ends its waits after the append lock is released, so the next role can reach them first.
func TestWriteIsNotAcknowledgedByALaterLeadership(t *testing.T) {
	forEachWrite(t, func(t *testing.T, write func(*node) outcome) {
		n := leading(t, 1)
		response := write(n)
		waits := n.m.Partition("a", 0).highWaits.Drain()
		n.lead("a", 0, self)
		n.replicateUpTo(n.snapshot().LogEnd())
		waits.Complete(kafka.ErrNone)
		expect(t, "response", response(), "NOT_LEADER_OR_FOLLOWER")
	})
}

func TestWriteIsRefusedBelowTheCurrentMinISR(t *testing.T) {
	forEachWrite(t, func(t *testing.T, write func(*node) outcome) {
		n := leading(t, 1)
		n.changeISR(0, 1, 2)
		n.configureTopic("a", "min.insync.replicas", "3")
		expect(t, "response", write(n)(), "NOT_ENOUGH_REPLICAS")
		expect(t, "log end", n.snapshot().LogEnd(), 0)
	})
}

func TestWriteThatFailsTakesItsDirectoryOffline(t *testing.T) {
	forEachWrite(t, func(t *testing.T, write func(*node) outcome) {
		disk := vfs.NewMem(nil)
		n := leadingOn(t, disk, 1)
		failOps(disk, func(op vfs.Op) bool { return op.Kind == vfs.OpWrite })
		expect(t, "response", write(n)(), "KAFKA_STORAGE_ERROR")
		expect(t, "online", n.m.Dirs()[0].Online(), false)
	})
}

func TestSyncAcknowledgesOnlyWhatItCovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leadingOn(t, &slowDisk{FS: vfs.NewMem(nil), takes: time.Second}, 1, "flush.messages=1")
		n.produce(AcksLeader, put{topic: "a", records: batch(1, nil)})
		first := n.submit(AcksAll, batch(1, nil))
		synctest.Wait()
		second := n.submit(AcksLeader, batch(1, nil))
		time.Sleep(1500 * time.Millisecond)
		expect(t, "synced", n.m.Partition("a", 0).flushedOffset(), 2)
		expect(t, "written during the sync", second(), "waiting")
		expect(t, "synced but not replicated", first(), "waiting")
		n.replicateUpTo(2)
		expect(t, "synced and replicated", first(), "NONE")
		n.lead("a", 0, 2)
		expect(t, "the leadership ends before the sync", second(), "NOT_LEADER_OR_FOLLOWER")
	})
}

// The controller may have accepted the follower, and could then elect it.
func TestProposedFollowerCountsUntilTheControllerRejectsIt(t *testing.T) {
	for name, response := range map[string]*kmsgAltered{
		"the partition is left out": {},
		"the request is refused":    {ErrorCode: int16(kafka.ErrNotController)},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := leading(t, 1)
				n.changeISR(0, 1)
				n.answer = func(*kmsgAlter) (*kmsgAltered, error) { return response, nil }
				n.puller(2).pull(a0(0))
				n.registerFollower(2, 102, true)
				written := n.submit(AcksAll, batch(1, nil))
				time.Sleep(time.Second)
				expect(t, "response", written(), "waiting")
			})
		})
	}
}

// The records above the high watermark of a new leader may have been acknowledged by the one before.
func TestNewLeaderNeitherCommitsNorGivesUpWhatItInherits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.appendAll(0, 4)
		n.changeISR(0, 1, 2)
		n.lead("a", 0, self)
		n.puller(3).pull(a0(3))
		expect(t, "high watermark", n.snapshot().HighWatermark(), 0)
		expect(t, "proposals for a follower that lacks a record", n.proposals(), "")
		loaded, err := n.led("a", 1).Read(0, make([]byte, 1000))
		expect(t, "error of a coordinator's load", err, nil)
		expect(t, "loaded bytes", len(loaded), len(batch(4, nil)))
		n.puller(3).pull(a0(4))
		expect(t, "proposals for one that has all", n.proposals(), "0:[1 2 3]")
	})
}

func TestRequestsOfAConnectionKeepTheirOrderInEachPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions = 3
		n := leading(t, partitions)
		var run []*Produce
		for i := range int32(20 * partitions) {
			run = append(run, &newProduce(AcksLeader, time.Minute, put{topic: "a", partition: i % partitions, records: batch(1, nil)}).Produce)
		}
		n.m.Produce(run)
		for i, p := range run {
			expect(t, fmt.Sprint("offset of request ", i), p.Appends[0].Out.BaseOffset, int64(i/partitions))
		}
	})
}

func TestRefusalOfAPartitionWritesNothingThereAndSparesTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 3)
		n.create(kafka.ConsumerOffsetsTopic, 1)
		n.enlist = func(_ Enlistment, answer func([]kafka.ErrorCode)) {
			answer([]kafka.ErrorCode{kafka.ErrNone, kafka.ErrInvalidTxnState})
		}
		puts := []put{{topic: "a"}, {topic: "a", partition: 1}, {topic: "a", partition: 2}, {topic: kafka.ConsumerOffsetsTopic}}
		for i := range puts {
			puts[i].records = transactional(t, 7, 0, 0)
		}
		p := newProduce(AcksLeader, time.Minute, puts...)
		p.Appends[0].Out.ErrorCode = int16(kafka.ErrTopicAuthorizationFailed)
		n.m.Produce([]*Produce{&p.Produce})
		p.wait(t)
		for i, want := range []string{"TOPIC_AUTHORIZATION_FAILED 0", "NONE 1", "INVALID_TXN_STATE 0", "INVALID_TOPIC_EXCEPTION 0"} {
			end := n.m.Partition(puts[i].topic, puts[i].partition).View().Log.LogEnd()
			expect(t, "code and log end", fmt.Sprint(p.code(i), end), want)
		}
	})
}

// Such a producer does not add the partition itself, so without this step it would get no marker.
func TestOffsetCommitOfTransactionsV2IsEnlistedEvenWithoutVerification(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1, "broker:transaction.partition.verification.enable=false")
		for _, bump := range []bool{false, true} {
			_, needed, _ := n.m.BeginVerification("a", 0, producerstate.Verification{ProducerID: 7, EpochBump: bump})
			expect(t, "enlisted", needed, bump)
		}
	})
}

func TestDeletionOfAllRecordsStopsAtTheHighWatermark(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.appendAll(0, 2)
		n.replicateUpTo(2)
		n.appendAll(0, 3)
		response := beginDeletion(n.m, highWatermarkOffset, time.Minute)
		expect(t, "response", response(), "waiting")
		expect(t, "log start", n.snapshot().LogStart(), 2)
		n.lead("a", 0, 2)
		expect(t, "the leadership ends first", response(), "NOT_LEADER_OR_FOLLOWER -1")
	})
}

func TestBatchThatTheCallerHasRefusedIsNotWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		p := newProduce(AcksLeader, time.Minute, put{topic: "a", records: batch(1, nil)})
		p.Appends[0].Out.ErrorCode = int16(kafka.ErrTopicAuthorizationFailed)
		n.m.Produce([]*Produce{&p.Produce})
		expect(t, "code and log end", fmt.Sprint(p.code(0), n.snapshot().LogEnd()), "TOPIC_AUTHORIZATION_FAILED 0")
	})
}

func TestOnlyALiveMemberOfTheISRCanSucceedALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		hasSuccessor := func() bool { return n.m.hasSuccessor(n.img.Topics.Partition(topicID("a"), 0), n.img) }
		n.changeISR(0, 1, 2)
		expect(t, "with a follower in sync", hasSuccessor(), true)
		n.registerFollower(2, 102, true)
		expect(t, "when that is fenced", hasSuccessor(), false)
	})
}
