// Package backups is the commands "cluster backup", "cluster restore" and "cluster verify-remote":
// their options and their output. Package clientkit/backup and those below it do the work.
//
// Files:
//
//	backups.go  the commands, and the cluster and stores that they open
//	backup.go   cluster backup
//	restore.go  cluster restore
//	verify.go   cluster verify-remote
package backups
