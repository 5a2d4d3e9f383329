// Package clientkit holds what the tools and services share on top of package client. It works against any
// Kafka.
//
//	adminops     offset resets, hanging transactions, and reports of why something is stuck
//	balance      plans and runs a rebalance or a drain
//	doctor       checks a cluster from the outside
//	expression   filter expressions on records
//	groupadmin   describes share and streams groups, and changes the offsets of share groups
//	groupmember  a member of a classic group of any protocol type
//	recordtext   keys and values as text, and back
//	schemacopy   copies schemas with their ids from one registry to another
//	topicfit     whether a record suits a topic's partitioner, encoding and retention
//	topictable   follows a compacted topic
package clientkit
