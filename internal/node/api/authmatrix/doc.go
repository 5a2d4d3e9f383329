// Package authmatrix holds only tests. They send every served API to a node as users with
// different permissions, and compare the outcomes with a recording of Apache Kafka.
//
// There is one user with no permission, one with all, and for each permission one who has
// only that and one who is denied only that. TestAuthorizationRecordings in test/oracle runs
// the same tests against Apache Kafka, and rewrites the recordings with -record-acls.
//
// Files:
//
//	cluster_test.go    the node, its users and the resources that requests name
//	rows_test.go       the requests
//	rows_sharefetch_test.go  those of share sessions
//	rows_sharegroups_test.go  those of share group members and administrators
//	streams_test.go    those of streams groups
//	matrix_test.go     the matrix, and the test that every API has a row
//	mutation_test.go   disables one authorization check at a time
//	restore_test.go    the keys of a restore, which Apache Kafka lacks
//	acls_test.go       validation of ACL requests, filters and single decisions
//	cve_test.go        published vulnerabilities, and the log of denials
package authmatrix
