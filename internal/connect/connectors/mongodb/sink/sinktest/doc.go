// Package sinktest holds the inputs on which the MongoDB sink is compared with the Java connector.
// test/connect/mongosink runs both on a server, and records the Java connector's statements for the sink's own tests.
//
// Files:
//
//	case.go   a case, and its records
//	cases.go  the cases
package sinktest
