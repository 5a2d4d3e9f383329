package groupplan

import (
	"context"
	"fmt"

	logsource "barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// limitByHistory lowers the limits in logs that were truncated after the group's point. Suppose that the
// group had read up to 150, an unclean election cut the log to 100, and it has grown to 200 since. The
// offset 150 is then valid, and skips 50 new records.
//
// The truncation is looked up in the leader's epochs. The later restore points might not show it, because the
// backup may have stopped.
func (p *Plan) limitByHistory(ctx context.Context, placements []*placement) error {
	var asked []*placement
	var queries []logsource.EpochQuery
	for _, pl := range placements {
		if pl.limit <= pl.start {
			continue
		}
		epoch, end, known := pl.savedEpoch()
		if !known && pl.end < pl.atPoint.Wanted {
			pl.lower(kafka.NoOffset)
		}
		pl.unchecked = !known
		if known && end > pl.start {
			asked = append(asked, pl)
			queries = append(queries, logsource.EpochQuery{Partition: pl.id, LeaderEpoch: pl.leaderEpoch, Epoch: epoch})
		}
	}
	ends, err := p.logs.EpochEnds(ctx, queries, leaderTimeout)
	if err != nil {
		return err
	}
	var intact []*placement
	for i, pl := range asked {
		switch epoch, end, _ := pl.savedEpoch(); {
		case ends[i].Err != nil:
			return fmt.Errorf("read the leader epochs of partition %d: %w", pl.id.Partition, ends[i].Err)
		case ends[i].Epoch != epoch:
			pl.lower(kafka.NoOffset)
		case ends[i].End < end:
			pl.lower(ends[i].End)
		case pl.atPoint.Progress.Last.End > pl.start:
			intact = append(intact, pl)
		}
	}
	return p.compareLastBatches(ctx, intact)
}

// savedEpoch returns a leader epoch of the log at the point, and an offset that the epoch had reached.
// The records below that offset include those that the group had read.
func (pl *placement) savedEpoch() (epoch kafka.LeaderEpoch, end kafka.Offset, known bool) {
	if last := pl.atPoint.Progress.Last; last != (state.Batch{}) {
		return last.Epoch, last.End, last.Epoch >= 0
	}
	for _, e := range pl.atPoint.Epochs {
		if e.Start < pl.limit {
			epoch = e.Epoch
			known = true
		}
	}
	return epoch, pl.limit, known
}

// compareLastBatches finds the logs of a node that was started from an older copy of its disk. Such a
// node uses the same epochs again for other records.
func (p *Plan) compareLastBatches(ctx context.Context, placements []*placement) error {
	ranges := make([]logsource.Range, len(placements))
	for i, pl := range placements {
		from := max(pl.atPoint.Progress.Last.Base, pl.start)
		ranges[i] = logsource.Range{Partition: pl.id, LeaderEpoch: pl.leaderEpoch, From: from, Until: from + 1, Bytes: pl.atPoint.Progress.LastSize, Compacted: pl.compacted}
	}
	failures, err := p.logs.Fetch(ctx, ranges, leaderTimeout, func(i int, piece logsource.Piece) (bool, error) {
		// Compaction may have removed the batch.
		if found := piece.Last.Identity(); !found.IsZero() && !found.Same(record.Identity(placements[i].atPoint.Progress.Last)) {
			placements[i].lower(kafka.NoOffset)
		}
		return false, nil
	})
	if err != nil {
		return err
	}
	for i, err := range failures {
		if err != nil {
			return fmt.Errorf("compare partition %d with the backup: %w", placements[i].id.Partition, err)
		}
	}
	return nil
}
