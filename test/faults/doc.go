// Package faults compares the tools and the client package with Apache Kafka's tools and Java
// client while a three-node cluster has a fault. The cluster is Barnabas for both.
//
// Every call of the table runs in every situation, on a topic and a group of its own. Its
// outcome is the exit code, the kind of error, normalized standard output, and what the topic
// and the group hold afterwards. testdata holds Apache Kafka's outcomes, so the default run
// needs no JVM:
//
//	go test .                   Barnabas against the recording
//	go test . -apache           Apache Kafka against the recording
//	go test . -apache -rewrite  record again
//
// A call names the request at which the fault strikes. A proxy before each broker holds that
// request until all calls have arrived at theirs, so no step depends on time.
//
// Files:
//
//	calls_test.go        the table of calls
//	differences_test.go  the deliberate differences, with their reasons
//	situations_test.go   the faults
//	faults_test.go       runs the table and compares
//	cluster_test.go      prepares topics and groups, and reads their final state
//	proxy_test.go        holds a request or loses its response
//	outcome_test.go      normalizes output; the format of the recording
//	scripts_test.go      drives Producer, Consumer and Admin
//	apache_test.go       runs Apache Kafka's side in one JVM (java/Runner.java)
//	group_tools_test.go  with -apache: both tools of share and streams groups on both servers
package faults
