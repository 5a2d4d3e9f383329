// Package generator makes random values of an Avro schema, in Avro's binary encoding. It follows
// the arg.properties annotations of Confluent's avro-random-generator, and draws numbers as that
// library does, so that a seed gives the same values there, except in a schema with a regex.
//
// It does no I/O. A Generator belongs to one goroutine. Its whole state is the Random that the
// caller passes and the positions of its iterations, so a caller can store it and resume exactly.
//
// New checks all annotations and the size of the largest possible value, so generating cannot fail.
// No error or warning repeats a value of the schema or of an options file.
//
// Files:
//
//	generator.go   Generator, and the limits
//	compiler.go    the choice of a rule for each type, and records, unions, arrays and maps
//	annotation.go  reading arg.properties
//	numbers.go     booleans, numbers and decimals
//	text.go        strings, bytes and fixed
//	regex.go       strings that match a regular expression
//	iteration.go   sequences
//	options.go     lists of values, in the schema or in a file
//	random.go      the algorithm of java.util.Random
package generator
