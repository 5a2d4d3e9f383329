// Package produce is the command that writes lines to a topic.
//
// Invariants:
//
//  1. The command succeeds only if it has read all its input, and every record has been acknowledged.
//  2. A record that the broker refuses fails alone. The others are stored once, those of a partition in the order
//     of their lines.
//  3. A record that is known not to suit the topic ends the command before it is sent, unless an option decides.
//     What the user may not read is no evidence, and stops nothing.
//  4. A consumer that writes to the input's pipe is allowed to commit only while every line so far is stored.
//
// Files:
//
//	command.go          the options, and the steps of a run
//	parser.go           a line as a record
//	headers.go          the headers of the command line
//	target.go           the topic, and refusing the records that do not suit it
//	placement.go        choosing partitions
//	line_source.go      the partitioner of the topic that the lines come from
//	encoding.go         refusing another encoding than that of the recent records
//	producer.go         the producer's properties and options
//	compression.go      compressing a record that would not fit otherwise
//	sender.go           sending the lines
//	held.go             the first records of a copy, which wait for evidence
//	failures.go         naming the lines that fail, and their causes
//	indented.go         a record on several lines
//	source_registry.go  the registry that the lines come from
//	input.go            input that an interrupt does not wait for
package produce
