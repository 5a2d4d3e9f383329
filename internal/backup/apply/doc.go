// Package apply makes the changes that a restore and a standby both make in a cluster: it imports records, raises
// log starts and producer ids, creates and deletes ACLs, and sets quotas. Its callers decide what is wanted, and pass
// that as data.
package apply
