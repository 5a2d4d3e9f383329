// Package catalog is the state of a schema registry and the rules for changing it. It does no I/O.
//
// A State replays the records of the _schemas topic, which have Confluent's format. A Snapshot
// of it is immutable. An operation that changes the registry is a method of Snapshot that
// returns the records to write; only replaying them changes the state. Errors are httpd.Errors
// with the codes on which clients act.
//
// Invariants:
//
//  1. Within a context an id belongs to one definition: text, type, references, metadata and
//     rules. A replayed record that would change its text is skipped.
//  2. A new id is above every id that was ever written to the context, also after permanent
//     deletions and compaction.
//  3. A version that a live version refers to cannot be deleted.
//  4. Once a topic has the records of Repairs, every compacted form of it gives the same state,
//     whichever registry wrote the rest.
//
// Files:
//
//	subject.go        subject names and contexts
//	version.go        definitions and versions
//	records.go        keys and values in the topic
//	state.go          replay and indexes
//	index.go          the sorted map of an index
//	key_variants.go   keys that are equal for replay and differ for compaction
//	repair.go         records that keep compaction from changing the state
//	snapshot.go       queries
//	parse.go          references and the cache of parsed schemas
//	lookup.go         finding a schema that is registered
//	search.go         finding one with defaults, or without parsing it
//	metadata.go       inheritance, defaults, overrides and reserved fields
//	rules.go          rule sets
//	tags.go           tags within schemas
//	lookup_avro.go    Avro that earlier registries stored
//	lookup_protobuf.go  Protobuf, whose message indexes must match too
//	origin.go         who stored a Protobuf text with ambiguous indexes
//	register.go       registration
//	compatibility.go  compatibility levels
//	delete.go         soft and permanent deletion
//	config.go         configurations
//	mode.go           modes
//	report.go         what will not work after a takeover
//	errors.go         error codes
package catalog
