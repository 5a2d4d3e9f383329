// Package groupscript plays scripts of command lines for the tools of share groups and streams
// groups, and compares their output with what Apache Kafka 4.4's tools printed on Apache Kafka.
// The tests of the tools play them with Barnabas's tools on Barnabas. test/faults plays the other
// three combinations, and records them.
//
// The lines of a script are:
//
//	# text        a comment
//	@ action      prepares the cluster; see Stage.act
//	$ tool args   a command line without --bootstrap-server; DIR is the directory of "@ file"
//	| text|       a line of its standard output
//	! text        a line that its standard error contains
//	= code        its exit code
//
// Files:
//
//	script.go  reads, plays and records a script
//	stage.go   the actions: topics, members and offsets
package groupscript
