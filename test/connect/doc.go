// Package connect holds, in its sub-packages, the tests of Kafka Connect that need real
// servers: databases, object storage, search engines, other brokers and Apache Kafka's worker.
// With -short each runs only the form that is in the gate.
package connect
