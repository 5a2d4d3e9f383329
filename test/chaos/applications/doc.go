// Package applications runs Apache Flink and Spring for Apache Kafka on three nodes while the nodes are
// killed. It needs a JDK and Maven, and belongs to the long form.
//
//	go test . -timeout 60m                     all tests
//	go test . -run 'Kills/2.2_POOLING' -keep DIR
//	go test . -apache -skip Restore            the same on Apache Kafka, to tell whose fault a failure is
//
// A driver writes the numbers from 0 up to the topic "input". After each fault it waits until the
// application has caught up. At the end it reads the outputs again with read_committed, and compares them
// with the application's promise. Three runs must show an anomaly, so that a blind check fails: Flink's
// at-least-once sink after a kill, a restore without a margin, and Spring's output with read_uncommitted.
//
// The applications and the poms that pin their versions are in testdata.
//
//	main_test.go           flags and the binary
//	driver_test.go         the cluster, its faults, and the waits for an application
//	writer_test.go         writes the numbers
//	reader_test.go         reads the numbers of a topic
//	promise_test.go        compares an output with a promise
//	java_test.go           installs, compiles and starts an application
//	flink_test.go          Flink's sink through kills of brokers and of the job
//	flink_restore_test.go  Flink's source after a restore of its topic
//	spring_test.go         Spring's transactions, retry topics and dead letters
//	dead_letters_test.go   returning the letters of Connect, Streams, Spring and share groups
package applications
