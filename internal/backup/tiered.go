package backup

import (
	"context"
	"errors"
	"fmt"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

// tiering knows the remote segments of a cluster. It reads only the new part of the catalog for each round.
type tiering struct {
	cluster *inspect.Cluster
	catalog inspect.Catalog
	diagnostics
}

// check confirms that the cluster uses a bucket. It reads the catalog before a round does anything
// else, so no schema of the round is older than a segment.
func (t *tiering) check(ctx context.Context, b *bucket.Bucket) error {
	brokers, err := t.cluster.Brokers(ctx)
	if err != nil {
		return err
	}
	t.diagnostics = diagnostics{}
	err = t.cluster.CheckStore(ctx, b, brokers, &t.catalog)
	if errors.Is(err, inspect.ErrUnconfirmedStore) {
		t.warn("--storage-config is not checked: %v.", err)
	} else if err != nil {
		return err
	}
	if len(t.catalog.Unreadable) > 0 {
		t.warn("More may be uploaded than this backup knows: %v", t.catalog.Unreadable[0])
	}
	return nil
}

// read brings tiered partitions up to date, and describes those whose metadata is misplaced.
func (t *tiering) read(ctx context.Context, partitions []*partition, diagnostics *diagnostics) (misplaced []string, err error) {
	diagnostics.addAll(t.diagnostics)
	ids := make([]kafka.TopicIDPartition, len(partitions))
	for i, p := range partitions {
		ids[i] = kafka.TopicIDPartition{ID: kafka.UUID(p.id.Topic), Topic: p.topic.Name, Partition: p.id.Partition}
	}
	positions, err := t.cluster.Positions(ctx, ids)
	if err != nil {
		return nil, err
	}
	for i, p := range partitions {
		if err := t.catalog.Misplaced(ids[i]); err != nil {
			misplaced = append(misplaced, fmt.Sprintf("Partition %s: %v. A restore does not need this metadata.", p, err))
		}
		if position := positions[ids[i]]; position.Err == nil {
			t.describe(p, position.History)
			p.topic.LeaderEpoch = max(p.topic.LeaderEpoch, position.LeaderEpoch)
		} else if !position.Deleted() {
			diagnostics.lack("the offsets of partition "+p.String(), position.Err)
		}
	}
	return misplaced, nil
}

// describe names the finished segments that belong to the leader's history.
func (t *tiering) describe(p *partition, h remotelog.History) {
	p.Partition = state.Partition{Start: h.LogStart, Wanted: h.LogEnd, Issued: max(p.Issued, h.LogEnd), Oldest: p.Oldest}
	p.segments = nil
	for _, e := range h.Epochs {
		p.Epochs = append(p.Epochs, state.Epoch(e))
	}
	for _, s := range t.catalog.All(h.Partition) {
		if end := h.SharedEnd(s); s.State == remotelog.CopyFinished && end > max(s.Start, h.LogStart) {
			p.End = max(p.End, end)
			p.Progress.Newest = max(p.Progress.Newest, s.MaxTimestamp)
			p.segments = append(p.segments, state.ID(s.ID))
		}
	}
}
