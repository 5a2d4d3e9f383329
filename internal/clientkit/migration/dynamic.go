package migration

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/sorting"
	"barnabas/internal/config"
)

// dynamicLevel is the dynamic settings of one broker, or the cluster's defaults.
type dynamicLevel struct {
	entity entity
	name   string
	all    map[string]*string // a sensitive value is nil
	values map[string]string  // the others
}

func newDynamicLevel(e entity, name string, all map[string]*string) dynamicLevel {
	level := dynamicLevel{entity: e, name: name, all: all, values: map[string]string{}}
	for key, value := range all {
		if value != nil {
			level.values[key] = *value
		}
	}
	return level
}

func (r *review) checkDynamicSettings() {
	for _, n := range r.nodes {
		own := newDynamicLevel(brokerEntity(n.id), n.String(), n.layer(kmsg.ConfigSourceDynamicBrokerConfig))
		shared := newDynamicLevel(defaultEntity(), "the cluster's default", n.layer(kmsg.ConfigSourceDynamicDefaultBrokerConfig))
		for _, level := range []dynamicLevel{own, shared} {
			for _, key := range sorting.Keys(level.all) {
				r.checkDynamicKey(n, level, key)
			}
		}
		if n.file != nil && n.file.broker != nil && len(own.all)+len(shared.all) > 0 {
			r.checkDynamicWhole(n, own, shared)
		}
	}
}

func (r *review) checkDynamicKey(n *node, level dynamicLevel, name string) {
	value, readable := level.values[name]
	k := config.NodeKey(name)
	finding := Finding{Check: "dynamic", Affected: []string{level.name}}
	if lost, matters := lostFunction(name, value); matters {
		finding.Severity = lost.Severity
		finding.Problem = lost.Problem
		finding.Action = lost.Action
		finding.Commands = []Command{r.alter(level.entity, nil, name)}
		r.add(finding)
		return
	}
	applied, refused := config.ReviewDynamic(name, value)
	switch {
	case name == "log."+differenceKey && readable && value != unlimited:
		finding.Severity = Change
		finding.Problem = "log." + differenceProblem
		finding.Action = differenceAction
		inForce := map[string]string{"log." + beforeKey: n.setting("log." + beforeKey), "log." + afterKey: n.setting("log." + afterKey)}
		finding.Commands = []Command{r.alterDifference(level.entity, "log.", value, inForce)}
	case len(config.Dynamic{Broker: map[string]string{name: value}}.WithoutEffect()) > 0:
		r.addHarmless(name + " (dynamic)")
		return
	case k == nil:
		return
	case readable && refused != nil:
		finding.Severity = Blocker
		finding.Problem = fmt.Sprintf("A dynamic setting is not applied: %v.", refused)
		_, finding.Action = replacement(name, refused)
		finding.Commands = []Command{r.alter(level.entity, nil, name)}
	case readable && k.Validate(value) != nil:
		r.add(r.invalidValue("dynamic", level.entity, level.name, name, k.Validate(value)))
		return
	case readable && applied && !r.Server.IgnoresDynamic(k) && isFixedInKafka(name) && !n.isBarnabas() && (n.file == nil || !n.file.has(name) || !k.Equal(value, n.file.value(name))):
		finding.Severity = Blocker
		finding.Problem = "The dynamic value of " + name + " can begin to apply: Apache Kafka stores it, but its listeners keep the value of the file."
		finding.Action = "Delete it. If you want that value, put it into the file and restart Apache Kafka first."
		finding.Commands = []Command{r.alter(level.entity, nil, name)}
	case (readable && !applied) || r.Server.IgnoresDynamic(k):
		r.checkIgnoredDynamic(n, level, name, k)
		return
	case !readable && n.file != nil && !n.isBarnabas():
		finding.Severity = Unknown
		finding.Problem = "Not checked: dynamic settings with sensitive values, which no request returns."
		finding.Affected = []string{fmt.Sprintf("%s (%s)", name, level.name)}
		finding.Action = "Barnabas applies them at its start. To have a store checked, put its settings into the file too."
	default:
		return
	}
	r.add(finding)
}

// isFixedInKafka reports whether a key is one of the TLS settings that Apache Kafka does not change
// on a running listener (SslConfigs.NON_RECONFIGURABLE_CONFIGS) and that decide who can connect.
func isFixedInKafka(name string) bool {
	return slices.ContainsFunc([]string{"ssl.client.auth", "ssl.protocol", "ssl.enabled.protocols", "ssl.cipher.suites", "ssl.endpoint.identification.algorithm"},
		func(key string) bool { return strings.HasSuffix(name, key) })
}

// invalidValue describes a stored value that the server skips.
func (r *review) invalidValue(check string, e entity, affected, key string, err error) Finding {
	value, action := replacement(key, err)
	command := r.alter(e, nil, key)
	if value != "" {
		command = r.alter(e, []string{key + "=" + value})
	}
	return Finding{Severity: Change, Check: check, Problem: "A setting is skipped, and other changes of its resource may be refused: " + explain(config.Refusal{Err: err}),
		Affected: []string{affected}, Action: action, Commands: []Command{command}}
}

// checkIgnoredDynamic handles a key that Barnabas reads only from the file. The dynamic value can
// stay, and must while Apache Kafka runs with it.
func (r *review) checkIgnoredDynamic(n *node, level dynamicLevel, name string, k *config.Key) {
	value, readable := level.values[name]
	f := n.file
	finding := Finding{Severity: Blocker, Check: "dynamic", Problem: "The dynamic value of " + name + " is ignored, because Barnabas reads that key only from the file.",
		Affected: []string{level.name}, Action: "Put the same value into the file."}
	switch {
	case f == nil:
		finding.Severity = Unknown
	case readable && f.has(name) && k.Equal(value, f.value(name)):
		r.addHarmless(name + " (dynamic)")
		return
	case readable && value != "":
		finding.Edits = f.edit(name, value)
	case !readable && f.has(name):
		finding.Severity = Unknown
		finding.Action = "Its value is sensitive and cannot be read. Check that " + f.place(name) + " has the same."
	}
	r.add(finding)
}

// checkDynamicWhole applies the dynamic settings to the file, as a starting node does.
func (r *review) checkDynamicWhole(n *node, own, shared dynamicLevel) {
	static := n.file.broker
	dynamic := config.Dynamic{Broker: static.DynamicValues(own.values), Default: static.DynamicValues(shared.values)}
	with, problems := static.With(dynamic)
	for _, problem := range problems {
		for _, refusal := range config.SplitRefusals(problem) {
			r.add(Finding{Severity: Blocker, Check: "dynamic", Problem: "All dynamic settings are ignored, because with the file they break a rule: " + explain(refusal),
				Affected: []string{n.String()}, Action: "Change one of the keys that the message names.",
				Commands: []Command{r.command("configs", append([]string{"--describe"}, own.entity...)...)}})
		}
	}
	secures := func(name string) bool { return strings.Contains(name, "ssl.") }
	if !slices.ContainsFunc(slices.Collect(maps.Keys(own.all)), secures) {
		return
	}
	sensitive := len(own.values) < len(own.all)
	for _, refusal := range r.Server.Refusals(with, slog.New(slog.DiscardHandler)) {
		refusal.Key = findKey(refusal, own.values, nil)
		inFile := slices.ContainsFunc(n.file.refusals, func(old config.Refusal) bool { return old.Err.Error() == refusal.Err.Error() })
		finding := Finding{Severity: Blocker, Check: "dynamic", Problem: "A listener's dynamic TLS settings are refused, so those of the file apply: " + explain(refusal),
			Affected: []string{n.String()}, Action: "Correct the dynamic setting, or delete it."}
		switch {
		case inFile || !secures(refusal.Err.Error()) || (sensitive && !namesClass(refusal)):
			continue // These have findings of their own.
		case isLocal(refusal.Err) || len(n.file.unresolved) > 0:
			finding.Severity = Unknown
			finding.Problem = lackingProblem + explain(refusal)
			finding.Action = runOnNode
		case refusal.Key != "":
			finding.Commands = []Command{r.alter(own.entity, nil, refusal.Key)}
		}
		r.add(finding)
	}
}
