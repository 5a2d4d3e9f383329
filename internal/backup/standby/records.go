package standby

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"barnabas/client"
	"barnabas/internal/backup/apply"
	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// maxCoveredGap is the most markers and aborted offsets that the last batch of a round covers. A longer
// gap is left open until a record follows, so that it is written as a whole, with a single empty batch.
const maxCoveredGap = 100

// importRecords appends what the partitions lack.
//
// A partition is read from the copies that it began with, also after the backup has renewed its copy of a
// compacted log. The new copy can lack a tombstone whose key the standby has, but the old one cannot. If
// the old one has expired or is damaged, the partition is loaded again from the new one.
func (r *round) importRecords(ctx context.Context) error {
	damage, err := r.importFromSavedCopies(ctx)
	var toReload []*partition
	for p := range r.partitions {
		if p.awaitsReload || !p.readsReplacedCopy(r.pointPartition(p)) {
			continue
		}
		if damage[p.source] != nil || (errors.Is(err, journal.ErrDamaged) && r.lacksSavedCopies(ctx, p)) {
			toReload = append(toReload, p)
		}
	}
	if len(toReload) > 0 {
		if err := r.reload(ctx, toReload, "the backup has compacted it, and no longer has the offsets at which it continues"); err != nil {
			return err
		}
		damage, err = r.importFromSavedCopies(ctx)
	}
	if !r.toleratesDamage {
		for _, id := range slices.SortedFunc(maps.Keys(damage), state.PartitionID.Compare) {
			r.fail("The %s cannot be read, so that partition stops there: %v", r.point.Describe(damage[id].Piece), damage[id].Cause)
		}
	}
	return err
}

// lacksSavedCopies reports whether the backup has lost offsets that a partition needs from its saved copies. One
// such partition makes the read of all partitions fail, so this finds out which of them must be loaded again. A
// failure of the store does not count as a loss.
func (r *round) lacksSavedCopies(ctx context.Context, p *partition) bool {
	rest := r.pointPartition(p)
	rest.Start = max(rest.Start, p.next)
	rest.Extents = p.extents
	only := &state.State{Topics: r.point.Topics, Partitions: map[state.PartitionID]state.Partition{p.source: rest}}
	_, err := r.backup.Sizes(ctx, state.Point{Header: r.point.Header, State: only})
	return errors.Is(err, journal.ErrDamaged)
}

// transfer is one read of the backup.
type transfer struct {
	partitions  map[state.PartitionID]*partition
	from, until map[state.PartitionID]kafka.Offset
	// appended has the end of the last batch of each partition that got any.
	appended map[state.PartitionID]kafka.Offset
	// damage has the first unreadable offsets of each partition that has any.
	damage map[state.PartitionID]*journal.Loss
}

// importFromSavedCopies returns the partitions that have stopped at a damaged object.
func (r *round) importFromSavedCopies(ctx context.Context) (map[state.PartitionID]*journal.Loss, error) {
	t, point := r.planTransfer()
	if len(t.partitions) == 0 {
		return nil, nil
	}
	ends, readErr := apply.Records(ctx, r.cluster, apply.Import{
		Partitions: namesOf(slices.Collect(maps.Values(t.partitions))),
		Begin:      t.checkEnds,
		Read:       func(add apply.AddBatches) ([]apply.Tail, error) { return r.readBatches(ctx, add, t, point) },
		// What was read before a failure of the store is right.
		KeepsPartial: true,
	})
	if ends == nil {
		return nil, readErr
	}
	for id, p := range t.partitions {
		p.logEnd = ends[p.name]
		p.next = max(p.next, p.logEnd)
		if readErr == nil && t.damage[id] == nil {
			p.next = t.until[id]
		}
	}
	return t.damage, readErr
}

// checkEnds fails if someone else has changed a partition since the session's last import.
func (t *transfer) checkEnds(ends apply.Ends) error {
	for _, p := range t.partitions {
		if ends[p.name] != p.logEnd {
			return fmt.Errorf("partition %s of the standby ends at offset %d, and was left at %d", p.name, ends[p.name], p.logEnd)
		}
	}
	return nil
}

// planTransfer returns what is to be read, and the point with the saved extents of those partitions.
func (r *round) planTransfer() (*transfer, state.Point) {
	t := &transfer{partitions: map[state.PartitionID]*partition{}, from: map[state.PartitionID]kafka.Offset{}, until: map[state.PartitionID]kafka.Offset{},
		appended: map[state.PartitionID]kafka.Offset{}, damage: map[state.PartitionID]*journal.Loss{}}
	read := &state.State{Topics: r.point.Topics, Partitions: map[state.PartitionID]state.Partition{}}
	for p := range r.partitions {
		saved := r.pointPartition(p)
		from := max(p.next, saved.Start)
		until := saved.FinishedEnd() // invariant 1
		if p.awaitsReload || from >= until {
			continue
		}
		t.partitions[p.source] = p
		t.from[p.source] = from
		t.until[p.source] = until
		saved.Extents = p.extents
		read.Partitions[p.source] = saved
	}
	return t, state.Point{Header: r.point.Header, State: read}
}

func (r *round) readBatches(ctx context.Context, add apply.AddBatches, t *transfer, point state.Point) ([]apply.Tail, error) {
	stop := func(l journal.Loss) error {
		// A loss stops its partition even if it is at or above until. The damaged object may have listed aborted
		// transactions whose records are below until.
		if t.damage[l.PartitionID] == nil {
			t.damage[l.PartitionID] = &l
		}
		return nil
	}
	ahead := readAhead{free: readAheadBytes, next: func(name kafka.TopicPartition, batches []byte) error {
		r.imported(len(batches))
		return add(name, batches)
	}}
	for runs, err := range r.backup.ReadRecent(ctx, point, t.from, t.until, stop) {
		if err != nil {
			return nil, fmt.Errorf("read the backup: %w", err)
		}
		for _, run := range runs {
			batches, end := upToLastRecord(run.Batches)
			if t.damage[run.Partition] != nil || len(batches) == 0 {
				continue
			}
			if err := ahead.add(t.partitions[run.Partition].name, batches); err != nil {
				return nil, err
			}
			t.appended[run.Partition] = end
		}
	}
	return t.coverGaps(), ahead.flush()
}

// upToLastRecord drops the empty batches at the end of some batches, and returns the offset after the others. Those
// offsets are a gap like any other, so maxCoveredGap applies to them. What cannot be parsed stays, because the importer
// refuses it.
func upToLastRecord(batches []byte) (kept []byte, end kafka.Offset) {
	for size := 0; size < len(batches); {
		h, err := record.ParseHeader(batches[size:])
		if err != nil || size+h.Size > len(batches) {
			return batches, end
		}
		size += h.Size
		if h.Count != 0 {
			kept = batches[:size]
			end = h.NextOffset()
		}
	}
	return kept, end
}

// coverGaps lets the last batch of each partition cover the markers after it, as in a restore.
func (t *transfer) coverGaps() (tails []apply.Tail) {
	for id, end := range t.appended {
		if t.damage[id] != nil || t.until[id]-end > maxCoveredGap {
			continue
		}
		tails = append(tails, apply.Tail{Partition: t.partitions[id].name, End: t.until[id]})
	}
	return tails
}

// raiseLogStarts deletes the records that the point does not have any more.
func (r *round) raiseLogStarts(ctx context.Context) error {
	var raised []*partition
	starts := map[client.TopicPartition]int64{}
	for p := range r.partitions {
		if start := min(r.pointPartition(p).Start, p.logEnd); start > p.logStart && !p.awaitsReload {
			raised = append(raised, p)
			starts[client.TopicPartition{Topic: p.name.Topic, Partition: p.name.Partition}] = int64(start)
		}
	}
	if len(raised) == 0 {
		return nil
	}
	// DeleteRecords would also delete from a topic that has been released meanwhile. Opening an importer sends an
	// empty import, which fails unless the topics are still held (invariant 3).
	probe, err := importer.Open(ctx, r.cluster, namesOf(raised))
	if err != nil {
		return err
	}
	probe.Close()
	if err := apply.LogStarts(ctx, r.cluster, starts); err != nil {
		return fmt.Errorf("raise the log starts: %w", err)
	}
	for _, p := range raised {
		p.logStart = min(r.pointPartition(p).Start, p.logEnd)
	}
	return nil
}
