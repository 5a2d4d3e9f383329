// Package cdc is what the change data capture connectors share: Debezium's configuration keys,
// event format and type mapping, signals, and incremental snapshots.
//
// It has no database connection and no log position. A connector decodes rows, hands them to an
// Emitter, and marks offsets. A row is a []connect.Value with one value for each column of its
// Table, and must be valid only during the call that receives it, unless stated otherwise. All
// types belong to the task's goroutine.
//
//	config.go       the common keys
//	documents.go    the keys and collections of a document database, whose connector builds its own events
//	earlier_keys.go Debezium 1's names and defaults, and the keys of JDBC drivers
//	ignored_lists.go the stop at what a list of Debezium 1 would hide, where it has no effect
//	classes.go      the lists converters and post.processors, and the classes that are refused
//	patterns.go     lists of regular expressions
//	entries.go      entries of lists that match no table or column
//	names.go        names of topics, schemas and fields
//	table.go        the schemas of a table's events
//	mask.go         masked and truncated columns
//	hidden.go       hashed keys, and the stops for rules that would not hide their column
//	notice.go       the entries to hide that match nothing, in the task's status
//	copies.go       the hidden columns of a table's copies
//	emitter.go      change events, tombstones and heartbeats
//	repeats.go      the header that orders the changes of a key at one position
//	uncommitted.go  the commits that keep the actions of foreign keys in order without transactions
//	foreign_keys.go the foreign keys that have actions
//	altered.go      values that are replaced, and their count
//	stand_ins.go    events that lack an unchanged value
//	unsent.go       dropped changes, and the columns that events need
//	reselect.go     ReselectColumnsPostProcessor
//	transaction.go  transaction metadata
//	snapshot.go     the events of an initial or a blocking snapshot
//	incremental.go  incremental snapshots
//	key_order.go    whether a position in a table still has its meaning
//	blocking.go     requests for blocking snapshots
//	added_tables.go the snapshot of a table that comes to match the lists
//	signal.go       signals from a table or a topic
//	topics.go       the topics of heartbeats and schema changes
//	scratch.go      reusable memory for a row
//	types.go        semantic types and binary values
//	decimal.go      decimal values
//	temporal.go     dates and times
package cdc
