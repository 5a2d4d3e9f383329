// Package backupservice has the commands "barnabas backup", which runs the rounds of package
// internal/backup, and "barnabas standby", which runs the follower of package internal/backup/standby.
// Each runs until it is stopped, and reports its state in its log and over HTTP.
//
// One goroutine runs the rounds or the follower. Requests read only their Status, so a failing cluster or
// store never delays them. Only a login with Kafka's credentials needs the cluster.
//
// Files:
//
//	service.go          Run, the backup's routes and readiness, and opening the cluster and the store
//	config.go           the backup's properties, and those that both share
//	authentication.go   the listener, and Kafka's logins at it
//	log.go              what a round adds to the log
//	report.go           the backup's document at /status, and what counts as a problem
//	metrics.go          the backup's metrics
//	standby.go          RunStandby, the standby's properties, routes and readiness
//	standby_report.go   the standby's document at /status, and what counts as a problem
//	standby_source.go   its problems about the old cluster after a promotion
//	standby_metrics.go  the standby's metrics
package backupservice
