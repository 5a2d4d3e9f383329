package fetcher

import (
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/kafka"
)

func TestIncrementalFetchTouchesOnlyChangedPartitions(t *testing.T) {
	fx := newFixture(t)
	idle := fx.follow(0, "00")
	busy := fx.follow(1, "")
	fx.expect("fetch session=0/0 wait=500 p0@2 p1@0")
	fx.respond(records(0, "", 2), records(1, "11", 0))
	fx.expect("fetch session=9/1 wait=500 p1@2")
	reads := idle.reads
	fx.respond(records(1, "", 2)) // only the high watermark
	fx.expect("fetch session=9/2 wait=500")
	fx.respond(records(1, "1", 8))
	fx.pool.Unfollow(testPartition(0))
	fx.expect("fetch session=9/3 wait=500 p1@3 forget[0]")
	fx.expectLog(busy, "0:111")
	if idle.reads != reads {
		t.Error("the position of an unchanged partition was read")
	}
	if s := fx.pool.Stats(); s != (Stats{Fetchers: 1, Partitions: 1, MaxLag: 5, Requests: 4}) {
		t.Errorf("stats %+v", s)
	}
	if n := len(fx.fetcher().partitions); n != 1 {
		t.Errorf("the fetcher keeps %d partitions", n)
	}
}

func TestRequestFollowsMetadataVersion(t *testing.T) {
	for version, want := range map[kafka.MetadataVersion]string{
		7:  "v13 replica 1 state -1/-1 high -",
		9:  "v14 replica 1 state -1/-1 high -",
		10: "v15 replica -1 state 1/40 high -",
		19: "v16 replica -1 state 1/40 high -",
		26: "v17 replica -1 state 1/40 high -",
		27: "v18 replica -1 state 1/40 high 1",
	} {
		fx := newFixture(t)
		fx.cluster.version = version
		fx.follow(0, "03").high = 1
		request, _ := fx.fetcher().Next(fx.now)
		q := request.(*kmsg.FetchRequest)
		p := q.Topics[0].Partitions[0]
		high := "-"
		if p.HighWatermark != math.MaxInt64 {
			high = fmt.Sprint(p.HighWatermark)
		}
		if got := fmt.Sprintf("v%d replica %d state %d/%d high %s", q.Version, q.ReplicaID, q.ReplicaState.ID, q.ReplicaState.Epoch, high); got != want {
			t.Errorf("metadata.version %d: %s, want %s", version, got, want)
		}
		if q.Topics[0].TopicID != testTopic || p.LastFetchedEpoch != 3 || p.CurrentLeaderEpoch != 9 || p.PartitionMaxBytes != 100 || q.MaxBytes != 1000 || q.MinBytes != 1 {
			t.Errorf("metadata.version %d: %+v", version, q)
		}
	}
}

func TestNothingIsFetchedBeforeRegistration(t *testing.T) {
	fx := newFixture(t)
	fx.cluster.epoch = kafka.NoBrokerEpoch
	fx.follow(0, "")
	fx.expect("sleep 10ms")
	fx.cluster.epoch = 3
	fx.expect("fetch session=0/0 wait=500 p0@0")
}

func TestSessionIsReplacedAfterErrors(t *testing.T) {
	fx := newFixture(t)
	fx.follow(0, "")
	fx.follow(1, "")
	refuse := func(code kafka.ErrorCode) {
		fx.fetcher().Handle(fx.now, &kmsg.FetchResponse{ErrorCode: int16(code)}, nil)
	}
	fx.expect("fetch session=0/0 wait=500 p0@0 p1@0")
	fx.respond()
	fx.expect("fetch session=9/1 wait=500")
	refuse(kafka.ErrInvalidFetchSessionEpoch)
	fx.expect("fetch session=9/0 wait=500 p0@0 p1@0")
	fx.respond()
	fx.expect("fetch session=9/1 wait=500")
	refuse(kafka.ErrFetchSessionIDNotFound)
	fx.expect("fetch session=0/0 wait=500 p0@0 p1@0")
	refuse(kafka.ErrFetchSessionIDNotFound) // of a full request: no reason to hurry
	fx.expect("sleep 4ms")
	fx.expect("fetch session=0/0 wait=500 p0@0 p1@0")
	fx.respond()
	fx.fetcher().session.epoch = math.MaxInt32
	fx.expect("fetch session=9/2147483647 wait=500")
	fx.respond()
	fx.expect("fetch session=9/1 wait=500")
	fx.fetcher().Handle(fx.now, nil, ErrInterrupted)
	fx.expect("fetch session=9/0 wait=20 p0@0 p1@0")
}

func TestWithoutASessionPartitionsTakeTurns(t *testing.T) {
	fx := newFixture(t)
	fx.session = 0
	fx.follow(0, "")
	fx.follow(1, "")
	fx.expect("fetch session=0/0 wait=500 p0@0 p1@0")
	fx.respond(records(0, "0~", 9), records(1, "~", 9))
	fx.expect("fetch session=0/0 wait=500 p1@0 p0@1")
	fx.respond(records(1, "0", 9))
	fx.expect("fetch session=0/0 wait=500 p0@1 p1@1")
}

func TestUnreachableLeaderBacksOffUpToTheLimit(t *testing.T) {
	fx := newFixture(t)
	fx.follow(0, "")
	for _, ms := range []time.Duration{4, 8, 16, 32, 64, 128, 256, 512, 1000, 1000} {
		fx.expect("fetch session=0/0 wait=500 p0@0")
		fx.fetcher().Handle(fx.now, nil, io.EOF)
		fx.expect("sleep " + (ms * time.Millisecond).String())
	}
	fx.expectLogLines(1, "cannot fetch from the leader")
	fx.expect("fetch session=0/0 wait=500 p0@0")
	fx.fetcher().Handle(fx.now, nil, io.EOF)
	fx.follow(1, "") // the broker was elected, so it is back
	fx.expect("fetch session=0/0 wait=500 p0@0 p1@0")
}

func TestRefusedPartitionIsRetriedSoonAndAlone(t *testing.T) {
	for _, code := range []kafka.ErrorCode{kafka.ErrUnknownLeaderEpoch, kafka.ErrFencedLeaderEpoch, kafka.ErrNotLeaderOrFollower, kafka.ErrUnknownTopicID} {
		fx := newFixture(t)
		fx.follow(0, "")
		fx.follow(1, "")
		fx.expect("fetch session=0/0 wait=500 p0@0 p1@0")
		fx.respond(refusal(0, code), records(1, "0", 0))
		fx.expect("fetch session=9/1 wait=4 p1@1 forget[0]")
		fx.now = fx.now.Add(4 * time.Millisecond)
		fx.respond()
		fx.expect("fetch session=9/2 wait=500 p0@0")
		fx.respond(refusal(0, code))
		fx.expect("fetch session=9/3 wait=8 forget[0]")
		fx.respond()
		fx.follow(0, "0") // a new leader epoch ends the backoff
		fx.expect("fetch session=9/4 wait=500 p0@1")
		if fx.logs.Len() > 0 || fx.pool.Stats().Failed > 0 {
			t.Errorf("%v counts as a failure: %s", code, &fx.logs)
		}
	}
}

func TestFailingPartitionIsReportedOnceAndRecovers(t *testing.T) {
	fx := newFixture(t)
	l := fx.follow(0, "")
	l.appendErr = errors.New("bad CRC")
	fx.expect("fetch session=0/0 wait=500 p0@0")
	fx.respond(records(0, "0", 0))
	fx.expect("sleep 4ms")
	fx.expect("fetch session=9/1 wait=500 p0@0")
	fx.respond(records(0, "0", 0))
	fx.expectLogLines(1, "bad CRC")
	failed := fx.pool.Stats().Failed
	l.appendErr = nil
	fx.expect("sleep 8ms")
	fx.expect("fetch session=9/2 wait=500 p0@0")
	fx.respond(records(0, "0", 0))
	fx.expectLog(l, "0:0")
	if now := fx.pool.Stats().Failed; failed != 1 || now != 0 {
		t.Errorf("%d failed partitions, then %d", failed, now)
	}
}

func TestImpossibleResponsesChangeNothing(t *testing.T) {
	for name, r := range map[string]result{
		"divergence at the log end":   diverging(0, 1, 3),
		"divergence in a newer epoch": diverging(0, 2, 1),
		"divergence without offset":   diverging(0, 0, -1),
		"only a partial batch":        records(0, "~", 0),
		"tiered storage":              refusal(0, kafka.ErrOffsetMovedToTieredStorage),
	} {
		t.Run(name, func(t *testing.T) {
			fx := newFixture(t)
			l := fx.follow(0, "011")
			fx.expect("fetch session=0/0 wait=500 p0@3")
			fx.respond(r, records(0, "1", 0), records(5, "1", 0)) // a duplicate, and one that was not requested
			fx.expect("sleep 4ms")
			fx.expectLog(l, "0:011")
			fx.expectLogLines(1, "level=ERROR")
		})
	}
}

// Whatever two logs have diverged by, the follower keeps exactly their common prefix.
func TestDivergedLogConverges(t *testing.T) {
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 0))
		// After the common prefix each epoch was led by one of the two.
		leader := &memLog{}
		local := []byte(nil)
		split := r.IntN(8)
		for epoch := range 9 {
			for range r.IntN(3) {
				if epoch < split || epoch%2 == int(seed%2) {
					local = append(local, '0'+byte(epoch))
				}
				if (epoch < split && (epoch < split-1 || r.IntN(2) == 0)) || (epoch >= split && epoch%2 != int(seed%2)) {
					leader.records = append(leader.records, '0'+byte(epoch))
				}
			}
		}
		leader.records = append(leader.records, '9')
		common := 0
		for common < len(local) && local[common] == leader.records[common] {
			common++
		}
		fx := newFixture(t)
		fx.session = 0
		l := fx.follow(0, string(local))
		for round := 0; l.String() != leader.String(); round++ {
			request, _ := fx.fetcher().Next(fx.now)
			if request == nil || round > 10 || len(l.records) < common {
				t.Fatalf("seed %d: %s became %s, the leader has %s", seed, local, l, leader)
			}
			q := request.(*kmsg.FetchRequest).Topics[0].Partitions[0]
			last := kafka.LeaderEpoch(q.LastFetchedEpoch)
			if epoch, end := leader.endOfEpoch(last); last >= 0 && (epoch < last || int64(end) < q.FetchOffset) {
				fx.respond(diverging(0, epoch, end))
			} else {
				fx.respond(records(0, string(leader.records[q.FetchOffset:]), 0))
			}
		}
	}
}

func TestTruncationAsksForTheHighWatermarkAgain(t *testing.T) {
	fx := newFixture(t)
	fx.follow(0, "000")
	fx.expect("fetch session=0/0 wait=500 p0@3")
	fx.respond(diverging(0, 0, 2))
	fx.expect("fetch session=9/0 wait=500 p0@2")
}

func TestLogWithoutEpochsIsCutToItsHighWatermark(t *testing.T) {
	fx := newFixture(t)
	fx.follow(0, "----").high = 1
	fx.expect("fetch session=0/0 wait=500 p0@1")
	fx.respond(records(0, "--", 1))
	fx.expect("fetch session=9/1 wait=500 p0@3")
}

func TestOffsetOutOfRange(t *testing.T) {
	fx := newFixture(t)
	l := fx.follow(0, "000")
	fx.expect("fetch session=0/0 wait=500 p0@3")

	fx.respond(refusal(0, kafka.ErrOffsetOutOfRange)) // behind retention
	fx.expect("list p0@-2")
	fx.respondOffset(0, 50)
	fx.expect("fetch session=9/1 wait=500 p0@50")
	fx.respond(records(0, "111", 50))
	fx.expect("fetch session=9/2 wait=500 p0@53")

	fx.respond(refusal(0, kafka.ErrOffsetOutOfRange)) // ahead of the leader
	fx.expect("list p0@-2")
	fx.respondOffset(0, 50)
	fx.expect("list p0@-1")
	fx.respondOffset(0, 51)
	fx.expect("fetch session=9/3 wait=500 p0@51")
	fx.expectLog(l, "50:1")

	fx.respond(refusal(0, kafka.ErrOffsetOutOfRange)) // in range again
	fx.expect("list p0@-2")
	fx.respondOffset(0, 50)
	fx.expect("list p0@-1")
	fx.respondOffset(0, 60)
	fx.expect("sleep 4ms")
	fx.expect("fetch session=9/4 wait=500 p0@51")

	fx.respond(refusal(0, kafka.ErrOffsetOutOfRange))
	fx.expect("list p0@-2")
	fx.respondOffset(0, -1)
	fx.expect("sleep 8ms")
	fx.expectLog(l, "50:1")
}

func TestUnsyncedOffsetIsNeverReported(t *testing.T) {
	fx := newFixture(t)
	slow := fx.follow(0, "")
	fx.follow(1, "")
	sync := func() { slow.unsynced = false; fx.pool.Wake(testPartition(0)) }
	fx.expect("fetch session=0/0 wait=500 p0@0 p1@0")

	slow.unsynced = true
	fx.respond(records(0, "0", 0))
	fx.expect("sleep 20ms")
	sync()
	fx.expect("fetch session=9/1 wait=500 p0@1")

	slow.unsynced = true
	fx.respond(records(0, "0", 0), records(1, "0", 0))
	fx.expect("sleep 20ms")
	fx.expect("fetch session=9/2 wait=20 p1@1 forget[0]") // the other partition goes on
	fx.respond(records(1, "0", 0))
	fx.expect("fetch session=9/3 wait=20 p1@2")
	fx.respond()
	sync()
	fx.expect("fetch session=9/4 wait=500 p0@2")
}

func TestThrottleHoldsBackOnlyReplicasThatAreCatchingUp(t *testing.T) {
	fx := newFixture(t)
	fx.pool.o.Throttle.SetRate(100)
	fx.follow(0, "").throttled = true
	fx.follow(1, "").throttled = true
	member := fx.follow(2, "")
	member.throttled = true
	member.inISR = true
	fx.follow(3, "")
	fx.expect("fetch session=0/0 wait=500 p0@0 p1@0 p2@0 p3@0")
	hundred := fmt.Sprintf("%0100d", 0)
	fx.respond(records(0, hundred, 1000), records(1, hundred, 100), records(2, hundred, 1000), records(3, hundred, 1000))
	fx.expect("fetch session=9/1 wait=250 p1@100 p2@100 p3@100 forget[0]")
	fx.respond()
	if n := fx.pool.Stats().ThrottledBytes; n != 300 {
		t.Errorf("%d bytes count against the throttle", n)
	}
	fx.now = fx.now.Add(time.Second)
	fx.expect("fetch session=9/2 wait=250")
	fx.respond()
	fx.now = fx.now.Add(3 * time.Second)
	fx.expect("fetch session=9/3 wait=500 p0@100")
}

func TestPartitionsSpreadOverShardsAndFetchersEnd(t *testing.T) {
	fx := newFixture(t)
	fx.pool.SetShards(Shards{Unsynced: 3})
	for n := range int32(60) {
		fx.follow(3*n, "") // what one of three brokers leads
	}
	fetchers := fx.pool.Fetchers()
	for _, f := range fetchers {
		if f.assignments < 10 || len(fetchers) != 3 {
			t.Errorf("one of %d shards has %d of 60 partitions", len(fetchers), f.assignments)
		}
	}
	for n := range int32(60) {
		fx.pool.Follow(Assignment{Partition: testPartition(3 * n), Leader: 3, Replica: &memLog{}})
	}
	for _, f := range fx.pool.Fetchers() {
		if f.Leader() != 3 {
			t.Errorf("a fetcher for broker %d is left", f.Leader())
		}
	}
}

func BenchmarkOneBusyPartitionOf10000(b *testing.B) {
	fx := newFixture(b)
	for n := range int32(10_000) {
		fx.follow(n, "")
	}
	f := fx.fetcher()
	response := fetchResponse(9, records(77, "0", 0))
	f.Next(fx.now)
	b.ReportAllocs()
	for b.Loop() {
		f.Handle(fx.now, response, nil)
		f.Next(fx.now)
	}
}
