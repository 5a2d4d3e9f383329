// Package updater replaces the outdated pods of the Helm chart's StatefulSets, one at a time.
//
// The StatefulSets have the strategy OnDelete. Kubernetes' own rolling update does not coordinate
// two StatefulSets, and under the policy Parallel it stops a pod while another is down. The updater
// stores nothing. A pod's readiness says that its node has caught up since its start, and before
// each eviction the nodes' admin listeners say whether they are still in sync.
//
// The package also has the locator, an init container that finds a pod's rack and outside address. Its
// termination message reports them, so the updater can replace a pod whose Service has another address.
//
// The updater costs one more pod with a Role, and needs no Kafka credentials. These alternatives were rejected:
//
//   - minReadySeconds is a timer, and some versions of Kubernetes ignore it for parallel pods.
//   - A readiness probe that fails whenever a node is out of sync would let load take all nodes out of the Service
//     at once.
//   - A preStop hook that waits is ended by the grace period, and cannot tell an update from a shutdown of all
//     nodes.
//   - A Helm hook does not run for kubectl rollout restart.
//   - Lowering the update's partition cannot replace a failed pod with a low ordinal first, and Helm owns the
//     field.
//   - The policy OrderedReady cannot start a cluster, because voters need each other to become ready.
//
// The package does not use k8s.io/client-go, because every command pays for a linked library.
//
// Invariants:
//
//  1. A ready pod is stopped only while all pods are ready, and only by an eviction. The disruption
//     budget therefore serializes it with node drains and with a second updater.
//  2. A pod that is not ready is replaced only if no updated pod is waiting to become ready, or if the
//     quorum cannot have a majority without it. A bad revision therefore stops after one pod.
//  3. A node that is in sync is not stopped while another reports that it is not. A node that is out
//     of sync is stopped if it is the only one, or if several outdated ones stay so for outOfSyncTimeout.
//
// Files:
//
//	updater.go     the loop and its readiness page
//	plan.go        the choice of the next pod
//	nodes.go       the requests to the nodes
//	locations.go   the comparison of the pods' locations with their Services
//	locator.go     the init container, and what it stores
//	locator_query.go  its settings and requests
//	kubernetes.go  the requests to the API server
package updater
