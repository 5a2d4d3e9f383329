package standby

import (
	"slices"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

func TestAPromotionDoesNotCompareTheOwnGroupsOfARestore(t *testing.T) {
	id := state.ID{1}
	point := state.Point{State: state.New()}
	point.Topics[id] = state.Topic{Name: "orders", Partitions: 1}
	source := &sourceState{topics: map[string]inspect.Topic{"orders": {ID: kafka.UUID(id), Partitions: 1}}, positions: map[position]int64{}}
	for _, group := range []string{"billing", "barnabas-restore", "barnabas-restore-gaps"} {
		point.Positions[state.PositionKey{Group: group, Topic: id}] = state.Position{Offset: 3}
		source.positions[position{group: group, TopicPartition: client.TopicPartition{Topic: "orders"}}] = 4
	}
	want := []string{"billing"}
	if got := source.movedGroups(part{}, point); !slices.Equal(got, want) {
		t.Errorf("the moved groups are %q", got)
	}
	if got := source.advancedGroups(part{}, point); !slices.Equal(got, want) {
		t.Errorf("the advanced groups are %q", got)
	}
}
