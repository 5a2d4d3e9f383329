// Package produce is the command that writes lines to a topic.
//
// Invariants:
//
//  1. The command succeeds only if it has read all its input, and every record has been acknowledged.
//  2. A record that the broker refuses fails alone. The others are stored once, those of a partition in the order
//     of their lines.
//  3. Looking at the topic's records leads only to warnings. It changes no record and no exit code, uses no group,
//     and sends no Fetch for a user who may not read.
//
// Files:
//
//	command.go          the options, and the steps of a run
//	parser.go           a line as a record
//	headers.go          the headers of the command line
//	target.go           the topic, and warnings where the lines do not suit it
//	config.go           the topic's configuration
//	sample.go           reading a few of the topic's recent records
//	placement.go        comparing the partitions of keys with those of the recent records
//	encoding.go         comparing the encoding of keys and values with that of the recent records
//	line_partitions.go  advice where the partitions that lines name do not suit the topic
//	producer.go         the producer's properties and options
//	compression.go      compressing a record that would not fit otherwise
//	sender.go           sending the lines
//	failures.go         naming the lines that fail, and their causes
//	indented.go         a record on several lines
//	source_registry.go  the registry that the lines come from
//	input.go            input that an interrupt does not wait for
package produce
