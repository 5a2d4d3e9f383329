// Package herder decides which connectors and tasks run on a Connect worker, and serves the
// operations of the REST API. A Runner runs the code of connectors. A standalone worker is a
// group of one whose topics are in memory. docs/design/connect.md describes the design.
//
// One goroutine, the loop, owns the membership and the set of jobs. After every event it compares
// what runs with what should run, and it never waits for Kafka or a connector. Each job has its
// own goroutine. Requests run on their callers' goroutines.
//
// Invariants:
//
//  1. The worker joins only when no job is stopping, so it reports every job that still runs.
//  2. A task starts only under an assignment that was computed after its commit record. Every
//     member that had read the record before it joined has stopped the previous tasks by then.
//  3. A job starts only when its predecessor on this worker has ended.
//  4. A worker that has lost its membership stops all jobs and is not the leader.
//  5. Only the leader writes to the config topic, one decision at a time, each based on the whole
//     topic. With exactly-once support it fences earlier leaders before it reads. A log level is
//     the one record that any worker may write.
//  6. With exactly-once support a task creates its producer only after a fencing record that
//     follows its commit record (KIP-618).
//  7. Without exactly.once.source.support, a group has transactions only by a decision in the config topic,
//     which a worker writes only into an empty one.
//  8. For a user who is no administrator, only its own connectors exist. That is decided by the same
//     snapshot from which a response or a write is made.
//  9. What outlives a connector under its name reaches another owner only if an administrator hands it over.
//
// Files:
//
//	api.go        Herder and its results
//	config.go     settings and their defaults
//	errors.go     errors of requests
//	runner.go     what the herder needs from the task runtime
//	adapter.go    the task runtime as a Runner
//	worker.go     start, stop and the state that requests share with the loop
//	topics.go     creating and checking the internal topics
//	decision.go   whether the sources of a new group are exactly-once
//	loop.go       starting and stopping jobs
//	group.go      joining the group and applying assignments
//	assignor.go   the leader's side of a rebalance
//	job.go        a running connector or task
//	leader.go     writes to the config topic, and the leader's background work
//	fencing.go    rounds of zombie fencing
//	peer.go       signed requests between workers
//	queries.go    requests that read
//	local.go      what runs on this worker, for metrics
//	configure.go  requests that create connectors or change their configurations
//	changes.go    other requests that change connectors
//	ownership.go  who sees a connector, and the keys that name its owner
//	limits.go     how much one owner can create
//	successor.go  a new connector with the name of a deleted one
package herder
