package restore

import (
	"fmt"
	"slices"
	"strings"

	"barnabas/internal/backup/state"
)

// compareBrokers lists the settings in which the target's brokers differ from the source's. Most can be changed only
// in the brokers' files, so a restore cannot bring them.
func (r *accessPlanner) compareBrokers() {
	if r.inPlace {
		return
	}
	if differences := brokerDifferences(r.point.Cluster, r.brokers.ClientFacing); len(differences) > 0 {
		r.Warn("The source's brokers had other settings, which clients may depend on. Set them on the target's brokers unless the difference is intended: %s.", strings.Join(differences, ", "))
	}
}

// brokerDifferences leaves out a key that both products leave at their defaults, and a dynamic default, which the
// plan restores or names by itself.
func brokerDifferences(source state.Cluster, target state.BrokerSettings) (differences []string) {
	for _, key := range state.ClientFacingKeys() {
		was, inSource := source.Brokers.Values[key]
		is, inTarget := target.Values[key]
		_, isDynamicDefault := source.Defaults[key]
		isChosen := slices.Contains(source.Brokers.Set, key) || slices.Contains(target.Set, key)
		if inSource && inTarget && was != is && isChosen && !isDynamicDefault {
			differences = append(differences, fmt.Sprintf("%s=%s (the target has %s)", key, was, is))
		}
	}
	return differences
}
