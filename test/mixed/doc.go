// Package mixed tests clusters in which Apache Kafka 4.4 and Barnabas nodes run side by side.
//
//	go test -timeout 20m .                    both kinds of quorum
//	go test -run 'TestRollingReplacement/dynamic' .
//
// Files:
//
//	replace_test.go  nodes are replaced one at a time, and back
//	guide_test.go    the migration guide, step by step and back
//	deposed_test.go  what a replaced coordinator that is cut off responds, on both servers
//	repair_test.go   Barnabas repairs its replicas from Apache Kafka
//	load_test.go     the clients that run meanwhile, and what they must have seen
//	secure_test.go   TLS, SCRAM, ACLs, tokens and quotas in a mixed cluster and after a takeover
package mixed
