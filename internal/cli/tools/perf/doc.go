// Package perf implements the tools producer-perf-test, consumer-perf-test,
// share-consumer-perf-test and e2e-latency.
package perf
