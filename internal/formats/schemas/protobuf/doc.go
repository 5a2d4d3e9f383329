// Package protobuf parses, prints and compares Protobuf schemas, and converts
// records between the binary encoding and the proto3 JSON mapping without
// building messages.
//
// A source takes these steps:
//
//   - compile.go links it as protoc does, within the limits of bounds.go.
//   - What protoc refuses and Confluent's registry accepts is parsed into an
//     outline (outline*.go), and compiled again after repair.go has corrected its
//     spelling, or reduce.go has left out what records do not depend on.
//   - print.go prints the folded text, in which each map is a map field. Earlier
//     releases stored that text, so it must not change.
//   - spelling.go derives the stored text from it (maps.go, editions.go).
//
// A record names its message by indexes. protoc counts the entry of each map
// field, and Confluent's Java client only the entries that are written out. Hence:
//
//  1. A stored text gives each message the same index under both numberings,
//     unless it has a group or was stored by other software (indexes.go).
//  2. A schema matches a stored one only if no index of its producers is then
//     read as another message by the Java client (match.go). The exception is a text
//     that Confluent's registry has normalized, and gave to such producers (normalized.go).
//  3. Where an index of a stored text means two messages, a record is read only
//     with evidence for one, and written as it is read (ambiguity.go).
//
// The other files:
//
//	schema.go         Schema, and the steps above
//	builtin.go        the files that need no reference
//	resolve.go        the names in an outline
//	confluent.go      where Confluent's registry reads a text otherwise
//	escape.go         names and numbers that the compiler's parser refuses
//	print_options.go  the options in the folded text
//	plan.go           messages as conversion and comparison use them
//	compatibility.go  whether one schema reads data of another
//	meaning_changes.go  integers that a reader would truncate
//	removals.go       what a new version lacks of an earlier one
//	messages.go       messages by name
//	encode.go         JSON to the binary encoding
//	decode.go         the binary encoding to JSON
//	well_known.go     the types with a JSON form of their own
//	example.go        an example of a message
package protobuf
