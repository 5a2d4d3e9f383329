package restore

import (
	"slices"
	"testing"

	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

func TestTheOwnGroupsOfARestoreAreNotRestored(t *testing.T) {
	id := state.ID{1}
	saved := noPoint()
	saved.Topics[id] = state.Topic{Name: "orders", Partitions: 1}
	for _, group := range []string{"billing", progressGroup, gapsGroup} {
		saved.Positions[state.PositionKey{Group: group, Topic: id}] = state.Position{Offset: 3}
	}

	topic := &Topic{Name: "orders", Source: "orders", Kind: state.Copied, id: id, extents: []progress.Extent{{RecordsEnd: 5, End: 5, Diverged: kafka.NoOffset}}}
	topicPlan := &Plan{positions: positionsOf(saved.Point)}
	topicPlan.planOffsets(topic)
	if got := topic.groups(); !slices.Equal(got, []string{"billing"}) {
		t.Errorf("a restore of topics gives offsets to %q", got)
	}

	for _, group := range []string{progressGroup, gapsGroup} {
		groupPlan := &GroupPlan{}
		check(t, groupPlan.planGroup(t.Context(), &Group{ID: group}, saved))
		wantText(t, groupPlan.Problems, "Group "+group+" holds the state of earlier restores")
	}
}
