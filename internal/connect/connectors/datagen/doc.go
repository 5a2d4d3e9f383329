// Package datagen holds a source connector that makes up records, with the class name, keys, offsets
// and headers of Confluent's. docs/connect/datagen.md is the manual.
//
// Package generator makes values in Avro's binary encoding, and the Avro converter's reader turns
// them into Connect values. Package quickstart holds the built-in schemas.
//
// Invariants:
//
//  1. A mark holds the whole state of a task: its count, its seed and the positions of its iterations.
//     A task that resumes from it produces the records that would have followed.
//  2. A mark follows the records that it counts, and each Poll that adds records ends with one.
//  3. Each task has its own source partition and its own random numbers.
//  4. A task produces at most iterations records over all its restarts.
//  5. No error or log line repeats the content of a file.
//
// Files:
//
//	connector.go  the keys, and the choice of a schema
//	model.go      keys and values of a schema
//	file.go       reading the worker's files
//	offset.go     the stored state of a task
//	source.go     the task
package datagen
