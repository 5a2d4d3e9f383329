// Package postgres captures the changes of a PostgreSQL database through a logical replication
// slot with the plugin pgoutput. Its class name, keys, events and offsets are Debezium's.
//
// Invariants:
//
//  1. The slot is confirmed only up to the durable offset, so the server keeps every change that
//     is not in Kafka. A slot that is ahead of the offset has therefore lost changes.
//  2. An offset names the end of the last complete transaction and, within the next one, an LSN
//     and the number of changes at that LSN. The server sends that transaction again in the
//     same order.
//  3. The log is read from a position that is not later than the state shown by any snapshot row.
//  4. An offset is used only if the server's log is the one that was read, as far as the system
//     identifier, the timelines and the transactions that the slot still has can show it.
//  5. The LSN of a snapshot's row is above that of every change before it, and not above the last commit in
//     source.sequence of any change after it. Sinks order the states of a row by these.
//  6. Unless the configuration excludes data, a published table has either all its changes in the stream or a
//     snapshot whose view is later than every change that the server does not send.
//
// The task's goroutine owns all state. A second goroutine writes status messages to the
// replication connection, so that the server keeps it open while the task is blocked or paused.
//
//	config.go       the keys
//	driver_keys.go  the keys of Debezium's JDBC driver
//	source.go       opens a task and chooses between snapshot and log
//	offset.go       the position in the log and in the snapshot
//	history.go      checks that the server has the history of an offset
//	publication.go  prepares the publication and replica identities when a task opens
//	added_tables.go publishes the tables that come to match the lists, and requests their snapshots
//	trigger.go      the event trigger, in trigger.sql, that publishes a table as it is created or renamed
//	successors.go   waits for the key of a table that replaces another, and truncates the rows of its predecessor
//	coverage.go     checks that the server sends all changes of the captured tables
//	renamed_root.go reports changes that arrive under a partitioned table's former name
//	row_security.go checks that a snapshot sees all rows
//	slot.go         the replication slot
//	catalog.go      queries about tables and columns
//	relation.go     converts the rows of a table
//	snapshot.go     the initial snapshot
//	blocking.go     blocking snapshots
//	cursor.go       streams the rows of a query
//	chunk.go        reads chunks for incremental snapshots
//	chunk_order.go  the fingerprint of the key that orders chunks
//	replication.go  the replication connection
//	stream.go       follows the log
//	change.go       turns rows, truncations and messages into events
//	key.go          finds the key that a table had at the time of a change
//	old_key.go      checks that the log has the key of an old row
//	unsent_key.go   checks that the server sends all columns of a key
//	toast.go        reads the unchanged TOAST values that the log omits
//	stand_ins.go    follows those values through migrations, and stands in for the ones that are gone
//	foreign_keys.go reads the foreign keys, and marks before single changes
//	reselect.go     reads columns for ReselectColumnsPostProcessor
//	pgoutput.go     decodes the plugin's messages
//	types.go        maps column types to schemas and parsers
//	dropped_type.go finds a substitute for a type that has been dropped since a change
//	defaults.go     the defaults of columns
//	text.go         parses scalars, arrays and hstore
//	temporal.go     parses dates, times and intervals
//	geometry.go     parses geometric types and vectors
package postgres
