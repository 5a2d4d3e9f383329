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
	"barnabas/internal/clientkit/balance"
)

// openTransaction is a producer's transaction in one partition.
type openTransaction struct {
	client.TopicPartition
	producer int64
}

// transactionAge is where an open transaction begins, and whether it has been idle for longer than
// any transaction may last.
type transactionAge struct {
	start   int64
	overdue bool
}

// checkTransactions finds transactions that are open in a partition, and that no coordinator has
// open there. A recent one is only a warning, because a coordinator that is moving lists nothing.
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
	open := map[openTransaction]transactionAge{}
	e.brokers().Each(e.state.LiveIDs(), func(id int32, broker kmsg.Requestor) {
		found, err := e.openTransactions(ctx, id, led[id])
		mu.Lock()
		defer mu.Unlock()
		failure = cmp.Or(failure, err)
		maps.Copy(open, found)
	})
	if len(open) > 0 {
		if err := e.dropCoordinated(ctx, open); err != nil {
			failure = err
			open = nil
		}
	}
	if failure != nil {
		e.skipped("hanging transactions", failure)
	}
	var hanging, recent affected
	for t, age := range open {
		options := fmt.Sprintf("--topic %s --partition %d --start-offset %d (producer %d)", t.Topic, t.Partition, age.start, t.producer)
		if age.overdue {
			hanging.add(options, t.Topic)
		} else {
			recent.add(options, t.Topic)
		}
	}
	const (
		confirm = "Confirm with barnabas transactions --bootstrap-server HOST:PORT find-hanging --topic TOPIC"
		abort   = "Then end each with barnabas transactions --bootstrap-server HOST:PORT abort and these options."
	)
	e.addAffected(Critical, hanging.sorted(), "Hanging transactions, which block read_committed consumers and compaction", confirm+". "+abort)
	if len(recent.texts) > 0 && e.mayDescribeAnyTransaction(ctx) {
		e.addAffected(Warning, recent.sorted(), "Recent transactions that no coordinator knows, which block read_committed consumers",
			confirm+" --max-transaction-timeout 0, as a principal with Describe on all transactional ids. "+abort)
	}
}

// mayDescribeAnyTransaction asks for a transactional id that no ACL is likely to name, and reports
// a refusal. Coordinators silently omit the transactions that the principal may not describe.
func (e *exam) mayDescribeAnyTransaction(ctx context.Context) bool {
	req := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"barnabas-doctor"}}
	for _, id := range e.state.LiveIDs() {
		if e.nodes[id] == nil {
			continue
		}
		resp, err := req.RequestWith(ctx, e.nodes[id])
		if err != nil {
			e.skipped("recent transactions", err)
			return false
		}
		if len(resp.TransactionStates) == 1 && resp.TransactionStates[0].ErrorCode != kerr.TransactionalIDAuthorizationFailed.Code {
			return true
		}
		break
	}
	e.addUnchecked(Note, "Not checked, for lack of a permission: recent transactions.", "Use a principal with Describe on all transactional ids.")
	return false
}

func (e *exam) openTransactions(ctx context.Context, id int32, topics []kmsg.DescribeProducersRequestTopic) (open map[openTransaction]transactionAge, failure error) {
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
	open = map[openTransaction]transactionAge{}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); isDenied(err) { // other errors mean that the leader has changed
				failure = err
			}
			for _, producer := range p.ActiveProducers {
				if producer.CurrentTxnStartOffset >= 0 {
					age := transactionAge{start: producer.CurrentTxnStartOffset, overdue: time.Since(time.UnixMilli(producer.LastTimestamp)) > limit}
					open[openTransaction{Topic: t.Topic, Partition: p.Partition, producer: producer.ProducerID}] = age
				}
			}
		}
	}
	return open, failure
}

// dropCoordinated removes the transactions that a coordinator will end. Timestamps are the
// producer's, so a current transaction can look idle.
func (e *exam) dropCoordinated(ctx context.Context, open map[openTransaction]transactionAge) error {
	if slices.ContainsFunc(e.state.Partitions, func(p balance.Partition) bool { return p.Topic == "__transaction_state" && e.nodes[p.Leader] == nil }) {
		return errors.New("a transaction coordinator is unavailable")
	}
	list := kmsg.NewPtrListTransactionsRequest()
	for t := range open {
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
			if err := kerr.ErrorForCode(t.ErrorCode); err != nil && !errors.Is(err, kerr.TransactionalIDNotFound) {
				return err
			}
			for _, topic := range t.Topics {
				for _, n := range topic.Partitions {
					delete(open, openTransaction{Topic: topic.Topic, Partition: n, producer: t.ProducerID})
				}
			}
		}
	}
	return e.dropEnded(ctx, open)
}

// dropEnded removes the transactions that have ended since they were found, and for that reason
// are unknown to their coordinators.
func (e *exam) dropEnded(ctx context.Context, open map[openTransaction]transactionAge) error {
	again := map[openTransaction]transactionAge{}
	for _, id := range e.state.LiveIDs() {
		var topics []kmsg.DescribeProducersRequestTopic
		for t := range open {
			if p := e.state.Partition(t.TopicPartition); p != nil && p.Leader == id {
				topics = append(topics, kmsg.DescribeProducersRequestTopic{Topic: t.Topic, Partitions: []int32{t.Partition}})
			}
		}
		found, err := e.openTransactions(ctx, id, topics)
		if err != nil {
			return err
		}
		maps.Copy(again, found)
	}
	maps.DeleteFunc(open, func(t openTransaction, age transactionAge) bool {
		now, ok := again[t]
		return !ok || now.start != age.start
	})
	return nil
}
