// Package file has the connectors for local files: Apache Kafka's FileStream source and sink.
// docs/connect/files.md describes their behavior.
package file
