package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/balance"
)

// openTransaction is a producer's transaction in one partition.
type openTransaction struct {
	client.TopicPartition
	producer int64
}

// checkTransactions finds transactions that have been idle in a partition for longer than any
// may last, and that no coordinator has open there.
func (e *exam) checkTransactions(ctx context.Context) {
	led := map[int32][]kmsg.DescribeProducersRequestTopic{}
	for _, p := range e.state.Partitions {
		if n := len(led[p.Leader]); n == 0 || led[p.Leader][n-1].Topic != p.Topic {
			led[p.Leader] = append(led[p.Leader], kmsg.DescribeProducersRequestTopic{Topic: p.Topic})
		}
		t := &led[p.Leader][len(led[p.Leader])-1]
		t.Partitions = append(t.Partitions, p.Partition)
	}
	var mu sync.Mutex
	var failure error
	idle := map[openTransaction]int64{} // the first offsets
	e.brokers().Each(e.state.LiveIDs(), func(id int32, broker kmsg.Requestor) {
		found, err := e.idleTransactions(ctx, id, led[id])
		mu.Lock()
		defer mu.Unlock()
		failure = cmp.Or(failure, err)
		maps.Copy(idle, found)
	})
	if len(idle) > 0 {
		if err := e.dropCoordinated(ctx, idle); err != nil {
			failure, idle = err, nil
		}
	}
	if failure != nil {
		e.skipped("hanging transactions", failure)
	}
	var hanging []string
	for t, offset := range idle {
		hanging = append(hanging, fmt.Sprintf("--topic %s --partition %d --start-offset %d (producer %d)", t.Topic, t.Partition, offset, t.producer))
	}
	slices.Sort(hanging)
	e.addList(Critical, hanging, "Hanging transactions, which block read_committed consumers and compaction",
		"Confirm with barnabas transactions find-hanging, and end each with barnabas transactions abort and these options.")
}

func (e *exam) idleTransactions(ctx context.Context, id int32, topics []kmsg.DescribeProducersRequestTopic) (idle map[openTransaction]int64, failure error) {
	if len(topics) == 0 {
		return nil, nil
	}
	limit := 15 * time.Minute
	if ms, err := strconv.ParseInt(e.nodes[id].settings[transactionMaxKey].Value, 10, 32); err == nil {
		limit = time.Duration(ms) * time.Millisecond
	}
	r, err := (&kmsg.DescribeProducersRequest{Topics: topics}).RequestWith(ctx, e.nodes[id])
	if err != nil {
		return nil, err
	}
	idle = map[openTransaction]int64{}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); isDenied(err) { // other errors mean that the leader has changed
				failure = err
			}
			for _, producer := range p.ActiveProducers {
				if producer.CurrentTxnStartOffset >= 0 && time.Since(time.UnixMilli(producer.LastTimestamp)) > limit {
					idle[openTransaction{client.TopicPartition{Topic: t.Topic, Partition: p.Partition}, producer.ProducerID}] = producer.CurrentTxnStartOffset
				}
			}
		}
	}
	return idle, failure
}

// dropCoordinated removes the transactions that a coordinator will end. Timestamps are the
// producer's, so a current transaction can look idle.
func (e *exam) dropCoordinated(ctx context.Context, idle map[openTransaction]int64) error {
	if slices.ContainsFunc(e.state.Partitions, func(p balance.Partition) bool { return p.Topic == "__transaction_state" && e.nodes[p.Leader] == nil }) {
		return errors.New("a transaction coordinator is unavailable")
	}
	list := kmsg.NewPtrListTransactionsRequest()
	for t := range idle {
		list.ProducerIDFilters = append(list.ProducerIDFilters, t.producer)
	}
	for _, id := range e.state.LiveIDs() {
		if e.nodes[id] == nil {
			continue
		}
		listed, err := list.RequestWith(ctx, e.nodes[id])
		if err != nil {
			return err
		} else if listed.ErrorCode != 0 {
			return kerr.ErrorForCode(listed.ErrorCode)
		}
		describe := kmsg.NewPtrDescribeTransactionsRequest()
		for _, t := range listed.TransactionStates {
			describe.TransactionalIDs = append(describe.TransactionalIDs, t.TransactionalID)
		}
		described, err := describe.RequestWith(ctx, e.nodes[id])
		if err != nil {
			return err
		}
		for _, t := range described.TransactionStates {
			for _, topic := range t.Topics {
				for _, n := range topic.Partitions {
					delete(idle, openTransaction{client.TopicPartition{Topic: topic.Topic, Partition: n}, t.ProducerID})
				}
			}
		}
	}
	return e.dropEnded(ctx, idle)
}

// dropEnded removes the transactions that have ended since they were found, and for that reason
// are unknown to their coordinators.
func (e *exam) dropEnded(ctx context.Context, idle map[openTransaction]int64) error {
	again := map[openTransaction]int64{}
	for _, id := range e.state.LiveIDs() {
		var topics []kmsg.DescribeProducersRequestTopic
		for t := range idle {
			if p := e.state.Partition(t.TopicPartition); p != nil && p.Leader == id {
				topics = append(topics, kmsg.DescribeProducersRequestTopic{Topic: t.Topic, Partitions: []int32{t.Partition}})
			}
		}
		found, err := e.idleTransactions(ctx, id, topics)
		if err != nil {
			return err
		}
		maps.Copy(again, found)
	}
	maps.DeleteFunc(idle, func(t openTransaction, offset int64) bool { now, ok := again[t]; return !ok || now != offset })
	return nil
}
