package source

import (
	"context"
	"time"

	"barnabas/client"
	"barnabas/internal/protocol/kafka"
)

// Committing returns the producers whose transactions are in PrepareCommit, as far as the client may describe them.
func (s *Source) Committing(ctx context.Context, timeout time.Duration) (map[kafka.ProducerID]bool, error) {
	return s.listProducers(ctx, client.TransactionFilter{States: []string{"PrepareCommit"}}, timeout)
}

// Visible returns those of the producers whose transactional ids the client is known to be allowed to describe.
func (s *Source) Visible(ctx context.Context, producers []kafka.ProducerID, timeout time.Duration) map[kafka.ProducerID]bool {
	var filter client.TransactionFilter
	for _, producer := range producers {
		filter.ProducerIDs = append(filter.ProducerIDs, int64(producer))
	}
	// A coordinator that does not respond only makes the list shorter.
	visible, _ := s.listProducers(ctx, filter, timeout)
	return visible
}

func (s *Source) listProducers(ctx context.Context, filter client.TransactionFilter, timeout time.Duration) (map[kafka.ProducerID]bool, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	listed, err := s.cluster.Admin.ListTransactions(ctx, filter)
	producers := map[kafka.ProducerID]bool{}
	for _, t := range listed {
		producers[kafka.ProducerID(t.ProducerID)] = true
	}
	return producers, err
}
