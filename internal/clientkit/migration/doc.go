// Package migration reads a running cluster and the configuration files of its nodes, and lists
// what would block or change a move to Barnabas. It changes nothing.
//
// Invariants:
//
//  1. A finding about a setting comes from the server's own code: package config and Server.
//  2. What could not be read is a finding of its own, so a clean report has no gaps.
//  3. A report has no value of a sensitive key, no refused value from a config provider, and no
//     unknown key that does not look like one.
//
// Texts in a report can come from the cluster, and are not escaped. Commands are.
//
// Files:
//
//	migration.go  Run and its Report
//	command.go    the commands of findings
//	file.go       every refusal of one file
//	file_keys.go  keys of a file that have no effect
//	cluster.go    reading the nodes; releases, ZooKeeper and feature levels
//	running.go    a node's running settings compared with its file and with the defaults
//	dynamic.go    dynamic broker settings
//	topics.go     topic settings
//	tiered.go     topics with tiered storage, and the keys of their store
//	groups.go     share groups, streams groups and the preview of the consumer protocol
//	acls.go       stored ACLs that begin to match
package migration
