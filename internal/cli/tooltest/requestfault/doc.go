// Package requestfault tests that a command which changes a cluster never reports a success that it
// has not had. It runs the command through a proxy once to learn its requests. Then it runs it again
// for each request and each way to fail it, always on fresh state. Each time, the command must either
// print an error and exit with a code other than 0, or leave the cluster in the wanted state.
//
// A request is named by its API, or its HTTP method, and its occurrence: "CreatePartitions 2". So the
// order among different APIs does not matter. How often a command polls depends on timing, so a run may
// end before the request that was to fail. Such a run must succeed, and each row names the requests that
// must really have been failed.
//
// The tables are in the tests of the commands. They leave out the clones of Apache Kafka's tools, some
// of which exit with 0 after a failure, as their originals do.
//
// Files:
//
//	table.go    rows, and the rule that each run must follow
//	proxy.go    the faults, and the choice of the request that fails
//	kafka.go    the proxy in front of brokers
//	refusal.go  the response of a broker that fails a request
//	http.go     the proxy in front of a registry or a Connect worker
package requestfault
