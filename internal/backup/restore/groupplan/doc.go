// Package groupplan restores the offsets and configurations of groups, and changes no topic. NewPlan only reads, and
// Plan.Execute makes the changes. A restored group skips no record that it had not read at its restore point. Package
// restore has the terms.
//
// # Files
//
//	plan.go     options, the plan, and its checks
//	point.go    chooses the restore point of each group
//	offsets.go  works out the offset of one group in one partition, which is called a placement
//	history.go  lowers it in a log that was truncated
//	origin.go   lowers it in a topic that was restored
//	execute.go  sets the configurations and the offsets
package groupplan
