package client

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/adminconn"
)

// outcomes holds a value or an error for each resource of a response. It has no methods, because
// every package that uses an Admin would compile them again.
type outcomes[K comparable, V any] map[K]outcome[V]

type outcome[V any] struct {
	value V
	err   error
}

func setOutcome[K comparable, V any](o outcomes[K, V], key K, value V, err error) {
	o[key] = outcome[V]{value: value, err: err}
}

// getOutcome returns the outcome of a resource. requestErr is the error of the whole request.
func getOutcome[K comparable, V any](o outcomes[K, V], key K, requestErr error) (V, error) {
	r, ok := o[key]
	switch {
	case requestErr != nil:
		r.err = requestErr
	case !ok:
		r.err = errOmitted
	}
	return r.value, r.err
}

// unknownPartitionGrace is how long a partition may be missing from metadata before that is
// its error. Brokers learn of a new topic or partition shortly after its creation returns.
const unknownPartitionGrace = time.Second

// leaderRequest sends one request about partitions, which are sorted, to their leader.
type leaderRequest[T any] func(ctx context.Context, leader kmsg.Requestor, partitions []TopicPartition) (outcomes[TopicPartition, T], error)

// askLeaders calls send for the leaders of partitions, in parallel, and settles each
// partition alone. One that has no leader or fails with a retriable error is tried again
// with fresh metadata until ctx ends, and then fails with ErrTimeout. The error joins a
// ResourceError for each partition that failed.
func askLeaders[T any](ctx context.Context, engine adminconn.Engine, partitions []TopicPartition, send leaderRequest[T]) (map[TopicPartition]T, error) {
	partitions = sortedPartitionSet(partitions)
	results := leaderCall[T]{engine: engine, send: send, start: time.Now()}.settle(ctx, partitions)
	values := make(map[TopicPartition]T, len(partitions))
	var all refusals
	for _, tp := range partitions {
		value, err := getOutcome(results, tp, nil)
		all.add("partition "+tp.String(), err, "")
		if err == nil {
			values[tp] = value
		}
	}
	return values, all.join()
}

func sortedPartitionSet(partitions []TopicPartition) []TopicPartition {
	return slices.Compact(sorting.SortedFunc(slices.Values(partitions), compareTopicPartitions))
}

// leaderCall is one run of askLeaders.
type leaderCall[T any] struct {
	engine adminconn.Engine
	send   leaderRequest[T]
	start  time.Time
}

// settle owns the results. Requests run in goroutines, so that a frozen leader delays only
// its own partitions, and each reports exactly once.
func (c leaderCall[T]) settle(ctx context.Context, due []TopicPartition) outcomes[TopicPartition, T] {
	results := outcomes[TopicPartition, T]{}
	reports := make(chan outcomes[TopicPartition, T])
	running := 0
	ticker := time.NewTicker(adminconn.RetryPause)
	defer ticker.Stop()
	for ready := true; (len(due) > 0 && ctx.Err() == nil) || running > 0; {
		if ready && len(due) > 0 && ctx.Err() == nil {
			byLeader, unrouted := c.route(ctx, sortedPartitionSet(due))
			for leader, partitions := range byLeader {
				running++
				go func() { reports <- c.ask(ctx, leader, partitions) }()
			}
			due = c.record(ctx, results, unrouted)
			ready = false
			continue
		}
		select {
		case report := <-reports:
			running--
			due = append(due, c.record(ctx, results, report)...)
		case <-ticker.C:
			ready = true
		}
	}
	for _, tp := range due {
		results[tp] = outcome[T]{err: adminconn.TimedOut("the leader", results[tp].err)}
	}
	return results
}

// record stores a report and returns the partitions to try again.
func (c leaderCall[T]) record(ctx context.Context, results, report outcomes[TopicPartition, T]) (again []TopicPartition) {
	for tp, r := range report {
		interrupted := ctx.Err() != nil && errors.Is(r.err, ctx.Err())
		if !interrupted {
			results[tp] = r // otherwise the previous attempt has the better reason
		}
		missing := errors.Is(r.err, errNotInMetadata) && time.Since(c.start) > unknownPartitionGrace
		if missing {
			results[tp] = outcome[T]{err: ErrUnknownTopic}
		} else if interrupted || errors.Is(r.err, errNotInMetadata) || kerr.IsRetriable(r.err) || adminconn.IsUnreachable(r.err) {
			again = append(again, tp)
		}
	}
	return again
}

var errNotInMetadata = errors.New("the partition does not exist")

func (c leaderCall[T]) ask(ctx context.Context, leader int32, partitions []TopicPartition) outcomes[TopicPartition, T] {
	response, requestErr := c.send(ctx, c.engine.Broker(int(leader)), partitions)
	report := make(outcomes[TopicPartition, T], len(partitions))
	for _, tp := range partitions {
		value, err := getOutcome(response, tp, requestErr)
		setOutcome(report, tp, value, err)
	}
	return report
}

// route groups partitions by leader, and returns the reason for each that has none.
func (c leaderCall[T]) route(ctx context.Context, partitions []TopicPartition) (map[int32][]TopicPartition, outcomes[TopicPartition, T]) {
	request := adminconn.MetadataRequest(sorting.Sorted(maps.Keys(byTopic(partitions))))
	metadata, requestErr := request.RequestWith(ctx, c.engine)
	if requestErr != nil {
		metadata = &kmsg.MetadataResponse{}
	}
	topicErrors := map[string]error{}
	leaders := map[TopicPartition]int32{}
	for _, t := range metadata.Topics {
		if t.ErrorCode != kerr.UnknownTopicOrPartition.Code {
			topicErrors[ptr.Value(t.Topic)] = kerr.ErrorForCode(t.ErrorCode)
		}
		for _, p := range t.Partitions {
			leaders[TopicPartition{Topic: ptr.Value(t.Topic), Partition: p.Partition}] = p.Leader
		}
	}
	byLeader := map[int32][]TopicPartition{}
	unrouted := outcomes[TopicPartition, T]{}
	for _, tp := range partitions {
		switch leader, exists := leaders[tp]; {
		case requestErr != nil:
			unrouted[tp] = outcome[T]{err: adminconn.Unsupported(request, requestErr)}
		case topicErrors[tp.Topic] != nil:
			unrouted[tp] = outcome[T]{err: topicErrors[tp.Topic]}
		case !exists:
			unrouted[tp] = outcome[T]{err: errNotInMetadata}
		case leader < 0:
			unrouted[tp] = outcome[T]{err: kerr.LeaderNotAvailable}
		default:
			byLeader[leader] = append(byLeader[leader], tp)
		}
	}
	return byLeader, unrouted
}
