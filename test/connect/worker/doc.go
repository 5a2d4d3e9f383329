// Package worker compares Barnabas's Connect worker with Apache Kafka's, as processes.
//
// With -short it needs no JVM: it compares with testdata/apache.txt, the recorded responses of Apache's
// worker. Without, it also checks the recording against that worker (-rewrite records it again), and
// has a group of Apache's workers taken over, as a whole and one connector at a time.
package worker
