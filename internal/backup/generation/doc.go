// Package generation reads the backups of Barnabas 0.3 as restore points. docs/formats/backup.md describes them.
//
// # Terms
//
//   - Generation: one numbered backup of 0.3. It has an index, and an object for each copied partition with records.
//   - Index: the JSON document with all of a generation but its records.
//
// # Rules
//
// Invariants:
//
//  1. A read returns what was written, or an error that names the object.
//
// Files:
//
//	index.go  the content of a generation
//	store.go  lists generations, and reads their indexes
//	point.go  a generation as a restore point, and its batches
package generation
