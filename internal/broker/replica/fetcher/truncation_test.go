package fetcher

import (
	"testing"

	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The follower has the offsets 0 to 2.
func TestOutOfRangeDropsOnlyWhatTheLeaderCannotContinue(t *testing.T) {
	for _, tc := range []struct {
		start, end int64 // of the leader
		code       kafka.ErrorCode
		want       string
	}{
		{start: 0, end: 2, want: "0:00"},
		{start: 0, end: 3, want: "0:000"},
		{start: 2, end: 9, want: "0:000"},
		{start: 3, end: 9, want: "0:000"},
		{start: 4, end: 9, want: "4:"},
		{start: 0, end: -1, want: "0:000"},
		{start: 0, end: 0, code: kafka.ErrFencedLeaderEpoch, want: "0:000"},
	} {
		fx := newFixture(t)
		l := fx.follow(0, "000")
		fx.fetcher().Next(fx.now)
		fx.respond(refusal(0, kafka.ErrOffsetOutOfRange))
		for {
			request, _ := fx.fetcher().Next(fx.now)
			q, ok := request.(*kmsg.ListOffsetsRequest)
			if !ok {
				break
			}
			// A consumer would get the high watermark, and a deposed leader would respond too.
			asked := q.Topics[0].Partitions[0]
			if q.ReplicaID != 1 || asked.CurrentLeaderEpoch != 9 {
				t.Fatalf("it asks as replica %d in leader epoch %d", q.ReplicaID, asked.CurrentLeaderEpoch)
			}
			listed := kmsg.ListOffsetsResponseTopicPartition{Offset: tc.start, ErrorCode: int16(tc.code)}
			if asked.Timestamp == kafka.TimestampLatest {
				listed.Offset = tc.end
			}
			topic := kmsg.ListOffsetsResponseTopic{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{listed}}
			fx.fetcher().Handle(fx.now, &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{topic}}, nil)
		}
		fx.expectLog(l, tc.want)
	}
}

func TestLogWithoutEpochsIsCutToItsHighWatermarkForEachLeader(t *testing.T) {
	fx := newFixture(t)
	l := fx.follow(0, "")
	fx.fetcher().Next(fx.now)
	fx.respond(records(0, "---", 1))
	fx.fetcher().Next(fx.now)
	fx.respond()
	fx.expectLog(l, "0:---")
	fx.pool.Follow(Assignment{Partition: testPartition(0), Leader: 2, LeaderEpoch: 10, Replica: l})
	fx.fetcher().Next(fx.now)
	fx.expectLog(l, "0:-")
}

func TestRecordsThatWereNotRequestedAreIgnored(t *testing.T) {
	fx := newFixture(t)
	fx.follow(0, "")
	l := fx.follow(1, "0")
	l.unsynced = true
	fx.fetcher().Next(fx.now)
	fx.respond(records(1, "0", 0))
	fx.expectLog(l, "0:0")
}

func TestFetchNamesItsCluster(t *testing.T) {
	fx := newFixture(t)
	fx.pool.o.ClusterID = "here"
	fx.follow(0, "")
	request, _ := fx.fetcher().Next(fx.now)
	if id := request.(*kmsg.FetchRequest).ClusterID; id == nil || *id != "here" {
		t.Errorf("the cluster id is %v", id)
	}
}
