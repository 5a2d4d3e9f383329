// Package sink is the sink connector for MongoDB, with the class name and keys of MongoDB's own.
//
// A plan, which is compiled from the settings of a topic, turns each record into statements in raw BSON and
// does no I/O. Put queues them, and the worker's Deliver has them written: consecutive statements of one kind
// and collection as one command. The sink builds the commands itself, because the driver's bulk writes allocate for each
// document and reorder unordered writes by kind. The task's goroutine owns all state.
//
// Invariants:
//
//  1. Put succeeds only when a majority of the replica set has each of its writes, or the record is rejected or held
//     by the worker. A custom write concern takes the place of the majority.
//  2. Statements are sent in the order of their records. After a failure, the first whose outcome is unknown is
//     sent again with all that follow it. A refused one is never sent after a later one with its key.
//  3. A record is bad at once only for a fault of its own, or by mongo.errors.tolerance. An insert that finds its own
//     document has none. The worker decides about refusals that depend on the collection.
//  4. A filter compares fields for equality, whatever the record contains, and is never empty.
//  5. Each write command follows a confirmation that the task owns its partitions.
//
// The results differ from those of MongoDB's Java sink 2.0.1 in these cases:
//
//   - After a fault of the server, Java skips the batch if errors are tolerated. This sink repeats it.
//   - Java skips the records after a refused one in an ordered batch. This sink writes them.
//   - Java groups unordered updates and deletes by kind. This sink keeps their order.
//   - A repeated record gets a new ObjectId in Java, and the same one here.
//   - A repeated insert is an error in Java, and succeeds here.
//   - An empty filter or _id changes an unrelated document in Java, and makes a bad record here.
//   - An explicit null in a field with a default becomes the default in Java, and stays null here.
//   - A field that is renamed to an existing name is dropped in Java, and keeps its name here.
//   - A projector on nested arrays, on a*.b or on a field named a.b leaves the field in Java, and removes it here.
//   - The allow list a.** empties the documents of an array in Java, and keeps them here.
//   - A Qlik column with a dot becomes a nested field in Java, and a plain field here.
//   - Java ignores or rejects truncatedArrays, and an update without patch or beforeData. This sink applies them.
//
// Files:
//
//	connector.go     the plugin, and topic overrides
//	settings.go      the keys that a topic can override
//	removals.go      deletes and truncations for which no key is set
//	plan.go          compiled settings
//	document.go      reading, building and checking raw BSON
//	convert.go       from keys and values to documents
//	draft.go         the state of one record
//	id.go            id strategies
//	object_id.go     generated ids, which a repeated record gets again
//	processor.go     post processors
//	projection.go    allow lists and block lists
//	rename.go        renaming fields
//	namespace.go     namespace mappers, and valid names
//	write_model.go   write model strategies
//	statement.go     inserts, updates, deletes and their filters
//	placeholder.go   writes that keep stored values, as for unchanged TOAST columns
//	cdc_debezium.go  Debezium's events
//	cdc_stream.go    events of MongoDB's change streams
//	cdc_qlik.go      Qlik Replicate's events
//	time_series.go   time series collections
//	sink.go          Put, Flush, and tolerance
//	queue.go         statements that wait, and their commands
//	write.go         sending commands, and the outcome of each statement
//	refusal.go       whose fault a write error is
//	repair.go        updates that need another form: replayed paths, and shard keys
//	server.go        the driver
package sink
