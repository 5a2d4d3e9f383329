// Package recordtext turns the keys and values of records into text and back, for the console and for the
// commands consume and produce. docs/console/formats.md describes the formats.
//
// Files:
//
//	decode.go           Decoder, and the detection of formats; package lookup finds schemas
//	text.go             telling text from binary data
//	codec.go            conversions between JSON and payloads
//	message_name.go     names of Protobuf messages without their package
//	internal_topics.go  the records of coordinators
//	candidate.go        a record as an expression sees it
package recordtext
