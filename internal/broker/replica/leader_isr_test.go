package replica

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
)

func TestLeaderCountsItselfOnlyAsFarAsItIsSynced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leadingOn(t, &slowDisk{FS: vfs.NewMem(nil), takes: time.Second}, 1, "flush.messages=1")
		p := n.appendAll(0, 2)
		expect(t, "followers copy during the sync", n.puller(2).pull(a0(0)), "a-0 hw=0 [0..1]")
		n.puller(2).pull(a0(2))
		expect(t, "before the sync", n.puller(3).pull(a0(2)), "a-0 hw=0")
		p.wait(t)
		expect(t, "after the sync", n.puller(3).pull(a0(2)), "a-0 hw=2")
	})
}

func TestReassignmentAddsAndRemovesFollowers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.registerFollower(4, 104, false)
		r := metarec.NewPartitionChangeRecord()
		r.TopicID = topicID("a")
		r.Replicas = []kafka.BrokerID{1, 2, 4, 3}
		r.Directories = make([]kafka.UUID, 4)
		r.PartitionID = 0
		r.AddingReplicas = []kafka.BrokerID{4}
		r.RemovingReplicas = []kafka.BrokerID{3}
		n.replay(r)
		s := n.settledStats()
		expect(t, "reassigning, under-replicated", [2]int{s.Reassigning, s.UnderReplicated}, [2]int{1, 0})
		three := n.puller(3)
		three.pull(a0(0))
		three.pull()
		n.puller(4).pull(a0(0))
		expect(t, "proposals", n.proposals(), "0:[1 2 3 4]")

		n.changeISR(0, 1, 2, 3, 4)
		r = metarec.NewPartitionChangeRecord()
		r.TopicID = topicID("a")
		r.Replicas = []kafka.BrokerID{1, 2, 4}
		r.Isr = []kafka.BrokerID{1, 2, 4}
		r.Directories = make([]kafka.UUID, 3)
		r.PartitionID = 0
		r.AddingReplicas = []kafka.BrokerID{}
		r.RemovingReplicas = []kafka.BrokerID{}
		n.replay(r)
		expect(t, "the removed replica", three.pull(), "a-0 NOT_LEADER_OR_FOLLOWER")
		n.appendAll(0, 1)
		n.puller(2).pull(a0(1))
		expect(t, "the added replica", n.puller(4).pull(a0(1)), "a-0 hw=1")
		expect(t, "reassigning", n.settledStats().Reassigning, 0)
	})
}

func TestProposalIsRetriedAndCountsMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.changeISR(0, 1)
		setAnswer := func(code kafka.ErrorCode, err error) {
			n.mu.Lock()
			defer n.mu.Unlock()
			n.answer = func(q *kmsgAlter) (*kmsgAltered, error) { return alteredAs(q, code), err }
		}
		setAnswer(kafka.ErrNone, errors.New("no controller"))
		n.puller(2).pull(a0(0))
		n.registerFollower(2, 102, true)
		p := n.appendAll(0, 1)
		time.Sleep(2*alterRetry + alterRetry/2)
		expect(t, "proposals", n.proposals(), "0:[1 2]; 0:[1 2]; 0:[1 2]")
		expect(t, "acknowledged while the controller may have accepted", isDone(p.done), false)
		setAnswer(kafka.ErrIneligibleReplica, nil)
		p.wait(t)
		p.must(t, 0)
		expect(t, "failed updates", n.settledStats().ISRUpdatesFailed, 4)
	})
}

func TestISRCheckDoesNotWaitForABlockedAppend(t *testing.T) {
	n := leading(t, 2, "broker:replica.lag.time.max.ms=600000")
	later := time.Now().Add(time.Hour)
	n.m.env.now = func() time.Time { return later }
	blocked := n.m.Partition("a", 0)
	blocked.mu.Lock()
	n.m.CheckISR()
	got := n.proposals()
	blocked.mu.Unlock()
	expect(t, "while blocked", got, "1:[1]")
	n.appendAll(0, 1).wait(t)
}

// TestFollowersMissNoWakeUp has producers and followers race. No wait has a timeout that
// could hide a lost wake-up.
func TestFollowersMissNoWakeUp(t *testing.T) {
	const partitions, rounds = 3, 300
	n := leading(t, partitions, "broker:replica.lag.time.max.ms=3600000")
	var all sync.WaitGroup
	for partition := range int32(partitions) {
		all.Go(func() {
			for range rounds {
				<-n.appendAll(partition, 1).done
			}
		})
	}
	for id := range int32(2) {
		all.Go(func() {
			var ends [partitions]int64
			o := fetchOptions{wait: time.Hour}
			named := []from{{"a", 0, 0}, {"a", 1, 0}, {"a", 2, 0}}
			for last := false; !last; o.epoch++ {
				last = ends == [partitions]int64{rounds, rounds, rounds}
				if last {
					o.wait = 0
				}
				f := newFetch(o, named...)
				f.Request.ReplicaState.ID = 2 + id
				n.m.Fetch(&f.Fetch)
				<-f.done
				o.id = f.answer.Response.SessionID
				named = nil
				var partitions []kmsg.FetchResponseTopicPartition
				for _, topic := range f.answer.Response.Topics {
					partitions = append(partitions, topic.Partitions...)
				}
				for i, p := range partitions {
					if bytes := f.answer.Records[i].Length; bytes > 0 {
						ends[p.Partition] += bytes / int64(one)
						named = append(named, from{topic: "a", partition: p.Partition, offset: ends[p.Partition]})
					}
				}
				f.answer.Release()
			}
		})
	}
	done := make(chan struct{})
	go func() { all.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(testwait.Limit):
		t.Fatal("producers and followers wait for each other")
	}
	expect(t, "high watermark", n.listOffset("a", kafka.TimestampLatest), "NONE 300 epoch 0")
}
