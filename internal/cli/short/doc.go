// Package short holds what the short commands share, such as "barnabas topic list". A command
// is a declaration; its parser, help and completion follow from that. The commands are in the
// packages below this one, and use only client libraries, so they work with any Kafka cluster.
//
// Results go to standard output. Questions, warnings and errors go to standard error.
//
// The short commands have their own parser. That of Kafka's tools has no -p3, skips stray words and takes
// --yes=false for --yes, and scripts rely on that. Cobra cannot serve the whole binary, because Kafka's tools must
// parse and fail as Apache Kafka's do. With Cobra for the short commands alone, two generators of the shell's one
// completion would have to be joined, and most of this package would remain.
//
// Files:
//
//	command.go   the declaration of a command, and the common options
//	run.go       from a command line to an exit code
//	parse.go     options and arguments
//	call.go      Call: the values of one command line
//	connect.go   the cluster
//	registry.go  its schema registry, and when a guessed address counts
//	restoring.go the warning about a topic that a restore holds
//	output.go    tables and JSON
//	results.go   the outcome of a change; several tables
//	list_option.go  options whose values are separated by commas
//	prompt.go    confirmations and passwords
//	exit.go      exit codes, and how errors are printed
//	help.go      the text of --help
//	suggest.go   the name that a mistyped word stands for
//	complete.go  what a shell offers for the next word
package short
