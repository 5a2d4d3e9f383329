// Package tool holds what the command-line tools under internal/cli/tools share: streams,
// command lines, error reporting, client properties, connections to brokers and controllers,
// tables, and JSON input and output.
//
// Like the tools, it uses only client libraries, so it works with any Kafka cluster.
package tool
