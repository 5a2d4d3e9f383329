// Package workload has the franz-go clients that run during faults, and the audits that
// compare what they were promised with what the cluster holds in the end. A client is a
// function that works until its context ends, and returns an error only for a result that
// no fault excuses.
//
//	client.go       client options and the values of records
//	pipeline.go     a consume-transform-produce application, and its idempotent producer
//	transformer.go  its transactional group members
//	audit.go        its observers, and the final read for package history
//	probe.go        tests whether a new producer can write
//	reread.go       reads old records of tiered topics
//	table.go        updates and deletes the keys of a compacted topic
//	churn.go        creates, writes and deletes topics
//	ledger.go       writes to a topic with unclean elections
//	queue.go          a share group: its producer, its observer and its audit
//	queue_member.go   its members
//	queue_session.go  their fetches and acknowledgements
package workload
