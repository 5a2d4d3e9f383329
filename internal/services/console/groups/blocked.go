package groups

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"barnabas/client"
	"barnabas/internal/services/console/backend"
)

const (
	// heldUpAfter is how long a transaction may stay open before a group that waits for it is warned about. A
	// consumer that keeps up with a transactional producer waits for a shorter one most of the time.
	heldUpAfter = 10 * time.Second
	// maxWatched bounds the partitions of a transactionWatch.
	maxWatched = maxPartitions
)

// transactionWatch holds since when a session has seen the last stable offsets that groups wait at.
// That offset never goes back, so the same one at two times is the same open transaction.
type transactionWatch struct {
	mu   sync.Mutex
	open map[client.TopicPartition]openTransaction // guarded by mu
}

type openTransaction struct {
	offset      int64
	since, seen time.Time
}

// markHeldUp sets heldUp in those partitions of a group that have waited for one transaction for heldUpAfter.
func (w *transactionWatch) markHeldUp(partitions []Partition, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.open == nil {
		w.open = map[client.TopicPartition]openTransaction{}
	}
	maps.DeleteFunc(w.open, func(_ client.TopicPartition, t openTransaction) bool { return now.Sub(t.seen) > maxGap })
	for i, p := range partitions {
		key := client.TopicPartition{Topic: p.Topic, Partition: p.Partition}
		t, watched := w.open[key]
		if !waitsForTransaction(p) || (!watched && len(w.open) == maxWatched) {
			continue
		}
		if !watched || t.offset != *p.LastStable {
			t = openTransaction{offset: *p.LastStable, since: now}
		}
		t.seen = now
		w.open[key] = t
		partitions[i].heldUp = now.Sub(t.since) >= heldUpAfter
	}
}

func isHeldUp(p Partition) bool { return p.heldUp }

// Blocker is the open transaction in the first partition that a group cannot read on.
type Blocker struct {
	Topic string `json:"topic"`
	// TransactionalID is empty if the transaction hangs, or the user may not see it.
	TransactionalID string `json:"transactionalId"`
}

// findBlocker returns nil if no transaction holds the group up.
func findBlocker(r *backend.Request, partitions []Partition) *Blocker {
	i := slices.IndexFunc(partitions, isHeldUp)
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
