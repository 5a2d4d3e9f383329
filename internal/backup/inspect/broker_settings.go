package inspect

import (
	"slices"
	"strconv"
	"time"

	"barnabas/internal/backup/state"
)

// clientFacing returns the settings of a broker that a restore compares.
func (c Config) clientFacing() (settings state.BrokerSettings) {
	for _, key := range state.ClientFacingKeys() {
		value, shown := c.Effective[key]
		isSet := slices.Contains(c.set, key)
		if key == "log.retention.ms" && !shown {
			value, isSet, shown = c.coarseRetention()
		}
		if !shown {
			continue
		}
		if settings.Values == nil {
			settings.Values = map[string]string{}
		}
		settings.Values[key] = value
		if isSet {
			settings.Set = append(settings.Set, key)
		}
	}
	return settings
}

// coarseRetention returns a broker's retention in milliseconds if it is given in a larger unit.
func (c Config) coarseRetention() (ms string, isSet, shown bool) {
	for _, key := range []struct {
		name string
		unit time.Duration
	}{{name: "log.retention.minutes", unit: time.Minute}, {name: "log.retention.hours", unit: time.Hour}} {
		if count, err := strconv.ParseInt(c.Effective[key.name], 10, 32); err == nil {
			return strconv.FormatInt(max(-1, count*key.unit.Milliseconds()), 10), slices.Contains(c.set, key.name), true
		}
	}
	return "", false, false
}
