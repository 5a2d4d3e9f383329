package savedpoint

import (
	"bytes"
	"context"
	"fmt"
	"maps"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/record"
)

// scan saves those new records of the registry and of Connect's offsets that a plan depends on, such as the one
// with the highest schema id. A promotion cannot read them from their topics, which are closed.
func (l *Log) scan(ctx context.Context, backup *journal.Reader, point state.Point, ids []state.PartitionID) error {
	from := archive.Offsets{}
	until := archive.Offsets{}
	for _, id := range ids {
		if role := point.Topics[id.Topic].Role; role != state.Schemas && role != state.ConnectOffsets {
			continue
		}
		p := point.Partitions[id]
		start := p.Start
		if end := l.scanEnds[id]; end.Copy == lastCopy(p) && end.Offset <= p.End {
			start = max(start, end.Offset)
		}
		if start < p.End {
			from[id] = start
			until[id] = p.End
		}
	}
	if len(from) == 0 {
		return nil
	}
	next := l.contents
	next.scanned = maps.Clone(l.scanned)
	next.scanEnds = maps.Clone(l.scanEnds)
	for id := range from {
		p := point.Partitions[id]
		next.scanEnds[id] = scanEnd{Copy: lastCopy(p), Offset: p.FinishedEnd()}
	}
	// The next round tries again, because the object may be put back.
	onLoss := func(loss journal.Loss) error {
		next.scanEnds[loss.PartitionID] = l.scanEnds[loss.PartitionID]
		return nil
	}
	for runs, err := range backup.ReadRecent(ctx, point, from, until, onLoss) {
		if err != nil {
			return fmt.Errorf("read the backup: %w", err)
		}
		for _, run := range runs {
			if err := next.keepScanned(run); err != nil {
				return fmt.Errorf("read topic %s in the backup: %w", point.NameOf(run.Partition.Topic), err)
			}
		}
	}
	return l.save(ctx, next)
}

func (c *contents) keepScanned(run journal.Records) error {
	return archive.EachRecord(run.Batches, func(r *record.Record) error {
		subject, rank := restore.RankScanned(r)
		key := scannedKey{Topic: run.Partition.Topic, Subject: subject}
		if kept, found := c.scanned[key]; subject != "" && (!found || rank > kept.Rank) {
			c.scanned[key] = scannedRecord{Rank: rank, Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value)}
		}
		return nil
	})
}
