package doctor

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/config/protection"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

const rolesKey = "process.roles"

// checkSettings finds protections of records that are not in force.
func (e *exam) checkSettings(ctx context.Context) {
	for _, s := range protection.Settings() {
		e.judgeProtection(s)
	}
	versions, err := adminconn.APIVersionsRequest().RequestWith(ctx, e.bootstrap)
	if err != nil {
		e.skipped("eligible leader replicas", err)
		return
	}
	e.judgeELR(versions)
}

func (n *node) hasRole(role string) bool {
	return slices.Contains(balance.Entries(n.settings[rolesKey].Value), role)
}

// judgeProtection compares the strongest value in any file with the values of the nodes that read it.
func (e *exam) judgeProtection(s protection.Setting) {
	var wanted protection.Value
	var wantedBy int32
	ids := sorting.Keys(e.nodes)
	for _, id := range ids {
		file, ok := s.Read(func(key string) string { return e.nodes[id].settings[key].File })
		// Brokers may differ from each other on purpose, for example in their retention.
		compared := s.Critical || s.ReadBy == protection.Controller || !e.nodes[id].hasRole(s.ReadBy)
		if ok && compared && s.Matters(file) && (wanted.Key == "" || wanted.Weaker(file)) {
			wanted = file
			wantedBy = id
		}
	}
	if wanted.Key == "" {
		return
	}
	var weaker, overrides []string
	known := false // whether a value in force was seen
	for _, id := range ids {
		n := e.nodes[id]
		value, ok := s.Read(func(key string) string { return n.settings[key].Value })
		source := n.settings[value.Key].Source
		shared := source == kmsg.ConfigSourceDynamicDefaultBrokerConfig
		own := source == kmsg.ConfigSourceDynamicBrokerConfig
		inForce := n.hasRole(s.ReadBy) || shared
		forAutoCreation := s.AutoCreation && source == kmsg.ConfigSourceStaticBrokerConfig
		if !ok || (!inForce && !forAutoCreation) {
			continue
		}
		known = known || inForce
		if !value.Weaker(wanted) || ((shared || own) && !s.Critical) {
			continue
		}
		weaker = append(weaker, fmt.Sprintf("node %d: %s, from %s", id, value, describeSource(source)))
		if own {
			overrides = append(overrides, protection.RemoveOverride(id, value.Key))
		}
	}
	problem := fmt.Sprintf("The file of node %d has %s", wantedBy, wanted)
	actions := strings.Join(append([]string{s.Remedy(wanted)}, overrides...), "; ")
	reach := "only a " + s.ReadBy + " reads"
	lapse := "is not in force"
	if s.AutoCreation {
		reach = "applies only to topics that are created automatically. Other topics get the value of a " + s.ReadBy
		lapse = "is not in force for all new topics"
	}
	if !known {
		e.add(Note, fmt.Sprintf("%s, which %s, and the configuration of none could be read.", problem, reach), "Unless they have it too: "+actions)
	}
	e.addList(Warning, weaker, problem+", which "+lapse+". Nodes with a weaker value", "If the weaker value is intended, change that file. Otherwise: "+actions)
}

func describeSource(source kmsg.ConfigSource) string {
	switch source {
	case kmsg.ConfigSourceDynamicBrokerConfig:
		return "its dynamic configuration"
	case kmsg.ConfigSourceDynamicDefaultBrokerConfig:
		return "the cluster's default"
	case kmsg.ConfigSourceStaticBrokerConfig:
		return "its file"
	}
	return "the built-in default"
}

// judgeELR finds a cluster with replicated partitions that keeps no eligible leader replicas (KIP-966).
func (e *exam) judgeELR(versions *kmsg.ApiVersionsResponse) {
	levels := map[string]int16{}
	for _, f := range versions.FinalizedFeatures {
		levels[f.Name] = f.MaxVersionLevel
	}
	replicated := slices.ContainsFunc(e.state.Partitions, func(p balance.Partition) bool { return len(p.Replicas) > 1 })
	version := kafka.MetadataVersion(levels[kafka.FeatureMetadataVersion])
	if version == 0 || levels[kafka.FeatureELR] > 0 || (!replicated && len(e.state.Brokers) < 2) {
		return
	}
	var steps []string
	if minISR := e.minISRToKeep(); minISR > 0 {
		// Otherwise the upgrade makes the controller's value the cluster's.
		steps = append(steps, protection.SetDefault(protection.MinISR, strconv.Itoa(minISR)))
	}
	const upgrade = "barnabas features --bootstrap-server HOST:PORT upgrade --feature "
	action := "Run "
	if version < kafka.MetadataVersionELR {
		action = "Once no node needs to run Apache Kafka 3.x again, run "
		steps = append(steps, fmt.Sprintf("%s%s=%d", upgrade, kafka.FeatureMetadataVersion, kafka.MetadataVersionELR))
	}
	steps = append(steps, upgrade+kafka.FeatureELR+"=1")
	severity := Note // while there is nothing to lose, or no way to enable them
	if replicated && slices.ContainsFunc(versions.SupportedFeatures, func(f kmsg.ApiVersionsResponseSupportedFeature) bool { return f.Name == kafka.FeatureELR }) {
		severity = Warning
	}
	e.add(severity, "Eligible leader replicas are off, so the controller knows of only one complete replica when a partition's ISR is lost.",
		action+strings.Join(steps, "; then "))
}

// minISRToKeep returns the highest min.insync.replicas of the brokers, or 0 if all have the
// cluster's default.
func (e *exam) minISRToKeep() (highest int) {
	allShared := true
	for _, n := range e.nodes {
		setting := n.settings[protection.MinISR]
		if value, err := strconv.Atoi(setting.Value); err == nil && n.hasRole(protection.Broker) {
			highest = max(highest, value)
			allShared = allShared && setting.Source == kmsg.ConfigSourceDynamicDefaultBrokerConfig
		}
	}
	if allShared {
		return 0
	}
	return highest
}
