package restore

import (
	"slices"
	"testing"

	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

func TestTheOwnGroupsOfARestoreAreNotRestored(t *testing.T) {
	id := state.ID{1}
	saved := archive.NoPoint()
	saved.Topics[id] = state.Topic{Name: "orders", Partitions: 1}
	for _, group := range []string{"billing", archive.ProgressGroup, archive.GapsGroup} {
		saved.Positions[state.PositionKey{Group: group, Topic: id}] = state.Position{Offset: 3}
	}

	topic := &Topic{Name: "orders", Source: "orders", Kind: state.Copied, id: id, extents: []progress.Extent{{RecordsEnd: 5, End: 5, Diverged: kafka.NoOffset}}}
	topicPlan := &Plan{point: saved, positions: positionsOf(saved.Point)}
	topicPlan.planOffsets(topic)
	if got := topic.groups(); !slices.Equal(got, []string{"billing"}) {
		t.Errorf("a restore of topics gives offsets to %q", got)
	}
}
