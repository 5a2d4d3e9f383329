// Package connectworker holds the commands connect-distributed and connect-standalone, which the
// barnabas binary and users' own workers share.
package connectworker

import (
	"context"

	"barnabas/connect"
	"barnabas/internal/cli/imagevars"
	"barnabas/internal/cli/run"
	"barnabas/internal/connect/worker"
	"barnabas/internal/httpd"
)

// Distributed returns the command connect-distributed.
func Distributed(plugins []connect.Plugin) run.Service {
	return run.Service{Name: "connect-distributed", Variables: imagevars.Connect(),
		About: "Runs a Kafka Connect worker that shares connectors with the other workers of its group.id, with\n" +
			"Apache Kafka's keys, REST API and internal topics. It listens on http://127.0.0.1:8083 unless\n" +
			"listeners or rest.advertised.host.name is set.",
		Run: func(ctx context.Context, properties map[string]string, env httpd.Environment) error {
			return worker.RunDistributed(ctx, plugins, properties, env)
		}}
}

// Standalone returns the command connect-standalone.
func Standalone(plugins []connect.Plugin) run.Service {
	return run.Service{Name: "connect-standalone", MoreFiles: "CONNECTOR",
		About: "Runs a single Kafka Connect worker, with source offsets in offset.storage.file.filename. Each\n" +
			"CONNECTOR is a properties or JSON file. Connectors that are created over the REST API are not\n" +
			"kept. It listens on http://127.0.0.1:8083 unless listeners or rest.advertised.host.name is set.",
		RunWithFiles: func(ctx context.Context, properties map[string]string, files []string, env httpd.Environment) error {
			return worker.RunStandalone(ctx, plugins, properties, files, env)
		}}
}
