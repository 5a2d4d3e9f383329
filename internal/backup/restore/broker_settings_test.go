package restore

import (
	"testing"

	"barnabas/internal/backup/state"
)

func TestOnlyBrokerSettingsThatSomebodyHasChosenAreCompared(t *testing.T) {
	const key = "offsets.retention.minutes"
	byDefault := func(value string) state.BrokerSettings {
		return state.BrokerSettings{Values: map[string]string{key: value}}
	}
	set := func(value string) state.BrokerSettings {
		return state.BrokerSettings{Values: map[string]string{key: value}, Set: []string{key}}
	}
	for name, c := range map[string]struct {
		source, target state.BrokerSettings
		dynamic        map[string]string
		want           int
	}{
		"set at the source":    {source: set("43200"), target: byDefault("129600"), want: 1},
		"set at the target":    {source: byDefault("10080"), target: set("60"), want: 1},
		"two defaults":         {source: byDefault("10080"), target: byDefault("129600")},
		"equal values":         {source: set("60"), target: set("60")},
		"a dynamic default":    {source: set("60"), target: byDefault("129600"), dynamic: map[string]string{key: "60"}},
		"a point without them": {target: set("60")},
		"an unknown target":    {source: set("60")},
	} {
		if got := brokerDifferences(state.Cluster{Brokers: c.source, Defaults: c.dynamic}, c.target); len(got) != c.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
