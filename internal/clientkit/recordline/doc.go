// Package recordline is the form of a record as one line, which consume writes and produce reads.
// docs/start/json-lines.md describes the members of a JSON line.
//
// Invariants:
//
//  1. No output has a character that textfile.IsUnprintable reports, other than a tab in text, or invalid UTF-8.
//  2. A JSON line determines the bytes of its record's key, value and headers. Where encoding what it shows
//     would give other bytes, it has the stored ones too.
//  3. A line's stored bytes are written only if it still shows them, so that an edit is never dropped.
//  4. A line's schema id is used only if it has the line's schema in this registry too.
//  5. A JSON tool's spelling changes no key, and jq's changes no value. No number is rounded, also beside an edit:
//     it gets its digits back, or its line fails.
//
// Files:
//
//	escape.go       text and JSON without control characters
//	json_check.go   recognizing JSON in text
//	write.go        a record as a JSON line
//	read.go         a JSON line, or a line of text, as a record
//	source_size.go  the size of the topic that a line comes from
//	spelling.go     the JSON that tools pass on unchanged
//	stored.go       the stored bytes in a line
//	edits.go        the rule for an edited line
//	numbers.go      the exact value of a number, and its double
//	foreign.go      the lines of other tools
//	other_registry.go  finding a schema that has another id here
//	register.go     copying a schema from another registry
//	schemas.go      the schemas with which lines are encoded
//	report.go       a Reader's warnings, and its summary of the encodings
//	fingerprint.go  a name for a schema that does not depend on the registry
//	definitions.go  Protobuf definitions in files
package recordline
