package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
)

// ParseConfigs reads settings of the form name=value that replace those of the source's topics.
func ParseConfigs(pairs []string) (map[string]string, error) {
	configs := map[string]string{}
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, errors.New("must have the form name=value")
		}
		configs[name] = value
	}
	return configs, CheckConfigs(configs)
}

// CheckConfigs refuses the keys that a restore sets itself.
func CheckConfigs(configs map[string]string) error {
	for _, name := range sorting.Keys(configs) {
		if name == remoteStorageKey || strings.HasPrefix(name, "barnabas.restore.") {
			return fmt.Errorf("cannot set %s", name)
		}
	}
	return nil
}

// keepingValues returns, for each key that lets a topic delete records, the value with which it deletes none. Such
// a key cannot be left out, because the target's default may delete what the source has kept.
func keepingValues() map[string]string {
	return map[string]string{
		"cleanup.policy":        "",
		"delete.retention.ms":   state.ForeverMs,
		"min.compaction.lag.ms": state.ForeverMs,
		"retention.bytes":       "-1",
		"retention.ms":          "-1",
	}
}

// configFilter removes the values that a target refuses from the configurations of topics. Any goroutine may call
// its methods.
type configFilter struct {
	// validate asks whether the target would create a topic with a configuration.
	validate func(context.Context, map[string]string) error

	mu sync.Mutex
	// results has the error of validate for each configuration that the target has judged. It is guarded by mu.
	results map[string]error
}

func isRefusedValue(err error) bool {
	return errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.PolicyViolation)
}

// check is validate with a cache, because most topics of a cluster have the same configuration.
func (f *configFilter) check(ctx context.Context, configs map[string]string) error {
	key := fmt.Sprintf("%q", configs)
	f.mu.Lock()
	err, known := f.results[key]
	f.mu.Unlock()
	if known {
		return err
	}
	err = f.validate(ctx, configs)
	if err == nil || isRefusedValue(err) {
		f.mu.Lock()
		f.results[key] = err
		f.mu.Unlock()
	}
	return err
}

// filter changes the configuration of a topic to one that the target accepts, and warns of each change. It never
// changes an override. If no change helps, it returns the target's refusal.
func (f *configFilter) filter(ctx context.Context, t *Topic, overrides map[string]string) error {
	if err := f.check(ctx, t.configs); !isRefusedValue(err) {
		return err
	}
	accepted, open := splitConfigs(t, overrides)
	if err := f.check(ctx, accepted); err != nil {
		return err
	}
	// A value can be valid only together with another one, so the refused ones are tried until none is accepted.
	refusals := map[string]error{}
	for before := -1; len(open) != before; {
		before = len(open)
		for _, key := range slices.Clone(open) {
			candidate := maps.Clone(accepted)
			candidate[key] = t.configs[key]
			switch err := f.check(ctx, candidate); {
			case err == nil:
				accepted = candidate
				open = slices.DeleteFunc(open, func(other string) bool { return other == key })
			case isRefusedValue(err):
				refusals[key] = err
			default:
				return err
			}
		}
	}
	for _, key := range open {
		if value, isReplaced := accepted[key]; isReplaced {
			t.Warn("Topic %s gets %s=%s, which deletes nothing, because the target refuses the source's value %s: %v", t.Name, key, value, t.configs[key], refusals[key])
		} else {
			t.Warn("Topic %s does not get %s=%s, because the target refuses it: %v", t.Name, key, t.configs[key], refusals[key])
		}
	}
	t.configs = accepted
	t.inherited = slices.DeleteFunc(t.inherited, func(key string) bool { return slices.Contains(open, key) })
	return nil
}

// splitConfigs returns the least configuration that a topic may get, and the keys whose values that lacks. Those
// of the retention come first, so that they win against a value that contradicts them.
func splitConfigs(t *Topic, overrides map[string]string) (least map[string]string, open []string) {
	least = map[string]string{}
	keeping := keepingValues()
	var others []string
	for _, key := range sorting.Keys(t.configs) {
		_, isOverride := overrides[key]
		isNeededForSegments := t.Kind == state.Tiered && (key == remoteStorageKey || key == "cleanup.policy")
		switch value, isRetention := keeping[key]; {
		case isOverride || isNeededForSegments:
			least[key] = t.configs[key]
		case isRetention:
			least[key] = value
			open = append(open, key)
		default:
			others = append(others, key)
		}
	}
	return least, append(open, others...)
}
