// Package dbtest lets the tests of the database connectors run without a database server.
//
// A Server speaks the protocol of PostgreSQL or MySQL on a loopback port, and runs the SQL that the
// connectors generate on tables in memory. A test supplies the responses to catalog queries, the
// replication stream and failures through a Handler. A transaction sees the tables as they were at
// its start. There are no locks, so only one transaction may write at a time.
//
//	server.go      connections, sessions and transactions
//	postgres.go    PostgreSQL's protocol
//	mysql.go       MySQL's protocol
//	statement.go   SELECT, INSERT, UPDATE, DELETE, TRUNCATE, CREATE TABLE and ALTER TABLE
//	expression.go  tokens, conditions and the order of values
//	task.go        a source task that can be resumed at each of its marks
package dbtest
