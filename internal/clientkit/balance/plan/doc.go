// Package plan decides which replicas to move to balance a cluster or to empty brokers. It is
// pure: the same brokers and partitions give the same plan, in whatever order they are listed.
//
// A plan has these goals. A later one never compromises an earlier one.
//
//  1. No replica stays on a drained broker, and no replication factor changes.
//  2. The replicas of each partition are spread as evenly as possible over the racks.
//  3. The numbers of replicas on the brokers are as even as possible.
//  4. No plan that reaches goals 1 to 3 copies fewer replicas.
//  5. Brokers hold similar numbers of bytes. This is a heuristic, and the only reason for
//     copying more replicas than goal 4 allows. Options.SizeTolerance turns it on.
//  6. The numbers of preferred leaders are as even as possible, with the fewest changes.
//
// "As even as possible" means the least sum of squares. Goals 3, 4 and 6 are minimum-cost flow
// problems and are solved exactly, on a graph with one vertex per broker.
//
// Files:
//
//	plan.go      the input, the result, and Make
//	holdings.go  which broker holds which unit
//	level.go     evening out counts along cheapest paths
//	replicas.go  goals 1 to 4
//	sizes.go     goal 5
//	leaders.go   goal 6
//	grow.go      Grow, a separate plan that only raises replication factors
package plan
