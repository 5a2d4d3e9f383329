package config

import (
	"fmt"
	"maps"

	"barnabas/internal/base/provider"
	"barnabas/internal/base/sorting"
)

// resolvePasswords returns dynamic values with the references in their passwords replaced. A
// reference that fails stays, and is added to problems. So that a client cannot read the node's
// files, only the node's own settings can name providers, and values that DescribeConfigs shows
// are left alone.
func (l *layers) resolvePasswords(set map[string]string, problems []error) (map[string]string, []error) {
	providers, err := provider.Configure(func(name string) string { return l.static[name].Value }, l.environ)
	if err != nil {
		return set, append(problems, err)
	}
	out := maps.Clone(set)
	for _, name := range sorting.Keys(set) {
		if k, _ := known(name); k == nil || !k.Sensitive() {
			continue
		}
		out[name], err = providers.Expand(set[name])
		if err != nil {
			problems = append(problems, fmt.Errorf("dynamic value of %s: %w", name, err))
		}
	}
	return out, problems
}
