// Package dev implements barnabas dev: a cluster on the loopback interface whose nodes
// are barnabas server child processes. It knows a node only as an operator does, by its
// command line, its output and its exit status. A schema registry, a REST proxy, a Connect
// worker and the console run inside its own process.
//
// The cluster's directory holds:
//
//	dev.properties             what is fixed at creation: ids, size and ports
//	node-N/server.properties   rewritten at every start
//	node-N/server.log          the node's log; server.log.1 is that of the previous run
//	node-N/audit.log           with --secure, the audit log, which the node rotates
//	node-N/data-M/             the node's log directories
//	remote/                    with --tiered, the store of tiered topics
//	backup/                    with --backup, the store of the backup
//	security/                  with --secure, the files of package secure; profile.properties is rewritten at every start
//	owners/USER/               with --secure, the files and secrets of a user's connectors
//	demo.properties            with --demo, how its connectors reach the registry; rewritten at every start
//	NAME.log                   the log of each service, across runs; a start moves a full one to NAME.log.1
//
// Invariants:
//
//  1. One barnabas dev uses a directory at a time; it holds the directory's lock.
//  2. Nodes are formatted only before the cluster's first start. A voter that lost its
//     data is never formatted again under its old directory id, because it would vote
//     without the records that it has acknowledged.
//  3. The nodes stop when barnabas dev ends, even by SIGKILL (ExitWithParent).
//  4. One goroutine, the supervisor's, owns all node state and writes all output.
package dev
