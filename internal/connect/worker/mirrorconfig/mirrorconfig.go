// Package mirrorconfig turns the properties of a dedicated MirrorMaker (mm2.properties) into
// those of a worker and three connectors for each pair of clusters. It does no I/O and leaves
// references to config providers as they are.
package mirrorconfig

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/sorting"
)

const javaPackage = "org.apache.kafka.connect.mirror."

// Config is a dedicated MirrorMaker.
type Config struct {
	Flows []Flow
	// Process holds the properties that belong to no flow: those of the REST server, and unknown ones.
	Process  map[string]string
	Warnings []string
}

// Flow is one direction between two clusters.
type Flow struct {
	Source, Target string
	Worker         map[string]string
	// Connectors are the source, checkpoint and heartbeat connectors, in this order.
	Connectors []map[string]string
}

func (f Flow) String() string { return f.Source + "->" + f.Target }

// parser holds the properties and what each connector class defines.
type parser struct {
	all     map[string]string
	classes []class
}

type class struct {
	name string
	keys []connect.Definition
}

func (c class) defines(key string) bool {
	return slices.ContainsFunc(c.keys, func(d connect.Definition) bool { return d.Matches(key) })
}

// Parse returns the flows into the targets, or into all clusters if there are none.
func Parse(properties map[string]string, targets []string, plugins []connect.Plugin) (Config, error) {
	p := parser{all: properties}
	for _, name := range []string{"MirrorSourceConnector", "MirrorCheckpointConnector", "MirrorHeartbeatConnector"} {
		i := slices.IndexFunc(plugins, func(plugin connect.Plugin) bool { return plugin.Name == javaPackage+name })
		if i < 0 {
			return Config{}, fmt.Errorf("this program has no %s", name)
		}
		p.classes = append(p.classes, class{name: name, keys: connect.Configure(plugins[i].New(), nil).Definitions})
	}
	clusters, err := p.clusters(targets)
	if err != nil {
		return Config{}, err
	}
	c := Config{Process: maps.Clone(properties)}
	maps.DeleteFunc(c.Process, func(key, _ string) bool { return key == "clusters" || p.isShared(key) })
	for _, source := range clusters {
		maps.DeleteFunc(c.Process, func(key, _ string) bool { return strings.HasPrefix(key, source+".") })
		for _, target := range clusters {
			if source == target {
				continue
			}
			f := p.flow(source, target)
			maps.DeleteFunc(c.Process, func(key, _ string) bool { return strings.HasPrefix(key, f.String()+".") })
			// Even a flow that is off writes heartbeats, which the opposite flow mirrors.
			needed := isOn(f.Connectors[0]) || !strings.EqualFold(strings.TrimSpace(f.Connectors[2]["emit.heartbeats.enabled"]), "false")
			if needed && (len(targets) == 0 || slices.Contains(targets, target)) {
				c.Flows = append(c.Flows, f)
			}
			if err := c.checkLoop(f, p.flow(target, source)); err != nil {
				return c, err
			}
		}
	}
	if len(c.Flows) == 0 {
		return c, errors.New("no flow is enabled; set SOURCE->TARGET.enabled=true")
	}
	if !slices.ContainsFunc(c.Flows, func(f Flow) bool { return isOn(f.Connectors[0]) }) {
		c.Warnings = append(c.Warnings, "only heartbeats are written, because no flow has SOURCE->TARGET.enabled=true")
	}
	return c, nil
}

func (p parser) clusters(targets []string) ([]string, error) {
	clusters := strings.FieldsFunc(p.all["clusters"], func(r rune) bool { return r == ',' || r == ' ' || r == '\t' })
	sorting.Sort(clusters)
	clusters = slices.Compact(clusters)
	if len(clusters) < 2 {
		return nil, errors.New("clusters must list the aliases of at least two clusters")
	}
	for _, alias := range clusters {
		if p.cluster(alias)["bootstrap.servers"] == "" {
			return nil, fmt.Errorf("%s.bootstrap.servers is required", alias)
		}
	}
	for _, target := range targets {
		if !slices.Contains(clusters, target) {
			return nil, fmt.Errorf("--clusters: %q is not one of clusters (%s)", target, strings.Join(clusters, ", "))
		}
	}
	return clusters, nil
}

// isOn leaves a value that is not a boolean to the connector's validation.
func isOn(connector map[string]string) bool {
	return !strings.EqualFold(strings.TrimSpace(connector["enabled"]), "false")
}

// checkLoop examines two opposite flows. The identity policy cannot tell a copy from an original.
func (c *Config) checkLoop(there, back Flow) error {
	a := there.Connectors[0]
	b := back.Connectors[0]
	keepsNames := func(config map[string]string) bool {
		return isOn(config) && strings.HasSuffix(strings.TrimSpace(config["replication.policy.class"]), "IdentityReplicationPolicy")
	}
	switch {
	case there.Source > there.Target || !keepsNames(a) || !keepsNames(b):
	case a["topics"] == b["topics"] && a["topics.exclude"] == b["topics.exclude"] && a["transforms"] == "" && b["transforms"] == "":
		return fmt.Errorf("%v and %v mirror the same topics with IdentityReplicationPolicy, so records would loop; give each flow its own topics", there, back)
	default:
		c.Warnings = append(c.Warnings, fmt.Sprintf("%v and %v use IdentityReplicationPolicy: the records of a topic that both select will loop", there, back))
	}
	return nil
}

func hasPrefix(key string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

func isConnectionKey(key string) bool {
	return key == "bootstrap.servers" || key == "security.protocol" || hasPrefix(key, "ssl.", "sasl.")
}

func isClientKey(key string) bool { return hasPrefix(key, "producer.", "consumer.", "admin.") }

// isWorkerKey reports whether a key without a prefix applies to all workers.
func isWorkerKey(key string) bool {
	return hasPrefix(key, "offset.storage.", "config.storage.", "status.storage.", "key.converter", "value.converter", "header.converter", "task.", "worker.", "config.providers")
}

// isConnectorKey reports whether a key without a prefix applies to all connectors that have it.
// As in Apache Kafka, the properties of clients need the prefix of a cluster or a flow.
func (p parser) isConnectorKey(key string) bool {
	named := func(c class) bool {
		return slices.ContainsFunc(c.keys, func(d connect.Definition) bool { return d.Name == key || slices.Contains(d.Aliases, key) })
	}
	return hasPrefix(key, "tasks.max", "errors.") || (!isConnectionKey(key) && !isWorkerKey(key) && slices.ContainsFunc(p.classes, named))
}

func (p parser) isShared(key string) bool {
	return isConnectionKey(key) || isWorkerKey(key) || p.isConnectorKey(key)
}

// take copies the properties that have the prefix, without it, if keep accepts the rest.
func (p parser) take(into map[string]string, prefix string, keep func(string) bool) {
	for key, value := range p.all {
		if rest, found := strings.CutPrefix(key, prefix); found && (keep == nil || keep(rest)) {
			into[rest] = value
		}
	}
}

func (p parser) cluster(alias string) map[string]string {
	own := map[string]string{}
	p.take(own, "", isConnectionKey)
	p.take(own, alias+".", nil)
	return own
}

func (p parser) flow(source, target string) Flow {
	const bytes = "org.apache.kafka.connect.converters.ByteArrayConverter"
	f := Flow{Source: source, Target: target, Worker: map[string]string{"client.id": source + "->" + target, "group.id": source + "-mm2",
		"offset.storage.topic": "mm2-offsets." + source + ".internal", "status.storage.topic": "mm2-status." + source + ".internal",
		"config.storage.topic": "mm2-configs." + source + ".internal", "key.converter": bytes, "value.converter": bytes, "header.converter": bytes}}
	maps.Copy(f.Worker, p.cluster(target))
	p.take(f.Worker, "", isWorkerKey)

	shared := map[string]string{"source.cluster.alias": source, "target.cluster.alias": target, "enabled": "false"}
	p.take(shared, "", p.isConnectorKey)
	for role, alias := range map[string]string{"source.": source, "target.": target} {
		for key, value := range p.cluster(alias) {
			if isConnectionKey(key) {
				shared[role+"cluster."+key] = value
			} else if isClientKey(key) {
				shared[role+key] = value
			}
		}
	}
	p.take(shared, f.String()+".", nil)
	for _, own := range p.classes {
		config := maps.Clone(shared)
		// The worker would warn about the keys of the other two connectors.
		maps.DeleteFunc(config, func(key, _ string) bool {
			return !own.defines(key) && slices.ContainsFunc(p.classes, func(other class) bool { return other.defines(key) })
		})
		config["name"] = own.name
		config["connector.class"] = javaPackage + own.name
		f.Connectors = append(f.Connectors, config)
	}
	return f
}
