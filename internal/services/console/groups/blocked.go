package groups

import (
	"context"
	"slices"

	"barnabas/client"
	"barnabas/internal/services/console/backend"
)

// Blocker is the open transaction in the first partition that a group cannot read on.
type Blocker struct {
	Topic string `json:"topic"`
	// TransactionalID is empty if the transaction hangs, or the user may not see it.
	TransactionalID string `json:"transactionalId"`
}

// findBlocker returns nil if the group waits for no transaction.
func findBlocker(r *backend.Request, partitions []Partition) *Blocker {
	i := slices.IndexFunc(partitions, waitsForTransaction)
	if i < 0 {
		return nil
	}
	p := partitions[i]
	blocker := &Blocker{Topic: p.Topic}
	ctx, cancel := context.WithTimeout(r.Context(), stepTimeout)
	defer cancel()
	// After a failure, the page links to the transactions of the topic.
	producers, _ := r.Admin.DescribeProducers(ctx, client.TopicPartition{Topic: p.Topic, Partition: p.Partition})
	first := slices.IndexFunc(producers, func(s client.ProducerState) bool { return s.TransactionStart == *p.LastStable })
	if first < 0 {
		return blocker
	}
	filter := client.TransactionFilter{ProducerIDs: []int64{producers[first].ProducerID}, States: []string{"Ongoing", "PrepareCommit", "PrepareAbort"}}
	if listed, _ := r.Admin.ListTransactions(ctx, filter); len(listed) == 1 {
		blocker.TransactionalID = listed[0].TransactionalID
	}
	return blocker
}
