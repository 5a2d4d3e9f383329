package standby

import (
	"fmt"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// Apache Kafka 4.4 shows the start offset 0 and the lag 0 for a group that has accepted all 150 records.
func TestAShareGroupWithATrailingStartOffsetIsMovedOrReported(t *testing.T) {
	jobs := client.TopicPartition{Topic: "jobs"}
	source := &sourceState{topics: map[string]inspect.Topic{"jobs": {ID: kafka.UUID{1}, Partitions: 1}}, ends: map[client.TopicPartition]int64{jobs: 150},
		positions: map[position]int64{}, shareLags: map[position]int64{}}
	for group, lag := range map[string]int64{"drained": 0, "stuck": 1, "untouched": 150, "unknown": -1} {
		source.positions[position{group: group, TopicPartition: jobs}] = 0
		source.shareLags[position{group: group, TopicPartition: jobs}] = lag
	}
	drained := source.drainedShares()
	if len(drained) != 1 || !drained[state.PositionKey{Group: "drained", Topic: state.ID{1}, Share: true}] {
		t.Errorf("the drained positions are %v", drained)
	}
	if got := fmt.Sprint(source.repeatingShareGroups(drained), source.repeatingShareGroups(nil)); got != "[stuck] [drained stuck]" {
		t.Errorf("the groups that repeat records, with and without the move, are %s", got)
	}
}

func TestAShareGroupCountsOnlyWithAStartInAPromotedTopic(t *testing.T) {
	jobs := client.TopicPartition{Topic: "jobs"}
	unstarted := position{group: "unstarted", TopicPartition: jobs}
	outside := position{group: "outside", Topic: "other"}
	source := &sourceState{topics: map[string]inspect.Topic{"jobs": {ID: kafka.UUID{1}, Partitions: 1}}, ends: map[client.TopicPartition]int64{jobs: 150},
		positions: map[position]int64{outside: 0}, shareLags: map[position]int64{unstarted: 1, outside: 0}}
	if drained, repeating := source.drainedShares(), source.repeatingShareGroups(nil); len(drained)+len(repeating) > 0 {
		t.Errorf("the drained positions are %v, and the groups that repeat records %q", drained, repeating)
	}
}
