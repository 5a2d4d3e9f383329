// Package topology checks the topology of a streams group (KIP-1071) and configures it
// against the topics of the cluster. A topology is the value of its record in
// __consumer_offsets. The result tells how many tasks each subtopology has, which
// internal topics must be created, and why the group cannot run yet.
//
// Partition counts and status texts are those of Apache Kafka 4.4, so that either server
// accepts the internal topics that the other created. There are two differences: a topology
// has size limits (check.go), and a malformed one that Apache Kafka answers with
// UNKNOWN_SERVER_ERROR gets STREAMS_INVALID_TOPOLOGY with the reason.
//
// All functions are pure and do not change their arguments. Results share slices with the
// arguments, so neither may be changed afterward. The package does not create topics and
// does not know members or access rights.
//
// Invariants of a Configured that has subtopologies:
//
//  1. A subtopology has one task for each partition of its largest input topic.
//  2. A changelog topic of one subtopology has a partition for each of its tasks.
//  3. Each internal topic exists with the configured partition count, or is in Create.
//
// Files:
//
//	topology.go     conversion from a request, comparison, the required topics
//	check.go        the checks that need no metadata, and the size limits
//	configure.go    Configure and its result
//	repartition.go  partition counts of repartition topics
//	copartition.go  topics that must have the same partition count
package topology
