package cli

import (
	"context"

	"barnabas/internal/base/version"
	"barnabas/internal/cli/connectworker"
	"barnabas/internal/cli/dev"
	"barnabas/internal/cli/imagevars"
	"barnabas/internal/cli/run"
	"barnabas/internal/httpd"
	"barnabas/internal/objectstore/cloud"
	"barnabas/internal/services/backupservice"
	"barnabas/internal/services/registry"
	"barnabas/internal/services/restproxy"
	"barnabas/internal/services/secretkeeper"
	"barnabas/internal/services/updater"
)

// schemaRegistry is the command schema-registry.
func schemaRegistry(ctx context.Context, args []string, s Streams) int {
	return runService(ctx, args, s, run.Service{Name: "schema-registry", Run: registry.Run, Variables: imagevars.Registry(),
		About: "Runs a schema registry for Avro, Protobuf and JSON Schema, with the HTTP interface and the\n" +
			"keys of Confluent's. It needs kafkastore.bootstrap.servers, and listens on\n" +
			"http://127.0.0.1:8081 unless listeners is set."})
}

// restProxy is the command rest-proxy.
func restProxy(ctx context.Context, args []string, s Streams) int {
	return runService(ctx, args, s, proxyService())
}

func proxyService() run.Service {
	return run.Service{Name: "rest-proxy", Run: restproxy.Run, Variables: imagevars.Proxy(),
		About: "Runs a REST proxy with the HTTP interfaces (v2 and v3) and the keys of Confluent's. It needs\n" +
			"bootstrap.servers, and schema.registry.url for the formats with schemas. It listens on\n" +
			"http://127.0.0.1:8082 unless listeners is set."}
}

// backupService is the command backup.
func backupService(ctx context.Context, args []string, s Streams) int {
	return runService(ctx, args, s, run.Service{Name: "backup", Variables: imagevars.Backup(),
		About: "Copies the records, positions and settings of any Kafka cluster into an object store, and writes a\n" +
			"restore point every few seconds. It needs bootstrap.servers and store, a URL such as s3://bucket/prefix\n" +
			"or file:///path. It serves its status and metrics on http://127.0.0.1:8084 unless listeners is set.\n" +
			"See also barnabas cluster restore, restore-points and verify-backup.",
		Run: func(ctx context.Context, properties map[string]string, env httpd.Environment) error {
			return backupservice.Run(ctx, cloud.Open, properties, env)
		}})
}

// standbyService is the command standby.
func standbyService(ctx context.Context, args []string, s Streams) int {
	return runService(ctx, args, s, run.Service{Name: "standby", Variables: imagevars.Standby(),
		About: "Applies each restore point of barnabas backup to a standby cluster, with the same offsets. It needs\n" +
			"bootstrap.servers, which is the standby, and store, the backup's URL, which it only reads. It serves its\n" +
			"status and metrics on http://127.0.0.1:8085 unless listeners is set. Clients can read the topics, but\n" +
			"cannot write to them until barnabas cluster promote releases them.",
		Run: func(ctx context.Context, properties map[string]string, env httpd.Environment) error {
			return backupservice.RunStandby(ctx, cloud.Open, properties, env)
		}})
}

// kubernetesUpdater is the command kubernetes-updater.
func kubernetesUpdater(ctx context.Context, args []string, s Streams) int {
	return runService(ctx, args, s, run.Service{Name: "kubernetes-updater", Run: updater.Run,
		About: "Replaces the outdated pods of the Helm chart's nodes, each when all others are ready. The chart\n" +
			"runs this command; its settings are internal to the chart and may change between releases."})
}

// kubernetesLocator is the command kubernetes-locator.
func kubernetesLocator(ctx context.Context, args []string, s Streams) int {
	return runService(ctx, args, s, run.Service{Name: "kubernetes-locator",
		About: "Finds the rack and the outside address of a pod of the Helm chart. The chart runs this command;\n" +
			"its settings are internal to the chart and may change between releases.",
		Run: func(ctx context.Context, properties map[string]string, env httpd.Environment) error {
			return updater.Locate(ctx, properties, env.Log, s.Stdout)
		}})
}

// kubernetesSecrets is the command kubernetes-secrets.
func kubernetesSecrets(ctx context.Context, args []string, s Streams) int {
	return runService(ctx, args, s, run.Service{Name: "kubernetes-secrets", Run: secretkeeper.Run,
		About: "Creates and renews the certificates of the Helm chart's cluster, and keeps its users and ACLs. The\n" +
			"chart runs this command; its settings are internal to the chart and may change between releases."})
}

// connectDistributed is the command connect-distributed.
func connectDistributed(ctx context.Context, args []string, s Streams) int {
	return runService(ctx, args, s, connectworker.Distributed(s.plugins()))
}

// connectStandalone is the command connect-standalone.
func connectStandalone(ctx context.Context, args []string, s Streams) int {
	return runService(ctx, args, s, connectworker.Standalone(s.plugins()))
}

// connectMirrorMaker is the command connect-mirror-maker.
func connectMirrorMaker(ctx context.Context, args []string, s Streams) int {
	return runService(ctx, connectworker.SplitClusters(args), s, connectworker.MirrorMaker(s.plugins()))
}

func runService(ctx context.Context, args []string, s Streams, service run.Service) int {
	dev.ExitWithParent(s.Stdin)
	return withVersion(service).Main(ctx, args, s.Stdout, s.Stderr)
}

func withVersion(service run.Service) run.Service {
	service.Version = version.OfBuild()
	return service
}
