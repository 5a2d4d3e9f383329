package savedpoint

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// tailLimits are the most bytes that the tails have. One partition cannot take all, so a transaction that hangs in
// a busy one does not cut the short tails of the others.
type tailLimits struct{ partition, total int }

func defaultTailLimits() tailLimits { return tailLimits{partition: 16 << 20, total: 64 << 20} }

// tail is the tail of a partition at a round's point.
type tail struct {
	batches map[tailKey][]byte
	bytes   int
	// end is the offset below which it is complete.
	end kafka.Offset
	// isCut is set if it stops at end, because of a limit or a damaged object.
	isCut bool
}

// continuesTail reports whether the tail of a partition at one point is the beginning of its tail at a later one.
// That is so until a transaction that the earlier point left out has ended.
func continuesTail(earlier, later state.Partition) bool {
	if lastCopy(earlier) != lastCopy(later) || earlier.End > later.End || earlier.FinishedEnd() != later.FinishedEnd() {
		return false
	}
	for _, old := range earlier.Transactions {
		isSame := func(t state.Transaction) bool {
			return t.Producer == old.Producer && t.First == old.First && t.Included == old.Included
		}
		if !slices.ContainsFunc(later.Transactions, isSame) {
			return false
		}
	}
	return true
}

// tailReader reads the tails of one round.
type tailReader struct {
	tails  map[state.PartitionID]*tail
	limits tailLimits
	bytes  int
	// until has the ends of the tails that are still read.
	until archive.Offsets
}

// readTails returns the tails of those of some partitions that have one. It reads only what the saved tails lack.
func (l *Log) readTails(ctx context.Context, backup *journal.Reader, point state.Point, ids []state.PartitionID) (map[state.PartitionID]*tail, error) {
	r := &tailReader{tails: map[state.PartitionID]*tail{}, limits: l.limits, until: archive.Offsets{}}
	continued := map[state.PartitionID]*tail{}
	replaced := map[state.PartitionID]bool{}
	for _, id := range ids {
		p := point.Partitions[id]
		replaced[id] = true
		from := max(p.Start, p.FinishedEnd())
		if from >= p.End {
			continue
		}
		t := &tail{batches: map[tailKey][]byte{}, end: from}
		r.tails[id] = t
		if saved := l.partitions[id]; continuesTail(saved, p) {
			t.end = max(from, saved.End)
			t.isCut = l.lags[id].TailIsCut
			continued[id] = t
		}
		if !t.isCut && t.end < p.End {
			r.until[id] = p.End
		}
	}
	for key, batches := range l.tails {
		if t := continued[key.PartitionID]; t != nil {
			t.batches[key] = batches
			t.bytes += len(batches)
			r.bytes += len(batches)
		} else if !replaced[key.PartitionID] {
			r.bytes += len(batches)
		}
	}
	for len(r.until) > 0 {
		if err := r.read(ctx, backup, point); err != nil {
			return nil, fmt.Errorf("read the backup: %w", err)
		}
	}
	return r.tails, nil
}

// read ends early when it has cut a tail, so that the next call does not download the rest of that partition.
func (r *tailReader) read(ctx context.Context, backup *journal.Reader, point state.Point) error {
	from := archive.Offsets{}
	for id := range r.until {
		from[id] = r.tails[id].end
	}
	onLoss := func(l journal.Loss) error {
		r.cut(l.PartitionID)
		return nil
	}
	for runs, err := range backup.ReadRecent(ctx, point, from, maps.Clone(r.until), onLoss) {
		if err != nil {
			return err
		}
		for _, run := range runs {
			if err := r.add(run); err != nil {
				return err
			}
		}
		if len(r.until) < len(from) {
			return nil
		}
	}
	clear(r.until)
	return nil
}

func (r *tailReader) add(run journal.Records) error {
	t := r.tails[run.Partition]
	switch size := len(run.Batches); {
	case t.isCut:
		return nil
	case t.bytes+size > r.limits.partition:
		r.cut(run.Partition)
		return nil
	case r.bytes+size > r.limits.total:
		for id := range r.until {
			r.cut(id)
		}
		return nil
	}
	key := tailKey{PartitionID: run.Partition, Offset: t.end}
	err := eachBatch(run.Batches, func(h record.Header, _ []byte) { t.end = h.NextOffset() })
	t.batches[key] = bytes.Clone(run.Batches)
	t.bytes += len(run.Batches)
	r.bytes += len(run.Batches)
	return err
}

func (r *tailReader) cut(id state.PartitionID) {
	if end, isRead := r.until[id]; isRead {
		r.tails[id].isCut = r.tails[id].end < end
		delete(r.until, id)
	}
}

func eachBatch(batches []byte, visit func(h record.Header, batch []byte)) error {
	for len(batches) > 0 {
		h, err := record.ParseHeader(batches)
		if err != nil {
			return err
		}
		if h.Size > len(batches) {
			return record.ErrShort
		}
		visit(h, batches[:h.Size])
		batches = batches[h.Size:]
	}
	return nil
}
