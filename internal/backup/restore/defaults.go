package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// isHostSpecific reports whether a broker's key names the addresses, files or plug-ins of the old cluster.
func isHostSpecific(key string) bool {
	parts := []string{"listener", "ssl.", "sasl.", ".dir", ".class", "reporters", ".overrides", "throttled", "config.providers"}
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(strings.ReplaceAll(key, ".dirty", ""), part) })
}

// planDefaults restores the dynamic defaults of the brokers, and names those that it leaves out, and the
// other settings that differ.
func (r *accessPlanner) planDefaults(ctx context.Context) error {
	r.compareBrokers()
	saved := r.point.Cluster
	if len(saved.Withheld) > 0 {
		r.Warn("Set these cluster defaults again, because a backup cannot hold their secret values: %s.", strings.Join(saved.Withheld, ", "))
	}
	if len(saved.Defaults) == 0 {
		return nil
	}
	cluster := client.BrokerConfigs("")
	described, readErr := r.options.Cluster.Admin.DescribeConfigs(ctx, cluster)
	if readErr != nil && !isRefusal(readErr) {
		return fmt.Errorf("read the target's defaults: %w", readErr)
	}
	present := map[string]string{}
	for _, e := range described[cluster] {
		present[e.Name] = e.Value
	}
	for _, key := range sorting.Keys(saved.Defaults) {
		change := client.Set(key, saved.Defaults[key])
		current, set := present[key]
		// A new cluster sets this default by itself (KIP-966).
		automatic := key == "min.insync.replicas" && current == "1"
		var reason string
		var cause error
		switch {
		case key == kafka.ProducerIDFloorKey: // The target gets a higher one.
			continue
		case set && current == saved.Defaults[key]:
			continue
		case isHostSpecific(key):
			reason = "it is tied to the old machines"
		case readErr != nil:
			reason = "the target's defaults cannot be read: " + readErr.Error()
			cause = readErr
		case set && !automatic:
			reason = "the target has set " + current
		default:
			err := r.options.Cluster.Admin.ValidateOnly().AlterConfigs(ctx, client.ConfigChanges{cluster: {change}})
			if err == nil {
				r.access.defaults = append(r.access.defaults, change)
				r.note("The cluster default %s=%s is restored.", key, saved.Defaults[key])
				continue
			}
			if !isRefusal(err) {
				return fmt.Errorf("check the default %s: %w", key, err)
			}
			reason = "the target refuses it: " + err.Error()
			cause = err
		}
		// If the target forbids a default, its operator has decided against it, and a warning is enough. An
		// internal error of the target is no such decision. It counts as a loss, and the next run tries again.
		report := r.Warn
		if errors.Is(cause, kerr.UnknownServerError) && r.options.Rules.hasNoNextRun {
			return fmt.Errorf("check the default %s: %w", key, cause)
		}
		if errors.Is(cause, kerr.UnknownServerError) {
			report = r.Lose
		}
		report("The cluster default %s=%s is not restored, because %s.", key, saved.Defaults[key], reason)
	}
	r.Defaults = len(r.access.defaults)
	return nil
}
