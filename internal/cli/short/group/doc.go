// Package group is the command "barnabas group". It finds out the type of each group, so the same
// command lines serve classic, consumer, share and streams groups.
//
// Files:
//
//	group.go        the declaration; what the subcommands read from the cluster
//	list.go         list
//	describe.go     describe
//	lag.go          the total lag of describe, and its warnings
//	seek.go         seek
//	destination.go  where a seek leads
//	delete.go       delete
package group
