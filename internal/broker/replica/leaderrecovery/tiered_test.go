package leaderrecovery

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/kafka"
)

// A replica may search remote storage for a sample. Its silence must not hold up the recovery, nor
// take the samples of other partitions with it.
func TestOnlyTheSamplesOfTieredLogsMayStayUnanswered(t *testing.T) {
	plain := replica{epochs: "0000"}.asLeader(true)
	plain.EpochAt = func(kafka.Offset) kafka.LeaderEpoch { return 0 }
	tiered := plain
	tiered.Tiered = true
	tiered.LocalStart = 2
	tiered.RecordFrom = func(o kafka.Offset) (Record, bool) { return Record{Offset: o, Timestamp: 100 + int64(o)}, true }
	q := Query{Subjects: []Subject{{Partition: kafka.TopicIDPartition{Topic: "plain"}, Leader: plain}, {Partition: kafka.TopicIDPartition{Topic: "tiered"}, Leader: tiered}}}
	report := Report{End: 4, EpochEnd: 4}
	e := q.Examine([]Result{{Report: report}, {Report: report}})
	var got []string
	for request := e.Next(); request != nil; request = e.Next() {
		topics := request.(*kmsg.ListOffsetsRequest).Topics
		skipped := e.Skip()
		got = append(got, fmt.Sprint(len(topics), " ", topics[0].Topic, "@", topics[0].Partitions[0].Timestamp, skipped))
		if !skipped {
			e.Take(&kmsg.ListOffsetsResponse{})
		}
	}
	if want := "[1 plain@0 false 1 plain@-3 false 1 tiered@103 true 1 tiered@-3 true]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
