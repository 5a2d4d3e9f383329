package doctor

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/config/protection"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestAMinISRInTheFilesThatTheClusterOverrides(t *testing.T) {
	t.Parallel()
	c := testnode.StartCluster(t, 2, kafkatest.Config("min.insync.replicas", "2"))
	p := connect(t, nil, c.Addrs()...)
	p.expect(OK)
	must(t, p.admin.AlterConfigs(t.Context(), client.ConfigChanges{client.BrokerConfigs(""): {client.Set("min.insync.replicas", "1")}}))
	p.expect(Warning, "warning settings: The file of node 1 has min.insync.replicas=2, which is not in force",
		"node 2: min.insync.replicas=1, from the cluster's default", "--alter --entity-type brokers --entity-default --add-config min.insync.replicas=2")
	must(t, p.admin.AlterConfigs(t.Context(), client.ConfigChanges{client.BrokerConfigs(""): {client.Set("min.insync.replicas", "2")}}))
	p.expect(OK)
}

func TestEligibleLeaderReplicasThatAreOff(t *testing.T) {
	t.Parallel()
	c := testnode.StartCluster(t, 2, kafkatest.Topic("t", 1))
	p := connect(t, nil, c.Addrs()...)
	setLevel := func(level int16, upgradeType int8) {
		r, err := p.conn.Any(t.Context(), &kmsg.UpdateFeaturesRequest{TimeoutMillis: 60_000, FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{
			{Feature: "eligible.leader.replicas.version", MaxVersionLevel: level, UpgradeType: upgradeType}}})
		must(t, err)
		if code := r.(*kmsg.UpdateFeaturesResponse).ErrorCode; code != 0 {
			t.Fatalf("error %d", code)
		}
	}
	setLevel(0, 2)
	p.expect(Warning, "warning settings: Eligible leader replicas are off", "upgrade --feature eligible.leader.replicas.version=1")
	setLevel(1, 1)
	if r := p.expect(OK); strings.Contains(lines(r), "Eligible") {
		t.Error(lines(r))
	}
}

func TestProtectionsInTheFileOfTheWrongRole(t *testing.T) {
	// A setting is key=value; it is from the node's file unless it ends with a question mark.
	of := func(role string, settings ...string) *node {
		n := &node{settings: balance.Settings{rolesKey: {Value: role}}}
		for _, text := range settings {
			key, value, _ := strings.Cut(text, "=")
			n.settings[key] = balance.Setting{Value: value, File: value, Source: kmsg.ConfigSourceStaticBrokerConfig}
			if value, ok := strings.CutSuffix(value, "?"); ok {
				n.settings[key] = balance.Setting{Value: value, Source: kmsg.ConfigSourceDefaultConfig}
			}
		}
		return n
	}
	judge := func(nodes map[int32]*node, want ...string) {
		t.Helper()
		e := &exam{nodes: nodes}
		for _, s := range protection.Settings() {
			e.judgeProtection(s)
		}
		expectFindings(t, e, want...)
	}
	broker := of("broker", "unclean.leader.election.enable=false", "default.replication.factor=3", "log.retention.hours=168?", "log.flush.interval.messages=9223372036854775807?")
	judge(map[int32]*node{1: broker, 9: of("controller", "unclean.leader.election.enable=false?", "default.replication.factor=3", "log.retention.hours=168")})
	judge(map[int32]*node{1: broker, 9: of("controller", "unclean.leader.election.enable=true", "default.replication.factor=1?", "log.retention.ms=-1", "log.flush.interval.messages=1")},
		"--add-config unclean.leader.election.enable=false", "Set default.replication.factor=3 in the file of every controller",
		"--add-config log.retention.ms=-1", "--add-config log.flush.interval.messages=1")
	judge(map[int32]*node{1: broker}, "note : The file of node 1 has unclean.leader.election.enable=false", "note : The file of node 1 has default.replication.factor=3, which applies only to topics that are created automatically")

	// A broker that sets the key gives its value to the topics that it creates.
	controller := of("controller", "default.replication.factor=3")
	judge(map[int32]*node{1: of("broker", "default.replication.factor=1?"), 9: controller})
	judge(map[int32]*node{1: of("broker", "default.replication.factor=1"), 9: controller}, "node 1: default.replication.factor=1, from its file")
}

func TestEnablingEligibleLeaderReplicasKeepsTheBrokersMinISR(t *testing.T) {
	e := &exam{state: brokersInRacks("", ""), nodes: map[int32]*node{
		1: {settings: balance.Settings{rolesKey: {Value: "broker"}, "min.insync.replicas": {Value: "2", Source: kmsg.ConfigSourceStaticBrokerConfig}}}}}
	e.judgeELR(&kmsg.ApiVersionsResponse{FinalizedFeatures: []kmsg.ApiVersionsResponseFinalizedFeature{{Name: "metadata.version", MaxVersionLevel: 21}}})
	expectFindings(t, e, "min.insync.replicas=2; then barnabas features --bootstrap-server HOST:PORT upgrade --feature metadata.version=23; then")
}
