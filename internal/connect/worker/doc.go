// Package worker assembles and runs a Kafka Connect worker from Apache Kafka's worker properties.
// It is given its plugins and imports no connector. It uses only the client, so it works against
// any Kafka.
//
// Every property is honored, named in a warning, or refused; docs/connect/workers.md has the list.
// Several workers may run in one process.
//
//	connectorconfig/  a connector's description as JSON or properties
//	plugins/          the registry of plugins, and the validation of a connector's configuration
//	task/, offsets/   running tasks, and the offsets of sources
//	assign/, store/   the assignment of work, and the config and status topics
//	herder/           what runs on this worker, and the operations behind the REST API
//	mirrorconfig/     the properties of a dedicated MirrorMaker
//	rest/             the REST API
//
// Files:
//
//	run.go        a worker with its listeners, from start to end
//	worker.go     Worker, which has no listener
//	metrics.go    the states and counts of connectors and tasks, under the JMX exporter's names
//	mirror_maker.go  a dedicated MirrorMaker: one worker for each flow
//	config.go     the properties of the connection and the group
//	authentication.go  Kafka's logins, or HTTP Basic authentication with a file
//	listeners.go  the properties of the REST API, and the advertised URL
//	tls.go        which ssl.* properties the listeners use
package worker
