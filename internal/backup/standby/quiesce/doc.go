// Package quiesce finds out whether the clients of a cluster have stopped, and keeps them from starting again.
// A planned promotion uses it for its source. It knows nothing about backups and standbys.
//
// # Terms
//
//   - A denial is an ACL that denies all users WRITE on a topic, or READ on a group, which joining and committing need.
//     It leaves reading without a group alone, and never applies to a super user.
//   - A pause is the time between two writes to a topic, or between two commits of a group.
//
// # Ownership
//
// An Activity belongs to one goroutine. Everything else is a value or a function.
//
// # Files
//
//	support.go   whether a cluster can deny writes, and whether that would stop its clients
//	denial.go    the ACLs, their effect, and the command that removes them
//	activity.go  the times of recent writes, and how long a silence must last
//	history.go   finds those times in the logs
package quiesce
