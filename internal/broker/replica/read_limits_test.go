package replica

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestEveryReadChecksTheLeaderEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.lead("a", 0, self)
		n.lead("a", 0, self)
		listAs := func(replica kafka.BrokerID) func(int32) int16 {
			return func(epoch int32) int16 {
				q := kmsg.ListOffsetsRequestTopicPartition{Timestamp: kafka.TimestampLatest, CurrentLeaderEpoch: epoch}
				return n.m.ListOffsets("a", replica, kafka.ReadUncommitted, &q).ErrorCode
			}
		}
		for name, read := range map[string]func(epoch int32) int16{
			"ListOffsets of a consumer": listAs(kafka.NoBroker),
			"ListOffsets of a follower": listAs(2),
			"ListOffsets of a tool":     listAs(debugReplica),
			"OffsetForLeaderEpoch": func(epoch int32) int16 {
				q := newEpochRequest(epoch, 0)
				return n.m.OffsetForLeaderEpoch("a", &q).ErrorCode
			},
			"Fetch": func(epoch int32) int16 {
				return n.fetch(fetchOptions{leaderEpoch: epoch}, a0(0)).answer.Response.Topics[0].Partitions[0].ErrorCode
			},
		} {
			got := fmt.Sprint(kafka.ErrorCode(read(1)), kafka.ErrorCode(read(2)), kafka.ErrorCode(read(3)))
			expect(t, name, got, "FENCED_LEADER_EPOCH NONE UNKNOWN_LEADER_EPOCH")
		}
	})
}

// Offset 0 is stable, 1 is in an open transaction, and 2 is not replicated.
func TestListOffsetsNamesNoRecordThatItsCallerMayNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.enlist = new(asked).agree
		first := time.Now().UnixMilli()
		n.submit(AcksLeader, batch(1, nil))
		time.Sleep(time.Millisecond)
		n.submit(AcksLeader, transactional(t, 7, 0, 0))
		time.Sleep(time.Millisecond)
		n.submit(AcksLeader, batch(1, nil))
		n.replicateUpTo(2)
		list := func(replica kafka.BrokerID, isolation kafka.IsolationLevel) string {
			var offsets []int64
			for _, timestamp := range []int64{first, first + 1, first + 2, kafka.TimestampMax, kafka.TimestampLatest} {
				q := kmsg.ListOffsetsRequestTopicPartition{Timestamp: timestamp, CurrentLeaderEpoch: -1}
				offsets = append(offsets, n.m.ListOffsets("a", replica, isolation, &q).Offset)
			}
			return fmt.Sprint(offsets)
		}
		expect(t, "read_committed", list(kafka.NoBroker, kafka.ReadCommitted), "[0 -1 -1 -1 1]")
		expect(t, "read_uncommitted", list(kafka.NoBroker, kafka.ReadUncommitted), "[0 1 -1 -1 2]")
		expect(t, "a follower", list(2, kafka.ReadUncommitted), "[0 1 2 2 3]")
	})
}

// The leader has offsets 0 and 1 in epoch 0, and 2 to 4 in epoch 2.
func TestFollowerCountsOnlyWhereItsLogAgreesWithTheLeaders(t *testing.T) {
	for _, tc := range []struct {
		lastEpoch int32
		offset    int64
		want      string
	}{
		{lastEpoch: 0, offset: 2, want: "a-0 hw=2 [2..4]"},
		{lastEpoch: 0, offset: 3, want: "a-0 hw=0 diverging=0@2"},
		{lastEpoch: 1, offset: 2, want: "a-0 hw=0 diverging=0@2"},
		{lastEpoch: 1, offset: 1, want: "a-0 hw=0 diverging=0@2"},
		{lastEpoch: 2, offset: 5, want: "a-0 hw=5"},
		{lastEpoch: 2, offset: 6, want: "a-0 hw=0 diverging=2@5"},
		{lastEpoch: 3, offset: 5, want: "a-0 OFFSET_OUT_OF_RANGE"},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := leading(t, 1)
			n.appendAll(0, 2)
			n.lead("a", 0, self)
			n.lead("a", 0, self)
			n.appendAll(0, 3)
			n.puller(3).pull(a0(5))
			two := n.puller(2)
			two.pull(a0(0)) // the session knows the high watermark, so only a divergence is news
			two.options.lastFetchedEpoch = tc.lastEpoch + 1
			expect(t, fmt.Sprint(tc), two.pull(a0(tc.offset)), tc.want)
		})
	}
}

func TestBrokerZeroIsAFollowerLikeAnyOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		expect(t, "it is not a replica", n.puller(0).pull(a0(0)), "a-0 NOT_LEADER_OR_FOLLOWER")
	})
}

func TestSessionStopsServingATopicWhosePermissionIsRevoked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		id := n.fetch(fetchOptions{}, a0(0)).answer.Response.SessionID
		n.appendAll(0, 1)
		n.replicateUpTo(1)
		f := newFetch(fetchOptions{id: id, epoch: 1})
		f.deny = map[string]bool{"a": true}
		n.m.Fetch(&f.Fetch)
		f.wait(t)
		expect(t, "response", f.show(), "a-0 TOPIC_AUTHORIZATION_FAILED")
	})
}

func TestFetchResponseKeepsTopicsApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.create("b", 1)
		n.produce(AcksAll, put{topic: "b", records: batch(1, nil)})
		parts := []from{{topic: "a"}, {topic: "b"}, {topic: "x"}, {topic: "y"}}
		for _, version := range []int16{12, 17} {
			f := n.fetch(fetchOptions{version: version}, parts...)
			f.answer.Release()
			same := slices.EqualFunc(f.answer.Response.Topics, parts, func(got kmsg.FetchResponseTopic, want from) bool {
				return got.TopicID == topicID(want.topic) || (version < 13 && got.Topic == want.topic)
			})
			expect(t, fmt.Sprint("the topics in version ", version), same, true)
		}
	})
}

// The checksum of a batch does not cover its base offset.
func TestCoordinatorLoadsNoBatchThatMayBeDamaged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.appendAll(0, 4)
		at := func(base kafka.Offset) []byte { return leaderBatch(base, 1, 0) }
		flipped := at(1)
		flipped[len(flipped)-1] ^= 1
		for name, tc := range map[string]struct {
			read   []byte
			loaded int // batches; none if it is an error
		}{
			"whole":                               {read: slices.Concat(at(0), at(1), at(2)), loaded: 3},
			"a flipped bit":                       {read: slices.Concat(at(0), flipped)},
			"an offset that goes back":            {read: slices.Concat(at(0), at(1), at(1))},
			"an offset beyond the log":            {read: slices.Concat(at(0), at(4))},
			"a gap that the next batch confirms":  {read: slices.Concat(at(0), at(2), at(3)), loaded: 3},
			"a gap that nothing has yet followed": {read: slices.Concat(at(0), at(2)), loaded: 1},
		} {
			got, err := checkLoaded(n.snapshot(), 0, tc.read)
			expect(t, name, len(got), tc.loaded*len(flipped))
			expect(t, name+": refused", err != nil, tc.loaded == 0)
		}
	})
}

// The checksum does not cover the leader epoch either, so the follower would store it.
func TestFollowerGetsNoBatchWithADamagedLeaderEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const epochLastByte = 15
		disk := vfs.NewMem(nil)
		n := leadingOn(t, disk, 1)
		n.lead("a", 0, self)
		n.appendAll(0, 1)
		f, err := disk.Open("/data/a-0/00000000000000000000.log", vfs.ReadWrite)
		n.must(err)
		_, err = f.WriteAt([]byte{0}, epochLastByte)
		n.must(errors.Join(err, f.Close()))
		expect(t, "response", n.puller(2).pull(a0(0)), "a-0 KAFKA_STORAGE_ERROR")
	})
}
