// Package tools is the parent of the command-line tools that connect to a running cluster,
// one package for each tool or family of tools. It has their shell completions and the tests
// that use several of them.
//
// Each tool is one function that keeps no state between calls:
//
//	Topics(args []string, o tool.IO) (exit int)
//
// Flags, standard output and exit codes are those of Apache Kafka 4.4's tools.
package tools
