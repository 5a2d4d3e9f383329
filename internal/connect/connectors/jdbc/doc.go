// Package jdbc holds the source and sink connectors that stand in for Confluent's JDBC connectors on
// PostgreSQL, MySQL and MariaDB, and the sink that stands in for Debezium's. The two sinks share their task and
// differ in how they make a plan. docs/connect/jdbc.md and jdbc-debezium.md describe them for users.
//
// Nothing here depends on the server. That is behind dialect.Dialect and dialect.Conn.
//
// Invariants:
//
//  1. Identifiers are quoted and values are bound. The one exception is a column's default in
//     DDL, which no server lets a client bind; see dialect.Dialect.ColumnDefault.
//  2. A source marks an offset only after it has added every row up to it. Rows may share an
//     offset, so that is when a row with a later one appears, or the result ends without a limit cutting them.
//  3. A source never reads the database clock's current tick, in which rows may still be written,
//     nor beyond the time that a PostgreSQL standby has replayed.
//  4. A sink writes records in their order, and a write succeeds only when its transaction has committed.
//  5. With an offsets table, rows and offsets change in one transaction, and only from the offsets
//     that this task last saw. The offsets pass no record that waits for a related row.
//  6. A truncate event takes effect after all earlier records and before all later ones, in a transaction of its own.
//  7. Debezium's sink stops, whatever errors.tolerance says, at a record that it cannot write, unless it has a dead letter queue.
//  8. A refusal is certain only if no other row and no change of the catalog could explain it.
//  9. A sink rounds a value only if the worker allows and counts it. Keys that the table stores as one value are one key
//     to a statement, to an update or delete, and to the order of records.
//  10. A row of the default offsets table counts only while the group's offset has the sink's mark.
//  11. A sink that mirrors by key drops no delete, and Debezium's sink no truncation, unless its key is set.
//  12. A source reads up to a value only when the transactions that were open after it saw that value have ended,
//     as far as the server shows them.
//
// A sink checks each value against its column's
// type, and each transaction confirms those types after its writes.
//
// Files:
//
//	plugins.go          the plugins, the keys that all have, and the choice of the dialect
//	names.go            names of tables
//	source_config.go    the source's keys
//	source_planner.go   finding tables and dividing them among tasks
//	source.go           the source task
//	source_cursor.go    the position in a table, its query and its offset
//	source_fence.go     waiting for open transactions
//	source_uncommitted.go  finding their rows on MySQL
//	source_history.go   noticing a failover, a restore or ids that restart
//	source_groups.go    rows that share an offset, and limits
//	source_replica.go   the lag of a replica
//	source_unread.go    reporting listed tables that are not read
//	source_types.go     from columns to schemas and values
//	sink_config.go      the sink's keys
//	sink.go             the sink task: batches and transactions
//	sink_plan.go        from a record's schemas to a table's columns
//	sink_ddl.go         creating and altering tables
//	sink_keys.go        keys that match another row, several rows or none
//	sink_row_key.go     which row a record changes
//	sink_foreign_keys.go  which rows a record refers to, for package foreignkey
//	sink_key_change.go  a change of a parent's primary key
//	sink_overtaken.go   inserts that a restart repeats in a table that refers to itself
//	sink_planner.go     one task for tables with cascading foreign keys
//	sink_matched.go     reporting records that change more or less than they say
//	sink_zero.go        a 0 for an AUTO_INCREMENT column
//	sink_statements.go  batched statements
//	sink_types.go       from schemas to formats
//	sink_round.go       whether a column may round a value
//	sink_errors.go      classifying a refusal, and naming its field
//	sink_offsets.go     the offsets table
//	sink_default_offsets.go  the default offsets table, and resets of the consumer group
//	sink_undecided.go   stopping at a delete or truncation for which no key is set
//	debezium_config.go  the keys of Debezium's sink
//	debezium_event.go   what a record asks for, and of which table
//	debezium_plan.go    its fields and primary key
//	debezium_truncate.go  emptying a table
package jdbc
