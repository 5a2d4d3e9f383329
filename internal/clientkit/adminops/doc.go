// Package adminops holds the administrative procedures that the command-line tools and the web
// console share. It uses only client.Admin, so it works with any Kafka cluster, and prints nothing.
//
// Files:
//
//	offset_reset.go  the scenarios of an offset reset
//	hanging.go       transactions that no coordinator knows
//	acl_names.go     the ACL operations of resources and roles
//	partitions.go    the order of partitions
//	errors.go        one error of a call about many resources
package adminops
