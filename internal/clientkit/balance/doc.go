// Package balance reads where a cluster's replicas are, and runs the plans of package plan. It
// uses ordinary Kafka requests, so it works with any KRaft cluster.
//
// A run keeps no state outside the cluster. Running reassignments are known to the controller,
// a new plan continues from their targets, and the throttles of a run can be recognized by
// their form (see throttle.go). Any later run can therefore finish an interrupted one.
//
// Invariants:
//
//  1. A reassignment starts only after its throttle is in place.
//  2. A partition is reassigned only if it still has the replicas that the plan saw.
//  3. A throttle that something else set is never changed or removed.
//  4. No change is sent that is known to leave acknowledged records on fewer replicas than before
//     and than min.insync.replicas, unless it lowers the replication factor.
//
// Files:
//
//	state.go     State: brokers, partitions and sizes, and the planner's input
//	tiered.go    the bytes that new replicas of tiered topics do not copy
//	throttle.go  setting, recognizing and removing throttles
//	run.go       Runner: a plan in bounded batches, with progress
//	finish.go    verification, preferred elections and cancellation
//	redundancy.go  which changes of an assignment delete copies that are needed
//	submit.go    starting moves without waiting for them, for the console
package balance
