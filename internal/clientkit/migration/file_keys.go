package migration

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"barnabas/internal/clientkit/balance"
	"barnabas/internal/config"
)

// The topic keys for timestamps. Those of a broker have the prefix "log.".
const (
	differenceKey = "message.timestamp.difference.max.ms"
	beforeKey     = "message.timestamp.before.max.ms"
	afterKey      = "message.timestamp.after.max.ms"

	unlimited         = "9223372036854775807"
	differenceProblem = "message.timestamp.difference.max.ms has no effect, so other timestamps are accepted than before."
	differenceAction  = "Use the two keys that replace it."
)

// keyName matches the names that are printed. Anything else may be a piece of a password or of a
// private key whose line lacks its backslash.
var keyName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[a-z][a-z0-9_-]*(\.[A-Za-z0-9_-]+)+$`)
})

func (r *review) checkKeysWithoutEffect(f *file) {
	for _, w := range f.warnings {
		if !f.has(w.Key) || slices.ContainsFunc(f.refusals, func(refusal config.Refusal) bool { return refusal.Key == w.Key }) {
			continue
		}
		switch finding, matters := lostFunction(w.Key, f.value(w.Key)); {
		case matters:
			finding.Check = "file"
			finding.Edits = f.edit(w.Key, "")
			r.add(finding)
		case w.Key == "log."+differenceKey && f.value(w.Key) != unlimited && !f.isReference(w.Key):
			r.add(Finding{Severity: Change, Check: "file", Problem: "log." + differenceProblem, Action: differenceAction, Edits: f.replaceDifference()})
		case w.Key == "delegation.token.master.key" && !f.has("delegation.token.secret.key"):
			r.add(Finding{Severity: Blocker, Check: "file", Problem: "delegation.token.master.key has no effect, so logins with delegation tokens fail.",
				Action: "Rename the key to delegation.token.secret.key, and keep its value.", Affected: []string{f.place(w.Key)}})
		case keyName().MatchString(w.Key) && hasEffectElsewhere(w.Key):
			r.add(Finding{Severity: Note, Check: "settings", Problem: "These settings have no effect in the named file and can stay. Other nodes may need the same keys.",
				Affected: []string{fmt.Sprintf("%s (%s)", w.Key, f.name)}})
		case keyName().MatchString(w.Key):
			r.addHarmless(w.Key)
		default:
			r.addHarmless("the text at " + f.place(w.Key))
		}
	}
}

// hasEffectElsewhere reports whether a key works on a node with other roles or listeners.
func hasEffectElsewhere(name string) bool {
	k := config.NodeKey(name)
	return k != nil && k.Status == config.Honoured
}

func (r *review) addHarmless(key string) {
	r.add(Finding{Severity: Note, Check: "settings", Problem: "These settings have no effect and can stay.", Affected: []string{key}})
}

// lostFunction describes a key without effect whose value loads Java code.
func lostFunction(name, value string) (Finding, bool) {
	k := config.NodeKey(name)
	if k == nil || value == "" || (k.HasDefault() && k.Equal(value, k.Default)) {
		return Finding{}, false
	}
	switch k.Name {
	case "metric.reporters", "kafka.metrics.reporters":
		custom := slices.ContainsFunc(balance.Entries(value), func(class string) bool { return !strings.HasSuffix(class, ".JmxReporter") })
		return Finding{Severity: Change, Problem: "The reporters of " + k.Name + " are not loaded, so whatever reads their metrics gets none.",
			Action: "Scrape /metrics of the admin listener instead, and remove the key."}, custom
	case "client.quota.callback.class", "security.providers", "ssl.provider":
		return Finding{Severity: Change, Problem: fmt.Sprintf("%s has no effect: %s.", k.Name, k.Status.Reason()),
			Action: "Check that you can do without it, and remove the key."}, true
	}
	return Finding{}, false
}

// replacementsOfDifference returns the keys that fall back to the difference in Apache Kafka 3.x,
// which are those that are not set or unlimited.
func replacementsOfDifference(prefix string, values map[string]string) (keys []string) {
	for _, key := range []string{prefix + beforeKey, prefix + afterKey} {
		if value := strings.TrimSpace(values[key]); value == "" || value == unlimited {
			keys = append(keys, key)
		}
	}
	return keys
}

func (f *file) replaceDifference() []Edit {
	edits := f.edit("log."+differenceKey, "")
	value := f.value("log." + differenceKey)
	if config.NodeKey("log."+afterKey).Validate(value) != nil {
		return edits
	}
	for _, key := range replacementsOfDifference("log.", f.values) {
		edits = append(edits, f.edit(key, value)...)
	}
	return edits
}

// alterDifference is replaceDifference for the dynamic settings of a topic or a broker. inForce has
// its values from all sources.
func (r *review) alterDifference(e entity, prefix, difference string, inForce map[string]string) Command {
	var set []string
	for _, key := range replacementsOfDifference(prefix, inForce) {
		set = append(set, key+"="+difference)
	}
	return r.alter(e, set, prefix+differenceKey)
}
