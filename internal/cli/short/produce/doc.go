// Package produce is the command that writes lines to a topic.
//
// Invariants:
//
//  1. The command succeeds only if it has read all its input, and every record has been acknowledged.
//
// Files:
//
//	command.go  the options, and the steps of a run
//	parser.go   a line as a record
//	headers.go  the headers of the command line
//	target.go   the topic, and warnings where the lines do not suit it
//	sender.go   sending the lines, and counting those that fail
//	input.go    input that an interrupt does not wait for
package produce
