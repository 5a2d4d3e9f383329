// Package adminops holds the administrative procedures that the command-line tools and the web
// console share. It uses only client.Admin, so it works with any Kafka cluster, and prints nothing.
//
// Files:
//
//	offset_reset.go  the scenarios of an offset reset
//	selection.go     the partitions of an offset reset
//	hanging.go       transactions that no coordinator knows
//	topics.go        internal topics; waiting until the brokers show a change
//	service_topics.go  what the topics of services hold
//	replicas.go      the replication factor of a service's topics
//	acl_names.go     the ACL operations of resources and roles
//	acl_checks.go    new ACLs and user names that can never match
//	users.go         changes of SCRAM credentials
//	managed_users.go  the users whose changes the Helm chart would undo
//	partitions.go    the order and the leaders of partitions
//	restoring.go     topics that a restore holds, for which a call would wait
//	standby_groups.go  groups that a standby has closed, for which a call would wait
//	gaps.go          the offsets that restores have left unused, which are no lag
//	errors.go        one error of a call about many resources; refusals
package adminops
