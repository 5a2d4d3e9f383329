// Package messages reads, filters, decodes and produces records for the console.
//
// Searches and live tails respond with a stream of JSON objects, one per line.
//
// The console stores nothing, so uploaded Protobuf definitions stay in the browser and go with each request.
// Colleagues therefore do not share them, and a request can carry 1 MiB of them, but a topic for definitions would
// be one more thing to authorize.
//
// Records of __consumer_offsets are decoded by package grouprec, which the coordinators use too, because kmsg lacks
// most record types of the newer group protocols. MessagePack is read with tinylib/msgp, one value at a time and in
// place, so its limits on depth and size are those of the other formats.
//
// Invariants:
//
//  1. A search stops after a bounded number of records, bytes and seconds. It keeps only previews of
//     the records that it may return, never fetched batches.
//  2. Every update of a search has a cursor. A search from that cursor repeats and omits nothing.
//  3. A live tail sends every match once while its allowance lasts, and counts what it leaves out. Each of its
//     updates has a cursor, from which another request continues.
//  4. The problems and absent offsets of an update are those that its cursor has passed, so the counts of
//     all pages add up. Scanned records and bytes are the work done, some of which a later page repeats.
//  5. A download has the whole line of every selected record, or it fails and has none.
//  6. No response and no filter sees a secret in a record of Connect's configuration topic.
//
// Files:
//
//	messages.go   routes, requests and the reader that they share
//	decode.go     a request's choice of formats; package recordtext decodes
//	definitions.go  uploaded Protobuf definitions
//	render.go     previews and whole records
//	filter.go     all conditions of a query on one record
//	content.go    substrings and regular expressions
//	exact_key.go  the search for one key, and its likely partitions
//	tally.go      counting the records that could not be examined
//	selection.go  the records that a search returns
//	search.go     searching forwards and backwards
//	lookahead.go  applying the filter on several cores
//	tail.go       the live tail
//	tail_partitions.go  where a tail begins, and the partitions that join it later
//	tail_deleted.go  the offsets that were deleted before a tail read them
//	allowance.go  the rate of a tail
//	restoring.go  topics that a restore holds
//	download.go   selected records as the JSON lines of consume
//	secrets.go    masking Connect's configurations
//	encode.go     typed text as bytes; examples
//	edit.go       a new key or value for a stored record
//	hex.go        typed hex
//	fit.go        whether a new record suits its topic; package topicfit judges
//	produce.go    writing one record
package messages
