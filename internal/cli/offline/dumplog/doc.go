// Package dumplog is the command "barnabas dump-log", Kafka's kafka-dump-log: it
// prints what is in a segment, an index, a producer snapshot, an index of aborted
// transactions or a snapshot of the metadata log, and says what does not fit
// together.
//
// Flags, output, complaints and exit codes are those of Apache Kafka 4.4
// (class DumpLogSegments), with these differences:
//
//   - an error is one line in our words, where Apache prints a Java exception;
//   - --files also takes patterns, such as 'orders-0/*.log';
//   - --help exits with 0 and prints to standard output, as all our tools do;
//   - a missing .index beside a .timeindex counts as empty; Apache makes an empty
//     file there and fails;
//   - keys and values are decoded by Apache's String, Integer and Long decoder;
//     other classes cannot be loaded.
//
// The formats are read here anew, not by the packages that write them, so that
// the tool is a second opinion on their files. It holds no state and writes
// nothing.
//
//	dumplog.go  Run: the command line, which file is what, the complaints
//	option.go   the options with their help
//	segment.go  entries of a log; their lines
//	records.go  records and control records
//	decoder.go  keys and values: text, metadata, offsets
//	remote.go   values of __remote_log_metadata
//	index.go    .index and .timeindex
//	state.go    .snapshot and .txnindex
//	java.go     Java's words: optional numbers, text from bytes
package dumplog
