// Package cli is the entry point: it selects the command from the program's name and
// arguments. The same binary serves "barnabas topics ..." and, through a link with one of
// Kafka's names, "kafka-topics.sh ..." and "kafka-topics ...".
//
//	run/             the server and the HTTP services
//	connectworker/   the commands that run a Connect worker
//	dev/             a local cluster of server processes
//	health/          the health check of a container
//	podvars/         the variables that an init container of the Helm chart finds out
//	secure/          the credentials and properties of a new secured cluster
//	short/           the short commands, such as "barnabas topic list", and what they share
//	profile/         named clusters with their credentials
//	tools/           tools that connect to a cluster, one package for each family
//	tool/            what those tools share
//	tooltest/        what their tests share
//	offline/         tools that read and write log directories
//	options/         command lines of the tools that Apache Kafka parses with joptsimple
//	argparse/        and of those that it parses with argparse4j
//	completion/      completion for bash, zsh and fish, from the same tables
//	pipeout/         whether the reader of a pipe has taken the output that a consumer commits
//	progress/        a status line on a terminal during a slow command
//	levels/          feature levels of releases, for the tools storage and features
package cli
