// Package apply makes the changes that a restore and a standby both make in a cluster: it creates and deletes ACLs,
// sets quotas, and raises log starts. Its callers decide what is wanted. Package importer appends their batches.
package apply
