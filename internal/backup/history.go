package backup

import (
	"context"
	"slices"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// maxPauseWithoutCheck is the longest pause between rounds after which an unchanged leader epoch still shows an
// unchanged log. In a longer one, a node may have been stopped and started from an older copy of its disk. The node
// then uses the same epochs again for other records, so the last copied batch is compared.
const maxPauseWithoutCheck = 15 * time.Second

// historyCheck asks whether the leader's log of a partition continues the batches that a saved state of that partition
// has. The saved state is the current one, or that of an earlier restore point.
type historyCheck struct {
	*partition
	saved state.Partition
}

// checkHistories makes sure that each leader's log continues the stored batches, before more are fetched (invariant
// 5).
//
// Suppose that the backup has copied up to offset 100, an unclean election truncates the log to 90, and producers then
// write up to 120. Fetching from 100 would join two histories into a log that never existed. So the last copied batch
// is compared with the log whenever the log may have diverged. If it has, the copy continues from an earlier restore
// point that still matches, or else begins again at the log start.
func (r *round) checkHistories(ctx context.Context) error {
	paused := r.now().Sub(r.lastEnded) > maxPauseWithoutCheck
	var checks []historyCheck
	for p := range r.partitionsToFetch {
		epochUnchecked := p.checkedEpoch != p.epoch
		endMovedBack := p.end < p.Progress.Copied
		grewDuringPause := paused && p.end > p.Progress.Copied
		mayHaveDiverged := epochUnchecked || endMovedBack || grewDuringPause
		if p.err == nil && mayHaveDiverged {
			p.requireHistoryCheck()
			checks = append(checks, historyCheck{partition: p, saved: p.Partition})
		}
	}
	matching, diverged, err := r.compareLastBatches(ctx, checks)
	if err != nil {
		return err
	}
	for _, c := range matching {
		c.checkedEpoch = c.epoch
	}
	if len(diverged) == 0 {
		return nil
	}
	withoutPoint, err := r.rewindToEarlierPoints(ctx, diverged)
	for _, p := range withoutPoint {
		r.noteTruncation(p, p.Progress.Copied, p.start)
		r.restart(p)
		p.checkedEpoch = p.epoch
	}
	return err
}

func (r *round) noteTruncation(p *partition, copied, from kafka.Offset) {
	r.counts.truncations++
	r.note("The log of partition %s was truncated or replaced below offset %d. It is copied again from offset %d; earlier restore points have the old records.", p, copied, from)
}

// rewindToEarlierPoints continues each diverged partition from an earlier point that its log agrees with, and returns
// the partitions for which it finds none. It tries the newest point first, then the point of one interval earlier, and
// then doubles that time. So the point that it finds is not always the newest that matches.
//
// The copy cannot simply continue at the offset where the logs diverge, because only a point records which
// transactions were open at its end. A point whose batches go beyond its end is skipped for an older one.
func (r *round) rewindToEarlierPoints(ctx context.Context, diverged []*partition) (withoutPoint []*partition, err error) {
	reader, err := journal.Open(ctx, r.location)
	for back := time.Duration(0); err == nil && len(diverged) > 0; back = max(2*back, r.Interval) {
		var point state.Point
		point, err = reader.At(ctx, reader.Newest().Ended.Add(-back))
		if err != nil {
			break
		}
		var checks []historyCheck
		var needOlderPoint []*partition
		for _, p := range diverged {
			switch saved := point.Partitions[p.id]; {
			case !p.canResumeFrom(saved):
				withoutPoint = append(withoutPoint, p)
			case saved.End < saved.Progress.Copied:
				needOlderPoint = append(needOlderPoint, p)
			default:
				checks = append(checks, historyCheck{partition: p, saved: saved})
			}
		}
		matching, stillDiverged, err := r.compareLastBatches(ctx, checks)
		if err != nil {
			return nil, err
		}
		for _, c := range matching {
			r.rewind(c, point.Began)
		}
		diverged = append(needOlderPoint, stillDiverged...)
	}
	// Without an earlier point, for whatever reason, the log start is always right.
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return append(withoutPoint, diverged...), nil
}

// canResumeFrom reports whether the copy can continue from the partition's state at an earlier restore point. That
// needs two things. The backup has only appended to the same copies since that point, although it may have dropped
// extents below the log start. And the point's last batch is not below the log start, so it can be compared.
func (p *partition) canResumeFrom(saved state.Partition) bool {
	dropped := len(saved.Extents) - len(p.Extents)
	onlyAppended := len(p.Extents) > 0 && dropped >= 0 && slices.Equal(saved.Extents[dropped:], p.Extents)
	lastBatchRetained := saved.Progress.Last.End > max(p.start, p.Start)
	return onlyAppended && lastBatchRetained
}

// rewind sets a partition back to the saved state that its log matches. The offsets from there on go to a new copy,
// because earlier points still need the old batches at those offsets.
func (r *round) rewind(c historyCheck, pointBegan time.Time) {
	r.noteTruncation(c.partition, c.Progress.Copied, c.saved.End)
	saved := c.saved
	saved.Start = c.Start
	saved.Wanted = c.Wanted
	saved.Issued = c.Issued
	saved.Extents = c.Extents
	saved.Progress.Recopy = nil
	c.resume(saved, pointBegan)
	c.continueWith(r.nextCopy())
	c.checkedEpoch = c.epoch
}

// compareLastBatches fetches the last batch of each saved state from the leader, and compares the two. A log that ends
// below the copy has diverged. If the batch is below the log start, nothing is left to compare, and the log counts as
// matching. A partition whose request fails is in neither result.
func (r *round) compareLastBatches(ctx context.Context, checks []historyCheck) (matching []historyCheck, diverged []*partition, err error) {
	var fetched []historyCheck
	var ranges []source.Range
	for _, c := range checks {
		switch last := c.saved.Progress.Last; {
		case c.saved.Progress.Copied > c.end:
			diverged = append(diverged, c.partition)
		case last.End <= c.start:
			matching = append(matching, c)
		default:
			from := max(last.Base, c.start)
			fetched = append(fetched, c)
			ranges = append(ranges, source.Range{Partition: c.id, LeaderEpoch: c.epoch, From: from, Until: from + 1,
				Bytes: c.saved.Progress.LastSize, Compacted: c.topic.isCompacted()})
		}
	}
	found := make([]record.Identity, len(fetched))
	failures, err := r.logs.Fetch(ctx, ranges, stepTimeout, func(i int, piece source.Piece) (bool, error) {
		found[i] = piece.Last.Identity()
		return false, nil
	})
	if err != nil {
		return nil, nil, err
	}
	var compacted []historyCheck
	for i, c := range fetched {
		switch {
		case failures[i] != nil:
			c.fail(failures[i])
		case found[i].IsZero():
			compacted = append(compacted, c)
		case found[i].Same(record.Identity(c.saved.Progress.Last)):
			matching = append(matching, c)
		default:
			diverged = append(diverged, c.partition)
		}
	}
	alsoMatching, alsoDiverged, err := r.compareEpochEnds(ctx, compacted)
	return append(matching, alsoMatching...), append(diverged, alsoDiverged...), err
}

// compareEpochEnds decides the checks whose last batches compaction has removed. As a follower does, it asks the
// leader where the batch's leader epoch ends. The log matches if it has that epoch at least up to the batch's end.
func (r *round) compareEpochEnds(ctx context.Context, checks []historyCheck) (matching []historyCheck, diverged []*partition, err error) {
	queries := make([]source.EpochQuery, len(checks))
	for i, c := range checks {
		queries[i] = source.EpochQuery{Partition: c.id, LeaderEpoch: c.epoch, Epoch: c.saved.Progress.Last.Epoch}
	}
	ends, err := r.logs.EpochEnds(ctx, queries, stepTimeout)
	if err != nil {
		return nil, nil, err
	}
	for i, c := range checks {
		switch last := c.saved.Progress.Last; {
		case ends[i].Err != nil:
			c.fail(ends[i].Err)
		case ends[i].Epoch == last.Epoch && ends[i].End >= last.End:
			matching = append(matching, c)
		default:
			diverged = append(diverged, c.partition)
		}
	}
	return matching, diverged, nil
}
