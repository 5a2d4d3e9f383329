package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/adminconn"
)

// TransactionListing is a transactional.id in a list.
type TransactionListing struct {
	TransactionalID string
	ProducerID      int64
	State           string // such as "Ongoing", "CompleteCommit"
	Coordinator     int32
}

// TransactionFilter selects transactional ids. A field that is not set allows every value.
type TransactionFilter struct {
	States      []string
	ProducerIDs []int64
	// LongerThan selects transactions that began more than this long ago (Kafka 3.8).
	LongerThan *time.Duration
	// IDPattern is an RE2 expression that the whole transactional id matches (Kafka 4.1).
	IDPattern string
}

// ListTransactions lists the transactional ids that the filter selects, in the order of the brokers'
// responses (listTransactions). If a broker fails, it returns the ids of the others with the error.
// A filter that a broker is too old for is ErrUnsupportedVersion.
func (a *Admin) ListTransactions(ctx context.Context, filter TransactionFilter) ([]TransactionListing, error) {
	listed, err := callAllBrokers(ctx, a, filter.listAt)
	return distinctBy(listed, func(t TransactionListing) string { return t.TransactionalID }), err
}

func (f TransactionFilter) listAt(ctx context.Context, broker brokerRoute) (listed []TransactionListing, err error) {
	request := kmsg.NewPtrListTransactionsRequest()
	request.StateFilters, request.ProducerIDFilters = f.States, f.ProducerIDs
	if f.LongerThan != nil {
		request.DurationFilterMillis = max(f.LongerThan.Milliseconds(), 0)
	}
	if f.IDPattern != "" {
		request.TransactionalIDPattern = &f.IDPattern
	}
	response, err := request.RequestWith(ctx, broker)
	switch {
	case err != nil:
		return nil, err
	case f.LongerThan != nil && response.Version < 1:
		return nil, fmt.Errorf("%w: the broker cannot filter transactions by duration", ErrUnsupportedVersion)
	case f.IDPattern != "" && response.Version < 2:
		return nil, fmt.Errorf("%w: the broker cannot filter transactions by pattern", ErrUnsupportedVersion)
	case len(response.UnknownStateFilters) > 0:
		return nil, fmt.Errorf("%w: unknown transaction states %q", kerr.InvalidRequest, response.UnknownStateFilters)
	}
	for _, t := range response.TransactionStates {
		listed = append(listed, TransactionListing{t.TransactionalID, t.ProducerID, t.TransactionState, broker.ID})
	}
	return listed, kerr.ErrorForCode(response.ErrorCode)
}

// TransactionDescription is the state of a transactional.id.
type TransactionDescription struct {
	TransactionListing
	ProducerEpoch int16
	Timeout       time.Duration
	Started       time.Time // zero when no transaction is open
	Partitions    []TopicPartition
}

// DescribeTransactions describes transactional ids (describeTransactions).
// TRANSACTIONAL_ID_NOT_FOUND.
func (a *Admin) DescribeTransactions(ctx context.Context, ids ...string) (described map[string]TransactionDescription, err error) {
	return callCoordinators(ctx, a, transactionKey, ids, describeTransactions)
}

func describeTransactions(ctx context.Context, coordinator brokerRoute, ids []string) (outcomes[string, TransactionDescription], error) {
	request := kmsg.NewPtrDescribeTransactionsRequest()
	request.TransactionalIDs = ids
	response, err := request.RequestWith(ctx, coordinator)
	if err != nil {
		return nil, err
	}
	results := outcomes[string, TransactionDescription]{}
	for _, t := range response.TransactionStates {
		partitions := map[string][]int32{}
		for _, topic := range t.Topics {
			partitions[topic.Topic] = append(partitions[topic.Topic], topic.Partitions...)
		}
		d := TransactionDescription{
			TransactionListing: TransactionListing{t.TransactionalID, t.ProducerID, t.State, coordinator.ID},
			ProducerEpoch:      t.ProducerEpoch,
			Timeout:            time.Duration(t.TimeoutMillis) * time.Millisecond, Partitions: flat(partitions),
		}
		if t.StartTimestamp >= 0 {
			d.Started = time.UnixMilli(t.StartTimestamp)
		}
		setOutcome(results, t.TransactionalID, d, kerr.ErrorForCode(t.ErrorCode))
	}
	return results, nil
}

// ProducerState is what a partition knows of a producer.
type ProducerState struct {
	TopicPartition
	ProducerID       int64
	ProducerEpoch    int16
	LastSequence     int32
	LastTimestamp    time.Time
	CoordinatorEpoch int32
	// TransactionStart is the first offset of its open transaction in the partition, or -1.
	TransactionStart int64
}

// DescribeProducers describes the producers of partitions as their leaders know them, sorted by
// partition and producer id (describeProducers). The errors are those of ListOffsets.
func (a *Admin) DescribeProducers(ctx context.Context, partitions ...TopicPartition) (producers []ProducerState, err error) {
	producers, err = a.DescribeProducersOn(ctx, -1, partitions...)
	sorting.SortFunc(producers, func(x, y ProducerState) int {
		return cmp.Or(compareTopicPartitions(x.TopicPartition, y.TopicPartition), cmp.Compare(x.ProducerID, y.ProducerID))
	})
	return producers, err
}

// DescribeProducersOn is DescribeProducers for the replicas on one broker, or on the leaders if
// broker is negative. It keeps the producers of a partition in the order of the response.
func (a *Admin) DescribeProducersOn(ctx context.Context, broker int32, partitions ...TopicPartition) (producers []ProducerState, err error) {
	if len(partitions) == 0 {
		return nil, nil
	}
	partitions = sortedPartitionSet(partitions)
	var found map[TopicPartition][]ProducerState
	err = a.call(ctx, "describeProducers", func(ctx context.Context) (err error) {
		if broker >= 0 {
			found, err = describeReplicaProducers(ctx, a.conn.ToNode(broker), partitions)
			return err
		}
		found, err = askLeaders(ctx, a.engine, partitions, func(ctx context.Context, leader kmsg.Requestor, partitions []TopicPartition) (outcomes[TopicPartition, []ProducerState], error) {
			return describeProducers(ctx, leader, partitions)
		})
		return err
	})
	for _, tp := range partitions {
		producers = append(producers, found[tp]...)
	}
	return producers, err
}

func describeReplicaProducers(ctx context.Context, broker kmsg.Requestor, partitions []TopicPartition) (map[TopicPartition][]ProducerState, error) {
	results, err := describeProducers(ctx, broker, partitions)
	if err != nil {
		return nil, err
	}
	found := map[TopicPartition][]ProducerState{}
	var all refusals
	for _, tp := range partitions {
		found[tp], err = getOutcome(results, tp, nil)
		all.add("partition "+tp.String(), err, "")
	}
	return found, all.join()
}

func describeProducers(ctx context.Context, broker kmsg.Requestor, partitions []TopicPartition) (outcomes[TopicPartition, []ProducerState], error) {
	request := kmsg.NewPtrDescribeProducersRequest()
	topics := byTopic(partitions)
	for _, topic := range sorting.Keys(topics) {
		request.Topics = append(request.Topics, kmsg.DescribeProducersRequestTopic{Topic: topic, Partitions: topics[topic]})
	}
	response, err := request.RequestWith(ctx, broker)
	if err != nil {
		return nil, adminconn.Unsupported(request, err)
	}
	results := outcomes[TopicPartition, []ProducerState]{}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			tp := TopicPartition{t.Topic, p.Partition}
			var producers []ProducerState
			for _, s := range p.ActiveProducers {
				producers = append(producers, ProducerState{tp, s.ProducerID, int16(s.ProducerEpoch), s.LastSequence,
					time.UnixMilli(s.LastTimestamp), s.CoordinatorEpoch, s.CurrentTxnStartOffset})
			}
			setOutcome(results, tp, producers, adminconn.ResponseError(p.ErrorCode, p.ErrorMessage))
		}
	}
	return results, nil
}

// AbortTransaction ends a hanging transaction by writing an abort marker to its partition,
// without the coordinator (abortTransaction). The producer is one of DescribeProducers.
func (a *Admin) AbortTransaction(ctx context.Context, producer ProducerState) error {
	return a.call(ctx, "abortTransaction", func(ctx context.Context) error {
		_, err := askLeaders(ctx, a.engine, []TopicPartition{producer.TopicPartition}, producer.writeAbortMarker)
		return err
	})
}

func (p ProducerState) writeAbortMarker(ctx context.Context, leader kmsg.Requestor, _ []TopicPartition) (outcomes[TopicPartition, struct{}], error) {
	marker := kmsg.NewWriteTxnMarkersRequestMarker()
	marker.ProducerID, marker.ProducerEpoch = p.ProducerID, p.ProducerEpoch
	marker.CoordinatorEpoch = max(p.CoordinatorEpoch, 0) // It is -1 until the producer's first marker.
	marker.Topics = []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: p.Topic, Partitions: []int32{p.Partition}}}
	request := kmsg.NewPtrWriteTxnMarkersRequest()
	request.Markers = append(request.Markers, marker)
	response, err := request.RequestWith(ctx, leader)
	if err != nil {
		return nil, adminconn.Unsupported(request, err)
	}
	results := outcomes[TopicPartition, struct{}]{}
	for _, m := range response.Markers {
		for _, t := range m.Topics {
			for _, partition := range t.Partitions {
				setOutcome(results, TopicPartition{t.Topic, partition.Partition}, struct{}{}, kerr.ErrorForCode(partition.ErrorCode))
			}
		}
	}
	return results, nil
}

// FenceProducers fences the producers that use these transactional ids, and returns when their
// open transactions are aborted (fenceProducers, forceTerminateTransaction).
func (a *Admin) FenceProducers(ctx context.Context, ids ...string) error {
	_, err := callCoordinators(ctx, a, transactionKey, ids, func(ctx context.Context, coordinator brokerRoute, ids []string) (outcomes[string, struct{}], error) {
		results := outcomes[string, struct{}]{}
		for _, id := range ids {
			err := a.fence(ctx, coordinator, id)
			if adminconn.IsUnreachable(err) {
				return results, err
			}
			setOutcome(results, id, struct{}{}, err)
		}
		return results, nil
	})
	return err
}

// fence initializes a producer with the id. Apache Kafka bounds the replication of that change
// by the transaction timeout (KAFKA-16047), so the timeout is request.timeout.ms, or less where
// transaction.max.timeout.ms forbids that.
func (a *Admin) fence(ctx context.Context, coordinator brokerRoute, id string) error {
	for timeout := a.engine.OptValue(kgo.RequestTimeoutOverhead).(time.Duration); ; timeout /= 2 {
		request := kmsg.NewPtrInitProducerIDRequest()
		request.TransactionalID, request.TransactionTimeoutMillis = &id, int32(timeout.Milliseconds())
		response, err := request.RequestWith(ctx, coordinator)
		if err == nil {
			err = kerr.ErrorForCode(response.ErrorCode)
		}
		if !errors.Is(err, kerr.InvalidTransactionTimeout) || timeout < 2*time.Millisecond {
			return err
		}
	}
}
