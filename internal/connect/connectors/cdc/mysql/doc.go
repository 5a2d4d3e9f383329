// Package mysql captures the changes of MySQL and MariaDB from the binlog, with the class names,
// keys, events and offsets of Debezium's connectors. docs/connect/cdc-mysql.md is the guide.
//
// A task has no goroutines of its own. It holds one connection for the binlog, one for table
// definitions and incremental snapshots, and one for an initial or a blocking snapshot while that runs.
// It opens a further one to read a long transaction, or a prepared one, a second time.
//
// Invariants:
//
//  1. The offset always names a place in the binlog, and every change before that place is
//     either in the topics or in a row that the snapshot has yet to read. A snapshot that resumes
//     therefore first emits the changes up to its new starting point.
//  2. A row event is decoded only with column names that the binlog states, or with a definition
//     that is known to hold at that position and that agrees with the table map.
//  3. A committed offset is used only on a server that has the history before it, as far as the
//     offset has evidence of that.
//  4. A change is emitted only when the binlog shows its commit. The changes of a prepared XA transaction are
//     the one exception to invariant 1, and the offset lists where they are.
//
// Files:
//
//	connector.go      configuration
//	driver_keys.go    the keys of Debezium's JDBC driver
//	source.go         the task: opening, polling and marking
//	offset.go         the offset's format
//	history.go        whether the server has the history of an offset
//	lost_position.go  whether the server still has the binlog after an offset
//	gtid_sources.go   errant and purged GTIDs
//	coverage.go       whether the server logs all changes that it applies
//	definitions.go    the format of table definitions in the offset
//	server.go         connections, server settings and the end of the binlog
//	stream.go         reading the binlog; transactions and resuming within them
//	changes.go        table maps and row events
//	rollback.go       withholding changes that are logged and then rolled back
//	xa.go             withholding XA transactions until their commit
//	statements.go     DDL and other statements in the binlog
//	warnings.go       warnings of changes that have no events
//	catalog.go        which definition a table has at the stream's position
//	takeover.go       definitions from Debezium's schema history, checked against the binlog and the server
//	schema_history.go        the records of that history, and the tables that they describe
//	schema_history_store.go  reading its topic or file
//	database_charset.go  the character set that a new table inherits
//	plan.go           a table's columns, from its definition and its table map
//	types.go          the type mapping
//	unsigned.go       the stop at a BIGINT UNSIGNED that an INT64 cannot hold
//	converters.go     the column converters that Debezium ships
//	temporal.go       dates and times
//	defaults.go       the value that a server stores for a default
//	charsets.go       conversion of text to UTF-8
//	selection.go      listed tables that the user cannot read; copies of tables in the binlog
//	added_tables.go   tables that come to match the lists
//	snapshot.go       the initial snapshot
//	snapshot_order.go whether the tables and the key are still those of a snapshot's position
//	snapshot_xa.go    starting a snapshot while no XA transaction is prepared
//	blocking.go       blocking snapshots
//	foreign_keys.go   the foreign keys, and marks before single changes
//	reselect.go       reading columns for ReselectColumnsPostProcessor
//	scan.go           reading a table in key order; chunks of incremental snapshots
//	schema_events.go  the schema change topic
package mysql
