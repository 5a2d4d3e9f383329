// Package consume is the command that prints the records of a topic.
//
// Invariants:
//
//  1. Without --follow, a partition is read up to the end that it had at the start. It is complete when the
//     consumer's position reaches that end, which may be far after its last record.
//  2. A group's offsets are committed only for records whose lines have been written, and taken by the
//     reader if the output is a pipe.
//  3. If text that is not the stored bytes goes to a file or a pipe, a warning names the first such record. Unless
//     an option has chosen the text, the output ends before a placeholder, such as null for a tombstone.
//     Escapes count as one only in a pipe to produce.
//  4. A record that existed at the start is printed only if its timestamp is in the period. One that arrives
//     during --follow is printed whatever its timestamp.
//  5. Memory does not depend on the size of the topic, its compression or its partitions. The records in memory
//     are those of two responses of each broker, each within fetchMemory, and those of --last, within lastMemory.
//
// Files:
//
//	command.go       the options, and the steps of a run
//	range.go         the offsets to read
//	period.go        the timestamps to print
//	scan.go          reading up to the ends, or beyond them
//	group.go         reading as a member of a group
//	last.go          finding the newest records
//	last_entries.go  keeping those records, or reading them again
//	memory.go        the limits of memory
//	printer.go       the filter, the output and the warnings
//	template.go      the format of --template
//	source_size.go   the size of the topic in JSON lines
//	stand_in.go      noticing text that is not the stored bytes
package consume
