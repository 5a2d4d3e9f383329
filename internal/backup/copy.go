package backup

import (
	"context"
	"fmt"
	"time"

	"barnabas/internal/backup/cut"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
)

var errRestarted = fmt.Errorf("%w: it is read from its start", source.ErrChanged)

// fetch copies the partitions up to their ends.
func (r *round) fetch(ctx context.Context) error {
	var partitions []*partition
	var ranges []source.Range
	for p := range r.partitionsToFetch {
		if p.err != nil {
			continue
		}
		if err := r.skipDeleted(ctx, p); err != nil {
			return err
		}
		p.log.FirstEnd = p.firstEnd
		if p.Progress.Copied < p.end {
			partitions = append(partitions, p)
			ranges = append(ranges, source.Range{Partition: p.id, LeaderEpoch: p.epoch, From: p.Progress.Copied, Until: p.end, Compacted: p.topic.isCompacted()})
		}
	}
	failures, err := r.logs.Fetch(ctx, ranges, stepTimeout, func(i int, piece source.Piece) (bool, error) { return r.handlePiece(ctx, partitions[i], piece) })
	if err != nil {
		return err
	}
	for i, err := range failures {
		if err != nil {
			partitions[i].fail(err)
		}
	}
	for p := range r.partitionsToFetch {
		if p.err == nil {
			p.caughtUpAt = r.began
			p.Progress.Fresh = false
		}
	}
	return nil
}

// skipDeleted continues a copy at the log start, if the leader has deleted offsets that were not copied yet.
//
// In a topic with a retention limit, those offsets are recorded as lost (invariant 9), unless a fresh copy has not
// stored anything yet. The point's start and end then move to the log start at once. In a topic without a limit only
// DeleteRecords can have removed them, which is no loss. If such a partition has stored batches, the point keeps its
// start and end until the next cut.
func (r *round) skipDeleted(ctx context.Context, p *partition) error {
	from := p.Progress.Copied
	if from >= p.start {
		return nil
	}
	hasCopy := len(p.Extents) > 0
	if (hasCopy || !p.Progress.Fresh) && !p.topic.hasUnlimitedRetention() {
		r.noteLost(p, from)
	}
	p.Progress.Copied = p.start
	p.log.Forget(p.start)
	if hasCopy && p.topic.hasUnlimitedRetention() {
		// An application has purged its input. Its position in the last cut still needs the older records.
		p.Progress.Purged = true
	} else {
		p.moveStart()
		p.advance()
	}
	if !hasCopy {
		return nil
	}
	return r.add(ctx, journal.Run{Partition: p.id, Copy: p.copy(), From: from, To: p.start})
}

// handlePiece tracks the transactions in the next batches of a partition, and stores the batches if the topic is
// copied. It reports whether the fetch should go on. It looks for the topic's role first, because a role can end the
// copying of the topic before anything is stored (invariant 7).
func (r *round) handlePiece(ctx context.Context, p *partition, piece source.Piece) (more bool, err error) {
	t := p.topic
	if t.Kind == state.Copied {
		r.learnRole(t, piece.Batches)
	}
	stoppedFollowing := t.Kind == state.Followed && t != r.offsetsTopic
	if p.err != nil || !t.isFetched() || stoppedFollowing {
		return false, nil
	}
	if piece.Sparse && r.mayHaveMissedTombstones(p) {
		r.Log.Info("copying a compacted partition again, because tombstones may have been removed since it was read", "partition", p.String())
		r.restart(p)
		p.fail(errRestarted)
		return false, nil
	}
	if r.hasFences() && t.isCompacted() {
		p.countFences(piece)
	}
	aborted, err := p.followTransactions(piece)
	if err != nil && t.Kind == state.Followed {
		r.stopFollowing(err)
		return false, nil
	}
	if err != nil {
		r.broken = true
		return false, fmt.Errorf("partition %s: %w", p, err)
	}
	if t.Kind == state.Copied {
		err = r.store(ctx, p, piece, aborted)
	}
	p.advanceProgress(piece, r.now())
	return true, err
}

// mayHaveMissedTombstones reports whether the cleaner may have removed a tombstone whose key the copy has.
//
// Suppose that delete.retention.ms is one day, and the backup was down for two. A key that it had copied
// may have been deleted, and the tombstone removed, so that a restore would bring the key back. The limit
// is half of delete.retention.ms, as for a follower. A fresh copy is as safe as any consumer while it
// advances. It gets a limit of at least 4*stepTimeout, so that it can end even if the setting is tiny.
func (r *round) mayHaveMissedTombstones(p *partition) bool {
	limit := p.topic.deleteRetention / 2
	if p.Progress.Fresh {
		limit = max(limit, 4*stepTimeout)
	}
	return p.topic.isCompacted() && p.Progress.LastSize > 0 && r.now().Sub(p.caughtUpAt) > limit
}

func (r *round) restart(p *partition) {
	if p.topic == r.offsetsTopic {
		r.rereadOffsets()
	}
	p.restart()
}

// followTransactions passes a piece to the partition's cut.Log, and returns the transactions that it aborts.
func (p *partition) followTransactions(piece source.Piece) ([]cut.Aborted, error) {
	p.log.IsOffsetsTopic = p.topic.Kind == state.Followed
	p.log.HoldsSchemas = p.topic.Role == state.Schemas
	if !piece.Transactional && !p.log.IsOffsetsTopic {
		return nil, nil
	}
	p.log.Since = p.caughtUpAt
	if p.Progress.Fresh {
		p.log.Since = time.Time{}
	}
	return p.log.Follow(piece.Batches)
}

func (r *round) store(ctx context.Context, p *partition, piece source.Piece, aborted []cut.Aborted) error {
	if len(p.Extents) == 0 {
		p.continueWith(r.nextCopy())
	}
	p.Progress.Newest = max(p.Progress.Newest, piece.Newest)
	p.countBytes(len(piece.Batches), r.began)
	return r.add(ctx, runOf(p.id, p.copy(), piece, aborted))
}

func runOf(id state.PartitionID, number state.Copy, piece source.Piece, aborted []cut.Aborted) journal.Run {
	run := journal.Run{Partition: id, Copy: number, From: piece.From, To: piece.To, Batches: piece.Batches}
	for _, a := range aborted {
		run.Aborted = append(run.Aborted, journal.Aborted(a))
	}
	return run
}

// advanceProgress moves the progress past a piece.
func (p *partition) advanceProgress(piece source.Piece, now time.Time) {
	p.Progress.Copied = piece.To
	if len(piece.Batches) > 0 {
		p.Progress.Last = state.Batch(piece.Last.Identity())
		p.Progress.LastSize = int32(piece.Last.Size)
	}
	p.gotBatches = true
	p.sparse = p.sparse || piece.Sparse
	p.Progress.Sparse = p.Progress.Sparse || piece.Sparse
	if p.Progress.Fresh {
		p.caughtUpAt = now
	}
}
