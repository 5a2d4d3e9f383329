package tools

import (
	"barnabas/internal/cli/argparse"
	"barnabas/internal/cli/completion"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tools/acls"
	"barnabas/internal/cli/tools/backups"
	"barnabas/internal/cli/tools/checkup"
	"barnabas/internal/cli/tools/cluster"
	"barnabas/internal/cli/tools/configs"
	"barnabas/internal/cli/tools/connectors"
	"barnabas/internal/cli/tools/console"
	"barnabas/internal/cli/tools/features"
	"barnabas/internal/cli/tools/groups"
	"barnabas/internal/cli/tools/perf"
	"barnabas/internal/cli/tools/quorum"
	"barnabas/internal/cli/tools/reassign"
	"barnabas/internal/cli/tools/rebalance"
	"barnabas/internal/cli/tools/records"
	"barnabas/internal/cli/tools/tokens"
	"barnabas/internal/cli/tools/topics"
	"barnabas/internal/cli/tools/transactions"
	"barnabas/internal/cli/tools/verifiable"
	"barnabas/internal/cli/tools/why"
)

// Completion has, by name, what a shell completes of the tools.
func Completion() map[string]completion.Command {
	out := map[string]completion.Command{}
	for name, set := range map[string]*options.Set{
		"acls": acls.Options(), "topics": topics.TopicsOptions(), "console-producer": console.ProducerOptions(), "console-consumer": console.ConsumerOptions(),
		"consumer-groups": groups.ConsumerGroupsOptions(), "groups": groups.GroupsOptions(), "configs": configs.ConfigsOptions(),
		"client-metrics": configs.ClientMetricsOptions(), "get-offsets": records.GetOffsetsOptions(), "delete-records": records.DeleteRecordsOptions(),
		"log-dirs": cluster.LogDirsOptions(), "broker-api-versions": cluster.BrokerAPIVersionsOptions(), "consumer-perf-test": perf.ConsumerOptions(),
		"e2e-latency": perf.E2ELatencyOptions(), "reassign-partitions": reassign.ReassignOptions(), "leader-election": reassign.LeaderElectionOptions(),
		"replica-verification": reassign.ReplicaVerificationOptions(), "streams-application-reset": groups.StreamsResetOptions(),
		"share-groups": groups.ShareGroupsOptions(), "streams-groups": groups.StreamsGroupsOptions(),
		"console-share-consumer": console.ShareConsumerOptions(), "share-consumer-perf-test": perf.ShareConsumerOptions(),
		"delegation-tokens": tokens.Options(), "doctor": checkup.Options(), "restore-records": records.RestoreRecordsOptions(),
	} {
		out[name] = completion.OfSet(set)
	}
	for name, tool := range map[string]*argparse.Tool{
		"cluster": cluster.ClusterTool(), "features": features.FeaturesTool(), "metadata-quorum": quorum.MetadataQuorumTool(), "transactions": transactions.TransactionsTool(),
		"producer-perf-test": perf.ProducerTool(), "verifiable-producer": verifiable.ProducerTool(), "verifiable-consumer": verifiable.ConsumerTool(),
		"verifiable-share-consumer": verifiable.ShareConsumerTool(),
	} {
		out[name] = completion.OfTool(tool)
	}
	for _, name := range []string{"topics", "groups"} {
		c := out[name]
		why := completion.OfSet(why.Options())
		why.Name = "why"
		c.Commands = append(c.Commands, why)
		out[name] = c
	}
	for _, name := range rebalance.Commands() {
		c := out["cluster"]
		sub := completion.OfSet(rebalance.Options(name))
		sub.Name = name
		c.Commands = append(c.Commands, sub)
		out["cluster"] = c
	}
	for _, name := range backups.Commands() {
		c := out["cluster"]
		sub := completion.OfSet(backups.Options(name))
		sub.Name = name
		c.Commands = append(c.Commands, sub)
		out["cluster"] = c
	}
	connect := completion.OfSet(connectors.Options())
	for _, name := range connectors.Commands() {
		connect.Commands = append(connect.Commands, completion.Command{Name: name})
	}
	out["connect"] = connect
	return out
}
