// Package expression evaluates a user's condition on a record. The language is CEL, the Common
// Expression Language; docs/console/searching.md lists what differs from the standard.
//
// The library parses and interprets. This package supplies the values, which are read from JSON text
// only as far as the expression needs them, and the operators on numbers, which are exact. It knows
// nothing of Kafka's clients or of how bytes become JSON.
//
// Every user of the console can write an expression, and it runs on the server for a million records at a time. CEL
// suits that, because it has no recursion and no I/O, and accepts values that are read on demand. But its doubles
// would round decimals and identifiers of 64 bits, and its cost tracker cannot see the work of such values, so the
// numbers and the meter are this package's own.
//
// gojq was rejected because it cannot bound memory, as "x" * 300000000 shows. It also rounds long decimals, and
// needs each record as Go maps. Evaluating common forms without the interpreter was rejected too: on JSON records
// of 200 to 1,000 bytes, it made a search only 1.0 to 1.3 times as fast, and up to 1.8 times with exists().
//
// Invariants:
//
//  1. All work and memory of an evaluation is charged to one meter, in proportion to its size and
//     before any large part of it is spent. An evaluation ends with ErrTooCostly when the meter is empty.
//  2. No number passes through floating point.
//  3. An expression can call only the functions in functions.go, and none of them reads the
//     environment, a file or the clock.
//
// Files:
//
//	program.go       a compiled expression, its variables and its meter
//	compile.go       parsing, the limits of an expression, and its rewriting
//	functions.go     operators and functions
//	number.go        exact numbers
//	time.go          times in strings
//	typed_string.go  strings that a schema declares as integers, timestamps or durations
//	pattern.go       regular expressions and their limit
//	value.go         JSON values as CEL values
//	equal.go         equality, also of two JSON texts
//	errors.go        the errors of an evaluation
package expression
