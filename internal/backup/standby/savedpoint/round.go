package savedpoint

import (
	"context"
	"maps"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// Round saves what a round achieves. Its point is that of Log.Begin, or the one at which its topics are frozen.
type Round struct {
	log   *Log
	point state.Point
	tails map[state.PartitionID]*tail
}

// Prepare reads from the backup all that Round.Finish needs for the selected topics. It comes before the imports, so
// that a round whose records have arrived can end without the backup.
func (l *Log) Prepare(ctx context.Context, backup *journal.Reader, point state.Point, selects func(name string) bool) (*Round, error) {
	var ids []state.PartitionID
	for topic := range l.goals {
		t := point.Topics[topic]
		if t.Kind != state.Copied || !selects(t.Name) {
			continue
		}
		for number := range t.Partitions {
			ids = append(ids, state.PartitionID{Topic: topic, Partition: number})
		}
	}
	if err := l.scan(ctx, backup, point, ids); err != nil {
		return nil, err
	}
	tails, err := l.readTails(ctx, backup, point, ids)
	return &Round{log: l, point: point, tails: tails}, err
}

// Restart saves that some partitions have been emptied, and are loaded again from the round's point. Their earlier
// positions are of another history, in which a group may have been further (invariant 2).
func (r *Round) Restart(ctx context.Context, ids map[state.PartitionID]bool) error {
	next := r.log.contents
	next.partitions = maps.Clone(next.partitions)
	next.lags = maps.Clone(next.lags)
	for id := range ids {
		next.partitions[id] = emptied(r.point.Partitions[id])
		next.lags[id] = lag{}
	}
	next.positions = replacePositions(next.positions, r.point.Positions, func(id state.PartitionID) bool { return ids[id] })
	next.tails = without(next.tails, func(key tailKey) bool { return ids[key.PartitionID] })
	return r.log.save(ctx, next)
}

// Finish ends the round. logEnds has the partitions that have all records of the point, except for their tails.
func (r *Round) Finish(ctx context.Context, logEnds map[state.PartitionID]kafka.Offset) error {
	old := &r.log.contents
	reached := func(id state.PartitionID) bool {
		_, found := logEnds[id]
		return found
	}
	next := *old
	next.partitions = maps.Clone(old.partitions)
	next.lags = without(old.lags, reached)
	next.tails = without(old.tails, func(key tailKey) bool { return reached(key.PartitionID) })
	next.positions = replacePositions(old.positions, r.point.Positions, reached)
	for id, logEnd := range logEnds {
		p := r.point.Partitions[id]
		p.Progress = state.Progress{Copied: logEnd}
		if t := r.tails[id]; t != nil {
			maps.Copy(next.tails, t.batches)
			if t.isCut {
				next.lags[id] = lag{Since: oldestTransaction(p), TailIsCut: true}
				p = endingAt(p, t.end)
			}
		}
		next.partitions[id] = p
	}
	if r.point.Number == old.Point.Number {
		for id := range old.partitions {
			_, lags := next.lags[id]
			if _, isFrozen := old.frozen[id.Topic]; !isFrozen && !reached(id) && !lags {
				next.lags[id] = lag{Since: old.Finished}
			}
		}
		next.Finished = r.point.Began
		next.Importing = false
	}
	return r.log.save(ctx, next)
}

// endingAt returns a partition with a lower end. It still counts as missing only what the backup lacks, because a
// View reports the rest.
func endingAt(p state.Partition, end kafka.Offset) state.Partition {
	missing := kafka.Offset(p.Missing())
	p.Issued = archive.IssuedBy(p)
	p.End = end
	p.Wanted = max(p.Start, end) + missing
	return p
}

// oldestTransaction returns a time before the records of a partition's tail, or zero if none is known.
func oldestTransaction(p state.Partition) (since time.Time) {
	for i, t := range p.Transactions {
		if i == 0 || t.Since.Before(since) {
			since = t.Since
		}
	}
	return since
}
