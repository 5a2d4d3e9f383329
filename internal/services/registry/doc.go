// Package registry is a schema registry with the HTTP interface and the topic format of
// Confluent's. It works against any Kafka cluster.
//
// Package catalog has the state and the rules, and package store keeps the state in its topic.
// Package rights decides what a caller may do. This package has the configuration and thin HTTP handlers.
//
// Files:
//
//	config.go    the keys of the properties file
//	registry.go  Run, and what all handlers share
//	body.go      request bodies and their unknown fields
//	report.go    the log of what will not work after a takeover
//	memory.go    a registry without a topic, for tests
//	routes.go    the table of operations; context prefixes
//	guard.go     the right that an operation needs, and the state in which it is checked
//	subjects.go  /subjects and /compatibility
//	schemas.go   /schemas
//	settings.go  /config, /mode, /contexts and /v1/metadata
package registry
