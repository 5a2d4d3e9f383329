package cluster

import (
	"context"
	"slices"
	"strconv"
	"sync"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Description is a coordinator's description of one transactional id.
type Description = kmsg.DescribeTransactionsResponseTransactionState

// LocalSearch returns the open transactions of the producers in a partition of
// __transaction_state that this broker leads. ok is false if the coordinator of that
// partition does not respond.
type LocalSearch func(ctx context.Context, partition int32, producers []kafka.ProducerID) (found []Description, ok bool)

// Transactions asks all transaction coordinators of the cluster about producers. The
// descriptions may include transactional ids that have no open transaction.
//
// complete reports that every partition of __transaction_state was searched, so that a
// producer without a description has no open transaction. An empty ListTransactions
// response does not prove that: a broker that has not yet learned of its leadership, or
// failed to load a partition, lists nothing and reports no error. Therefore each remote
// partition is probed before and after the listing, by describing an id that maps to it.
func (v *View) Transactions(ctx context.Context, producers []kafka.ProducerID, local LocalSearch) (found []Description, complete bool) {
	leaders := v.leaders(kafka.TransactionStateTopic)
	probes := probeIDs(len(leaders))
	work := map[kafka.BrokerID][]string{}
	complete = true
	for partition, leader := range leaders {
		switch {
		case leader.Remote:
			work[leader.ID] = append(work[leader.ID], probes[partition])
		case leader.ID == kafka.NoBroker:
			complete = false
		default:
			list, ok := local(ctx, int32(partition), producers)
			found = append(found, list...)
			complete = complete && ok
		}
	}
	var mu sync.Mutex // guards the results
	queryEach(ctx, v, work, func(probes []string, do roundTrip) {
		list, ok := searchBroker(do, probes, producers)
		mu.Lock()
		defer mu.Unlock()
		found = append(found, list...)
		complete = complete && ok
	})
	return found, complete && slices.Equal(leaders, v.leaders(kafka.TransactionStateTopic))
}

// searchBroker returns what one broker knows of the producers, and whether that is all.
func searchBroker(do roundTrip, probes []string, producers []kafka.ProducerID) ([]Description, bool) {
	_, loaded := describe(do, probes)
	req := kmsg.NewPtrListTransactionsRequest()
	for _, id := range producers {
		req.ProducerIDFilters = append(req.ProducerIDFilters, int64(id))
	}
	listed, ok := do(req).(*kmsg.ListTransactionsResponse)
	// A producer id belongs to one transactional id, which bounds the next request.
	if !ok || listed.ErrorCode != 0 || len(listed.TransactionStates) > len(producers) {
		return nil, false
	}
	ids := slices.Clone(probes)
	for _, t := range listed.TransactionStates {
		ids = append(ids, t.TransactionalID)
	}
	sorting.Sort(ids)
	found, stillLoaded := describe(do, slices.Compact(ids))
	found = slices.DeleteFunc(found, func(d Description) bool { return !slices.Contains(producers, kafka.ProducerID(d.ProducerID)) })
	return found, loaded && stillLoaded
}

// describe returns the ids that exist, and whether the broker is the loaded coordinator
// of all ids.
func describe(do roundTrip, ids []string) (found []Description, all bool) {
	req := kmsg.NewPtrDescribeTransactionsRequest()
	req.TransactionalIDs = ids
	resp, ok := do(req).(*kmsg.DescribeTransactionsResponse)
	if !ok {
		return nil, false
	}
	all = len(resp.TransactionStates) == len(ids)
	for _, d := range resp.TransactionStates {
		switch kafka.ErrorCode(d.ErrorCode) {
		case kafka.ErrNone:
			found = append(found, d)
		case kafka.ErrTransactionalIDNotFound:
		default:
			all = false
		}
	}
	return found, all
}

// probeIDs returns, for each partition of __transaction_state, an id that maps to it.
func probeIDs(partitions int) []string {
	ids := make([]string, partitions)
	for n, left := 0, partitions; left > 0; n++ {
		// The multiplier spreads the ids: consecutive numbers have few distinct hash codes.
		id := "barnabas-probe-" + strconv.FormatUint(uint64(n)*0x9e3779b97f4a7c15, 36)
		if p := kafka.CoordinatorPartition(id, int32(partitions)); ids[p] == "" {
			ids[p] = id
			left--
		}
	}
	return ids
}
