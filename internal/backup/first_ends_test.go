package backup

import (
	"fmt"
	"testing"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

func TestFirstEndsHideNoRecordThatAGroupCanHaveMissed(t *testing.T) {
	s := subscription{group: "billing", topic: state.ID{1}}
	quiet := state.PartitionID{Topic: s.topic, Partition: 1}
	newState := func() *state.State {
		all := state.New()
		all.Topics[s.topic] = state.Topic{Name: "orders", Partitions: 2, Kind: state.Copied}
		all.Partitions[state.PartitionID{Topic: s.topic}] = state.Partition{End: 10}
		all.Partitions[quiet] = state.Partition{End: 20}
		return all
	}
	hadCommitted := func(last *state.Point) { last.Positions[s.key(0)] = state.Position{Offset: 9} }
	reload := func(next *state.State) {
		next.Partitions[quiet] = state.Partition{End: 20, Extents: []state.Extent{{Copy: 2}}}
	}
	for name, c := range map[string]struct {
		change func(last *state.Point, next *state.State)
		want   string
	}{
		"a first commit":                     {want: "[10 20]", change: func(*state.Point, *state.State) {}},
		"a later commit":                     {want: "[]", change: func(last *state.Point, _ *state.State) { hadCommitted(last) }},
		"in a backlog":                       {want: "[]", change: func(_ *state.Point, next *state.State) { next.Positions[s.key(0)] = state.Position{Offset: 8} }},
		"all committed":                      {want: "[]", change: func(_ *state.Point, next *state.State) { next.Positions[s.key(1)] = state.Position{Offset: 20} }},
		"a changed log":                      {want: "[]", change: func(_ *state.Point, next *state.State) { reload(next) }},
		"the last point may lack the commit": {want: "[]", change: func(last *state.Point, _ *state.State) { last.Lacks = []string{"committed offsets"} }},
		"an open transaction": {want: "[10 15]", change: func(last *state.Point, _ *state.State) {
			last.Partitions[quiet] = state.Partition{End: 20, Transactions: []state.Transaction{{First: 15}}}
		}},
		"earlier ends": {want: "[1 2]", change: func(last *state.Point, _ *state.State) {
			hadCommitted(last)
			s.setFirstEnds(last.State, []kafka.Offset{1, 2})
		}},
		"earlier ends of a changed log": {want: "[]", change: func(last *state.Point, next *state.State) {
			hadCommitted(last)
			s.setFirstEnds(last.State, []kafka.Offset{1, 2})
			reload(next)
		}},
	} {
		r := &round{session: &session{last: state.Point{State: newState()}}, commitTimes: map[state.PositionKey]kafka.TimestampMs{s.key(0): 0}}
		next := newState()
		next.Positions[s.key(0)] = state.Position{Offset: 11}
		c.change(&r.last, next)
		r.addFirstEnds(t.Context(), next)
		if got := fmt.Sprint(next.Groups[s.group].FirstEnds[s.topic]); got != c.want {
			t.Errorf("%s: the ends are %s, want %s", name, got, c.want)
		}
	}
}
