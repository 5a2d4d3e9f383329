package config

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// Release 0.2 took fewer defaults and files from the other images than the current rules do.
// An upgrade must not move a node's data or lock its clients out, so Load reads the sources by
// both rules, and a node on whose data 0.1 or 0.2 has run keeps the released reading until the two
// agree or the operator sets adoptVariable.

// RulesFile is the name of an empty file in the metadata log directory. It records that the node
// was started by the current rules. The name has no leading dot, so that a copy of DIR/* has it.
const RulesFile = "barnabas-settings-v2"

const (
	adoptVariable = "BARNABAS_ADOPT_SETTINGS"
	proxyVariable = "KAFKA_REST_BOOTSTRAP_SERVERS"
	keptText      = "the node keeps the settings that an earlier release gave it; to change that, set " + adoptVariable + "=true"
)

// chooseReading finishes and returns the reading that the node runs with.
func chooseReading(current, released *reading, file []byte) *reading {
	current.finish()
	then := released.set.placement()
	now := current.set.placement()
	_, stored := then.readStored()
	if released.err != nil || !stored || exists(filepath.Join(now.metadataDir, RulesFile)) {
		return current
	}
	adopt := isYes(lookupVariable(current.options.Environ, adoptVariable).value)
	if !adopt && ranRelease(released, current) && released.finish().err == nil {
		differences := listDifferences(released, current)
		if len(differences) == 0 {
			current.checkFirstRelease(file)
			return current
		}
		released.checkFirstRelease(file)
		released.unapplied = distinct(append(released.unapplied, differences...))
		return released
	}
	if current.err == nil && !sameDir(then.metadataDir, now.metadataDir) {
		current.err = fmt.Errorf("%s holds the data of node %s, but the settings put the log directories at %s: move the data there, or set log.dirs to %[1]s; to start without it, move it away",
			then.metadataDir, then.nodeID, strings.Join(now.logDirs, ","))
	}
	return current
}

// listDifferences returns a warning for each key that the readings disagree on. It quotes no value,
// because that may be a secret.
func listDifferences(released, current *reading) (out []Warning) {
	if current.err != nil {
		text := "would be refused on a new node (" + strings.ReplaceAll(current.err.Error(), "\n", "; ") + "); " + keptText
		return []Warning{{Origin: "all sources", Key: "*", Text: text}}
	}
	both := maps.Clone(released.set)
	maps.Copy(both, current.set)
	for _, key := range both.names() {
		if !isKnown(key) || released.broker.Text(key) == current.broker.Text(key) {
			continue
		}
		text := "is not applied: "
		if !current.set.has(key) {
			text = "would not apply to a new node: "
		}
		out = append(out, Warning{Origin: cmp.Or(both[key].origin.String(), productDefault), Key: key, Text: text + keptText})
	}
	if _, clustered := released.broker.OtherController(); clustered && deletesMore(current.broker, released.broker) {
		out = append(out, Warning{Origin: "all sources", Key: "log.retention.*", Text: "is not applied here, but a node that is added or gets an empty volume applies it, " +
			"and as a leader deletes records on all replicas: remove or adopt the retention settings on all nodes first"})
	}
	if lookupVariable(current.options.Environ, proxyVariable).value != "" {
		out = append(out, Warning{Origin: proxyVariable, Key: "rest.bootstrap.servers", Text: "could start a REST proxy beside a new node: " + keptText})
	}
	return append(out, current.unapplied...)
}

// distinct returns the first warning for each key and origin.
func distinct(warnings []Warning) (out []Warning) {
	for _, w := range warnings {
		if !slices.ContainsFunc(out, func(o Warning) bool { return o.Key == w.Key && o.Origin == w.Origin }) {
			out = append(out, w)
		}
	}
	return out
}
