package features

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// checkGroupsServed asks each live broker for its APIs before share groups or streams groups are
// enabled. Releases 0.1 and 0.2 register both features without serving them, and an Apache
// Kafka controller believes that. A Barnabas controller makes its own check, also of fenced brokers.
func checkGroupsServed(a *tool.Admin, c featureChange) error {
	if c.verb != "upgrade" || a.Conn.Controllers || c.levels[kafka.FeatureShare]+c.levels[kafka.FeatureStreams] == 0 {
		return nil
	}
	cluster, err := a.Conn.DescribeCluster(a.IO.Context)
	if err != nil {
		return err
	}
	for _, broker := range cluster.Brokers {
		versions, err := adminconn.APIVersionsRequest().RequestWith(a.IO.Context, a.Conn.ToNode(broker.NodeID))
		if err == nil {
			err = tool.CodeError(versions.ErrorCode, nil)
		}
		if err != nil {
			return fmt.Errorf("asking broker %d for its APIs: %w", broker.NodeID, err)
		}
		if feature := unservedFeature(versions, c.levels); feature != "" {
			return tool.Plain("Broker %d does not serve %s groups, so no feature was changed. Upgrade the broker, or raise the other features by name with --feature.",
				broker.NodeID, strings.TrimSuffix(feature, ".version"))
		}
	}
	return nil
}

// unservedFeature returns a feature that the wanted levels raise, and that the broker claims to
// support although it lacks the feature's API. The controller refuses what a broker does not claim.
func unservedFeature(broker *kmsg.ApiVersionsResponse, wanted map[string]int16) string {
	needs := map[string]kmsg.Key{kafka.FeatureShare: kmsg.ShareFetch, kafka.FeatureStreams: kmsg.StreamsGroupHeartbeat}
	for _, f := range broker.SupportedFeatures {
		api, checked := needs[f.Name]
		level := wanted[f.Name]
		if !checked || level > f.MaxVersion || level <= finalizedLevel(broker, f.Name) {
			continue
		}
		if !slices.ContainsFunc(broker.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == int16(api) }) {
			return f.Name
		}
	}
	return ""
}

func finalizedLevel(broker *kmsg.ApiVersionsResponse, feature string) int16 {
	for _, f := range broker.FinalizedFeatures {
		if f.Name == feature {
			return f.MaxVersionLevel
		}
	}
	return 0
}
