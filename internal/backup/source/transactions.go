package source

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/base/retry"
)

// The pause between two listings of transactions doubles from the first value to the second.
const (
	firstMarkerPause = 5 * time.Millisecond
	lastMarkerPause  = 500 * time.Millisecond
)

// AwaitMarkers waits, for at most the timeout, until the transactions that have committed before
// the call have all their markers. It sees only the transactional ids that the client may describe.
func (s *Source) AwaitMarkers(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	awaited, err := s.committing(ctx)
	if err != nil {
		return err
	}
	onlyStuckRemain := func() bool {
		for id := range awaited {
			if !s.stuck[id] {
				return false
			}
		}
		return true
	}
	var backoff retry.Backoff
	for !onlyStuckRemain() && backoff.Sleep(ctx, firstMarkerPause, lastMarkerPause) {
		if now, err := s.committing(ctx); err == nil {
			maps.DeleteFunc(awaited, func(id string, _ bool) bool { return !now[id] })
		}
	}
	s.stuck = awaited
	if len(awaited) > 0 {
		return fmt.Errorf("the markers of %s are not written", slices.Min(slices.Collect(maps.Keys(awaited))))
	}
	return nil
}

// committing lists the transactional ids in PrepareCommit.
func (s *Source) committing(ctx context.Context) (map[string]bool, error) {
	listed, err := s.cluster.Admin.ListTransactions(ctx, client.TransactionFilter{States: []string{"PrepareCommit"}})
	ids := map[string]bool{}
	for _, t := range listed {
		ids[t.TransactionalID] = true
	}
	return ids, err
}
