package journal

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// Refresh reads the entries that were appended since Open or the last Refresh, so that Newest returns the
// newest point. It must not run at the same time as another method. After an error, the Reader must not be used.
func (r *Reader) Refresh(ctx context.Context) error {
	numbers, err := r.objects.entryNumbers(ctx)
	if err != nil {
		return err
	}
	v := r.view.Load()
	continued, err := r.objects.extend(ctx, v, numbers)
	if err == nil && !continued {
		v, err = r.objects.load(ctx)
	}
	if err != nil {
		return err
	}
	if v.newest.number == 0 {
		return fmt.Errorf("%w under %q", ErrNoBackup, r.objects.key(""))
	}
	r.newest = v.point
	r.view.Store(v)
	return nil
}

// NewestHeader is Newest without a copy of the state.
func (r *Reader) NewestHeader() state.Header { return r.newest.Header }

// extend applies the listed entries that follow a view. It reports false if they do not continue it, as
// when upkeep has deleted some of them.
func (o *objects) extend(ctx context.Context, v *view, numbers []int64) (continued bool, err error) {
	if !slices.Contains(numbers, v.newest.number) {
		return false, nil
	}
	for next := v.newest.number + 1; next <= numbers[len(numbers)-1]; next++ {
		data, err := o.get(ctx, entryName(next))
		if err == nil {
			err = o.applyStored(v, next, data)
		}
		if errors.Is(err, ErrDamaged) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
	}
	return true, nil
}

// ReadRecent is ReadAround for a caller that follows the journal. It yields only the batches below the offsets in
// until, which has each partition of from. Those offsets must be boundaries of batches.
//
// It searches for the offsets in from backward from the journal's end, so the number of its requests depends on the
// new batches and not on the size of the backup.
//
// Lowering the ends of p would not replace until. A transaction may have records below such an offset and its abort
// marker above it. A read ignores markers beyond its point's end, so it would yield the aborted records.
func (r *Reader) ReadRecent(ctx context.Context, p state.Point, from, until map[state.PartitionID]kafka.Offset, onLoss func(Loss) error) iter.Seq2[[]Records, error] {
	return func(yield func([]Records, error) bool) {
		read := reading{reader: r, objects: r.objects, point: p, next: maps.Clone(from), until: until, leftOut: leftOutOf(p), yield: yield, onLoss: onLoss}
		read.run(ctx, func(ctx context.Context, v *view) error {
			recent, err := r.objects.recentSpans(ctx, v, p, read.next)
			if err != nil {
				return err
			}
			read.firstSpan = recent
			return read.readAll(ctx, v)
		})
	}
}

// recentSpans returns the First of the oldest span that a read from some offsets needs, or 0 if that is unknown.
func (o *objects) recentSpans(ctx context.Context, v *view, p state.Point, from map[state.PartitionID]kafka.Offset) (int64, error) {
	sought := map[state.CopyID]kafka.Offset{}
	var topics topicFilter
	for id, offset := range from {
		for _, piece := range p.Restored(id, offset) {
			sought[piece.CopyID] = piece.From
			topics.add(id.Topic)
		}
	}
	for _, span := range slices.Backward(v.spans()) {
		if span.First > p.Number || !span.Topics.meets(topics) {
			continue
		}
		opened, err := o.openSpan(ctx, span)
		if err != nil {
			return 0, err
		}
		if opened.damage != nil {
			continue
		}
		for _, r := range opened.contents.Ranges {
			dropIfReached(sought, r.Piece)
		}
		if len(sought) == 0 {
			return span.First, nil
		}
	}
	return 0, nil
}

// dropIfReached removes the sought offset of a copy if a stored piece begins at or below it. The offsets of a
// copy ascend through the journal, so nothing before that piece is needed.
func dropIfReached(sought map[state.CopyID]kafka.Offset, stored state.Piece) {
	if offset, found := sought[stored.CopyID]; found && stored.From <= offset {
		delete(sought, stored.CopyID)
	}
}

// recentPacks returns a span's packs without the leading ones that have only offsets before those that the pass
// wants. It opens the indexes from the last pack backward, until it has seen the next offset of each partition.
func (p *pass) recentPacks(ctx context.Context, c *contents, packs []pack) ([]pack, error) {
	sought := map[state.CopyID]kafka.Offset{}
	partlyRead := false
	for _, r := range c.Ranges {
		unread := p.unread(r.Piece)
		if _, found := sought[r.CopyID]; !found && !unread.Empty() {
			sought[r.CopyID] = unread.From
			partlyRead = partlyRead || unread.From > r.From
		}
	}
	if !partlyRead {
		return packs, nil
	}
	first := len(packs)
	open := func(ctx context.Context, i int) (openedPack, error) {
		return p.objects.openPack(ctx, packs[len(packs)-1-i])
	}
	for opened, err := range parallelInOrder(ctx, len(packs), packRequests, open) {
		if errors.Is(err, ErrDamaged) {
			return packs, nil // The read finds out what the damaged pack had.
		}
		if err != nil {
			return nil, err
		}
		first--
		for _, r := range opened.runs {
			dropIfReached(sought, r.Piece)
		}
		if len(sought) == 0 {
			break
		}
	}
	return packs[first:], nil
}
