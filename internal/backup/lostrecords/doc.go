// Package lostrecords finds the records that only the source of a promoted cluster has. Save reads them from the
// source itself, and a Watcher counts them in the source's backup. Package ends decides which records those are.
//
// # Invariants
//
//  1. Only committed records count. No timestamp decides anything.
//  2. Offsets that may have had such a record, and that could not be read, are reported as unknown.
//  3. No existing file is changed, and a file has its final name only when it is whole.
//
// # Files
//
//	save.go        chooses the topics and offsets, and reads them from the source
//	divergence.go  finds where a source that lost the end of a log has written other records
//	internal_topics.go  recognizes the topics of services and Streams, and names lost schemas and connectors
//	files.go       the directory with a file of JSON lines for each topic
//	watch.go       counts the records in later restore points
package lostrecords
