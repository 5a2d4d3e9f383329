// Package connect holds Kafka Connect. Plugins and the worker meet only in the public package barnabas/connect.
//
//	worker      the worker: group, herder, tasks, offsets and REST API
//	connectors  the built-in connectors, one package for each family
//	convert     the built-in converters
//	transform   the built-in transforms and predicates
//	drivers     clients of databases, S3 and Kafka, the Parquet writer, and the interceptors that clients skip
//	secrets     recognizes and masks the secrets in a connector's configuration
//	confine     the limits of a connector that has an owner
//	localfs     opens the files that a configuration names
package connect
