package archive

import (
	"testing"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

func TestTheEmptyTopicsOfAWorkerAreInternal(t *testing.T) {
	cases := []struct {
		name, policy string
		role         state.Role
		end          kafka.Offset
		want         bool
	}{
		{name: "_connect-config", policy: "compact", role: state.ConnectConfigs, end: 1, want: true},
		{name: "_connect-offset", policy: "compact", want: true},
		{name: "_connect-status", policy: "compact", want: true},
		{name: "mm2-configs.a.internal", policy: "compact", role: state.ConnectConfigs, end: 1, want: true},
		{name: "mm2-offsets.a.internal", policy: "compact", want: true},
		{name: "_connect-offsets", policy: "delete"},
		{name: "_connect-statuses", policy: "compact", end: 1},
		{name: "shop-config", policy: "compact", end: 1},
		{name: "shop-status", policy: "compact"},
	}
	p := state.Point{State: &state.State{}}
	p.Topics = map[state.ID]state.Topic{}
	p.Partitions = map[state.PartitionID]state.Partition{}
	for i, c := range cases {
		id := state.ID{byte(i)}
		p.Topics[id] = state.Topic{Name: c.name, Partitions: 2, Role: c.role, Configs: map[string]string{"cleanup.policy": c.policy}}
		p.Partitions[state.PartitionID{Topic: id, Partition: 1}] = state.Partition{End: c.end}
	}
	isInternal := InternalTopics(p)
	for _, c := range cases {
		if got := isInternal(state.Topic{Name: c.name, Role: c.role}); got != c.want {
			t.Errorf("%s: got %t", c.name, got)
		}
	}
}
