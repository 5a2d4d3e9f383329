// Package extjson converts between raw BSON and MongoDB's Extended JSON, with the results of the
// MongoDB Java driver. Consumers of the Java connectors' topics see the same bytes, and keys go to
// the same partitions.
//
// [Format] writes text. It walks the BSON and appends to the caller's buffer without allocating.
// [ParseDocument] and its variants read every format that Format writes except [Simplified], and
// also the syntax of the MongoDB shell: unquoted names, single quotes, regular expression literals
// and constructors such as ObjectId("...").
//
// # Invariants
//
//  1. Damaged input gives an error, never a panic. Nesting is limited to [MaxDepth].
//  2. An error gives a position and never quotes the input, which can hold secrets.
//  3. The parser's output is well-formed BSON.
//
// # Differences from the Java driver
//
//   - Doubles and the choice of characters to escape follow Java 21. Java 17 prints a few doubles
//     with more digits than needed, and escapes the characters that Unicode 14 and 15 added.
//   - Text after the value is an error, except for [ParsePrefix]. Java ignores it.
//   - A timestamp part or a binary subtype that is out of range is an error. Java drops the high bits.
//   - HexData keeps a subtype that has no name. Java replaces it with 0.
//   - Half of a surrogate pair becomes U+FFFD. Java writes invalid UTF-8.
//   - The text in new Date("...") must have the zone UTC, GMT or an offset, and dates before
//     October 1582 in that constructor are Gregorian. Date without new takes no argument.
//   - A UUID must have 16 bytes.
//
// # Files
//
//   - write.go: BSON to text
//   - write_string.go: quoting and escapes
//   - date.go: dates in ISO 8601 form, in both directions
//   - decimal.go: Decimal128 in both directions
//   - scan.go: the tokens of the text
//   - parse.go: documents, arrays and plain values
//   - parse_wrapper.go: objects such as {"$oid": ...} that stand for one value
//   - parse_shell.go: the constructors of the shell
package extjson
