package compare

import (
	"fmt"
	"strings"
	"testing"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

func TestAPositionMayOnlyStopAtTheStandbysEnd(t *testing.T) {
	topic := state.ID{1}
	id := state.PartitionID{Topic: topic}
	key := state.PositionKey{Group: "g", Topic: topic}
	at := func(offset kafka.Offset, metadata string) map[state.PositionKey]state.Position {
		return map[state.PositionKey]state.Position{key: {Offset: offset, Metadata: metadata}}
	}
	for name, c := range map[string]struct {
		backup, standby map[state.PositionKey]state.Position
		role, want      string
	}{
		"equal":            {backup: at(5, "m"), standby: at(5, "m")},
		"at the log end":   {backup: at(10, ""), standby: at(8, "")},
		"behind":           {backup: at(10, ""), standby: at(7, ""), want: "is at offset 7"},
		"ahead":            {backup: at(5, ""), standby: at(6, ""), want: "is at offset 6"},
		"other metadata":   {backup: at(5, "m"), standby: at(5, ""), want: "other metadata"},
		"missing":          {backup: at(5, ""), want: "no position in partition t-0"},
		"promoted group":   {backup: at(5, ""), role: kafka.GroupPromoted},
		"dropped":          {standby: at(5, ""), role: kafka.GroupFollowed, want: "no position there in the backup"},
		"a reader's group": {standby: at(5, "")},
	} {
		point := state.Point{State: &state.State{Topics: map[state.ID]state.Topic{topic: {}}, Partitions: map[state.PartitionID]state.Partition{id: {End: 10}}, Positions: c.backup}}
		p := positions{topics: map[state.ID]inspect.Topic{topic: {Name: "t", Partitions: 1}}, present: c.standby,
			bounds: map[state.PartitionID]bounds{id: {end: 8}}, roles: map[string]string{"g": c.role}}
		found := findings{}
		p.compareWith(point, found)
		if !strings.Contains(fmt.Sprint(found), c.want) || len(found) != min(1, len(c.want)) {
			t.Errorf("%s: got %v, want %q", name, found, c.want)
		}
	}
}
