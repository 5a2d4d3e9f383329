// Package mongosink tests the MongoDB sink with real servers: beside the Java connector, against the
// server's errors, and with workers and members of a replica set that are killed and frozen.
package mongosink
