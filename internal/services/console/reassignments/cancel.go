package reassignments

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/httpd"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/services/console/backend"
)

// maxRemembered bounds the moves that a session remembers.
const maxRemembered = 10 * maxMoves

type runningMoves = map[client.TopicPartition]client.PartitionReassignment

// Cancel names one partition, or with All every running reassignment.
type Cancel struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	All       bool   `json:"all"`
	// Seen goes with All and If-Match, and is Status.Moves. Those moves may have ended since, but no other may have begun.
	Seen []backend.Basis `json:"seen"`
}

func moveBasis(p client.TopicPartition, move client.PartitionReassignment) backend.Basis {
	return backend.BasisOf([]any{p.Topic, p.Partition, move.Replicas, move.Adding, move.Removing})
}

// moveBases returns the bases of the running moves together with others, sorted and distinct.
func moveBases(running runningMoves, others ...backend.Basis) []backend.Basis {
	bases := append([]backend.Basis{}, others...)
	for p, move := range running {
		bases = append(bases, moveBasis(p, move))
	}
	sorting.Sort(bases)
	return slices.Compact(bases)
}

// selected returns the partitions to cancel, if their moves are those that the user saw.
func (body Cancel) selected(r *backend.Request, running runningMoves) ([]client.TopicPartition, error) {
	p := client.TopicPartition{Topic: body.Topic, Partition: body.Partition}
	move, moving := running[p]
	switch {
	case body.All && len(running) > 0:
		return adminops.SortedPartitions(running), r.Require(backend.BasisOf(moveBases(running, body.Seen...)), "The list of reassignments")
	case moving:
		return []client.TopicPartition{p}, r.Require(moveBasis(p, move), "The reassignment of "+p.String())
	}
	return nil, httpd.Errorf(409, "The reassignment has already ended.")
}

func cancel(r *backend.Request, body Cancel) (any, error) {
	running, err := r.Admin.ListPartitionReassignments(r.Context())
	if err != nil {
		return nil, err
	}
	partitions, err := body.selected(r, running)
	if err != nil {
		return nil, err
	}
	risks, err := balance.CheckRedundancy(r.Context(), r.Admin, balance.Cancellations(running, partitions))
	if err != nil {
		return nil, err
	}
	if len(risks) > 0 {
		return nil, refuse("cancelled", &risks[0])
	}
	outcome := r.Admin.CancelPartitionReassignments(r.Context(), partitions...)
	if err := adminops.ErrorOtherThan(outcome, kerr.NoReassignmentInProgress); err != nil {
		return nil, err
	}
	cancelled := withoutFailed(partitions, outcome)
	if len(cancelled) == 0 {
		return nil, httpd.Errorf(409, "The reassignment has already ended.")
	}
	return nil, errors.Join(restoreOrder(r, running, cancelled), releaseAfterCancel(r))
}

// withoutFailed returns the partitions that err does not name, and none if it concerns them all.
func withoutFailed(partitions []client.TopicPartition, err error) []client.TopicPartition {
	for _, part := range adminconn.SplitErrors(err) {
		failed, ok := errors.AsType[*client.ResourceError](part)
		if !ok {
			return nil
		}
		partitions = slices.DeleteFunc(partitions, func(p client.TopicPartition) bool { return failed.Resource == "partition "+p.String() })
	}
	return partitions
}

// restoreOrder gives cancelled partitions their previous order of replicas where that is known. No data moves.
func restoreOrder(r *backend.Request, running runningMoves, cancelled []client.TopicPartition) error {
	targets := map[client.TopicPartition][]int32{}
	for _, p := range cancelled {
		order, _ := backend.State[startedMoves](r.Session).afterCancel(p, running[p])
		if !slices.Equal(order, without(running[p].Replicas, running[p].Adding)) {
			targets[p] = order
		}
	}
	if len(targets) == 0 {
		return nil
	}
	if err := r.Admin.AlterPartitionReassignments(r.Context(), targets, client.ReassignmentOptions{}); err != nil {
		return fmt.Errorf("the reassignment was cancelled, but the order of the replicas was not restored: %w", err)
	}
	return nil
}

// releaseAfterCancel succeeds for a user who may not change configurations. The page shows what stays.
func releaseAfterCancel(r *backend.Request) error {
	err := adminops.ErrorOtherThan(runner(r).Release(r.Context()), client.ErrClusterAuthorization, client.ErrTopicAuthorization)
	if err != nil {
		return fmt.Errorf("the reassignment was cancelled, but its throttle was not removed: %w", err)
	}
	return nil
}

// startedMoves holds the moves that a session has started. The controller overwrites the order of a
// partition's replicas when a move begins, so nothing else knows it.
type startedMoves struct {
	mu    sync.Mutex
	moves map[client.TopicPartition]Move
}

func (s *startedMoves) remember(moves []Move) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.moves == nil || len(s.moves)+len(moves) > maxRemembered {
		s.moves = map[client.TopicPartition]Move{}
	}
	for _, m := range moves {
		s.moves[client.TopicPartition{Topic: m.Topic, Partition: m.Partition}] = m
	}
}

// afterCancel returns the replicas that a cancellation leads to, and whether that is known to be their previous order.
func (s *startedMoves) afterCancel(p client.TopicPartition, move client.PartitionReassignment) (replicas []int32, previous bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	started := s.moves[p]
	remaining := without(move.Replicas, move.Adding)
	sameTarget := slices.Equal(started.To, without(move.Replicas, move.Removing))
	sameOrigin := len(started.From) == len(remaining) && len(without(remaining, started.From)) == 0
	if sameTarget && sameOrigin {
		return started.From, true
	}
	return remaining, len(remaining) == 1
}

func without(ids, excluded []int32) []int32 {
	return slices.DeleteFunc(append([]int32{}, ids...), func(id int32) bool { return slices.Contains(excluded, id) })
}
