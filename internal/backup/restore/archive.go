package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"barnabas/internal/backup/generation"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog/bucket"
)

// point is a restore point and where its batches are. Its Number is zero if no backup is used.
type point struct {
	state.Point
	// index is set if it is a generation of 0.3.
	index *generation.Index
}

// isGeneration reports whether the point is in the format of 0.3, and not one of the journal.
func (p point) isGeneration() bool { return p.index != nil }

// isOfContinuousBackup reports whether "barnabas backup" took the point, and not "cluster backup". Only the
// continuous backup lets its user choose the topics.
func (p point) isOfContinuousBackup() bool { return p.Cluster.Chosen }

func noPoint() point { return point{State: state.New()} }

// archive is the restore points of a bucket: the generations of 0.3, and a journal.
type archive struct {
	bucket *bucket.Bucket
	// generations are newest first.
	generations []int64
	// journal is nil if journalErr says why. A damaged journal does not hide the generations.
	journal    *journal.Reader
	journalErr error
	// damageErr is set if journal ends before a damaged entry.
	damageErr error
	// onLoss gets the offsets of damaged objects that a read meets. If it is nil, they are an error.
	onLoss func(journal.Loss) error
}

func openArchive(ctx context.Context, b *bucket.Bucket) (a *archive, err error) {
	a = &archive{bucket: b}
	a.generations, err = generation.List(ctx, b)
	if err != nil {
		return nil, err
	}
	at := journal.Location{Store: b.Store(), Prefix: b.Prefix()}
	a.journal, a.journalErr = journal.Open(ctx, at)
	if !errors.Is(a.journalErr, journal.ErrDamaged) {
		return a, nil
	}
	intact, err := journal.OpenIntact(ctx, at)
	if errors.Is(err, journal.ErrDamaged) {
		return a, nil
	}
	if err != nil {
		return nil, err
	}
	return &archive{bucket: b, generations: a.generations, journal: intact, damageErr: a.journalErr}, nil
}

func (a *archive) hasJournal() bool { return !errors.Is(a.journalErr, journal.ErrNoBackup) }

// isGone reports whether an error is about a point that has expired or is damaged, and is not a failure of the store.
func isGone(err error) bool {
	return errors.Is(err, journal.ErrNoPoint) || errors.Is(err, journal.ErrDamaged) || inspect.IsUnusable(err)
}

// newest returns noPoint if there is no backup.
func (a *archive) newest(ctx context.Context) (point, error) {
	switch {
	case a.journalErr == nil:
		return a.preferLaterGeneration(ctx, a.journal.Newest(), func(point) bool { return true })
	case a.hasJournal():
		return point{}, a.journalErr
	case len(a.generations) > 0:
		return a.load(ctx, a.generations[0])
	}
	return noPoint(), nil
}

func (a *archive) load(ctx context.Context, number int64) (point, error) {
	if a.hasJournal() && !slices.Contains(a.generations, number) {
		if a.journalErr != nil {
			return point{}, a.journalErr
		}
		loaded, err := a.journal.Point(ctx, number)
		return point{Point: loaded}, err
	}
	index, err := generation.Read(ctx, a.bucket, number)
	if inspect.IsUnusable(err) {
		return point{}, fmt.Errorf("generation %d cannot be read: %w. Choose another with --generation; the store has %v", number, err, a.generations)
	}
	if err != nil {
		return point{}, err
	}
	return point{Point: index.Point(), index: index}, nil
}

// at returns the newest point that was taken at or before a time.
func (a *archive) at(ctx context.Context, when time.Time) (point, error) {
	byThen := func(p point) bool { return !p.Ended.After(when) }
	err := a.journalErr
	if err == nil {
		var found state.Point
		found, err = a.journal.At(ctx, when)
		if err == nil {
			return a.preferLaterGeneration(ctx, found, byThen)
		}
	}
	if a.hasJournal() && !errors.Is(err, journal.ErrNoPoint) {
		return point{}, err
	}
	older, found, err := a.findGeneration(ctx, byThen)
	if err == nil && !found {
		err = fmt.Errorf("the backup has no restore point at or before %s; barnabas cluster restore-points lists those that it has", formatTime(when))
	}
	return older, err
}

// preferLaterGeneration returns the later of a journal's point and the newest generation that matches. Barnabas
// 0.3 does not see the journal, so its "cluster backup" goes on writing generations beside the journal, or after a
// downgrade. A point of the continuous backup always wins, because 0.3 has no such backup, and a generation lacks
// most of its records.
func (a *archive) preferLaterGeneration(ctx context.Context, p state.Point, matches func(point) bool) (point, error) {
	if p.Cluster.Chosen {
		return point{Point: p}, nil
	}
	g, found, err := a.findGeneration(ctx, matches)
	if found && g.Ended.After(p.Ended) {
		return g, nil
	}
	return point{Point: p}, err
}

// findGeneration returns the newest readable generation that matches.
func (a *archive) findGeneration(ctx context.Context, matches func(point) bool) (point, bool, error) {
	for _, number := range a.generations {
		p, err := a.load(ctx, number)
		if err != nil && !isGone(err) {
			return point{}, false, err
		}
		if err == nil && matches(p) {
			return p, true, nil
		}
	}
	return point{}, false, nil
}

// lastComplete returns when the newest point up to p began that lacks nothing, or zero.
func (a *archive) lastComplete(ctx context.Context, p point) (began time.Time, err error) {
	if len(p.Lacks) == 0 {
		return p.Began, nil
	}
	if p.isGeneration() {
		older, _, err := a.findGeneration(ctx, func(g point) bool { return g.Number < p.Number && len(g.Lacks) == 0 })
		return older.Began, err
	}
	// An outage is usually short, and all headers of a long retention are many objects.
	for _, from := range []time.Time{p.Began.Add(-time.Hour), {}} {
		for h, err := range a.journal.Headers(ctx, from, p.Ended) {
			if err != nil {
				return began, err
			}
			if len(h.Lacks) == 0 && h.Number < p.Number && h.Began.After(began) {
				began = h.Began
			}
		}
		if !began.IsZero() {
			break
		}
	}
	return began, nil
}

// read passes the batches of some partitions to take, which must not keep them. The first batch of a partition may
// begin below its offset in from.
func (a *archive) read(ctx context.Context, p point, from map[state.PartitionID]kafka.Offset, take func(state.PartitionID, []byte) error) error {
	if len(from) == 0 {
		return nil
	}
	if p.isGeneration() {
		for id := range from {
			batches, err := p.index.Batches(ctx, a.bucket, id)
			if err == nil {
				err = take(id, batches)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	all := a.journal.Read(ctx, p.Point, from)
	if a.onLoss != nil {
		all = a.journal.ReadAround(ctx, p.Point, from, a.onLoss)
	}
	for runs, err := range all {
		if err != nil {
			return err
		}
		for _, run := range runs {
			if err := take(run.Partition, run.Batches); err != nil {
				return err
			}
		}
	}
	return nil
}

// readRecords passes all records of some partitions to take, which must not keep their memory.
func (a *archive) readRecords(ctx context.Context, p point, ids []state.PartitionID, take func(state.PartitionID, *record.Record) error) error {
	from := map[state.PartitionID]kafka.Offset{}
	for _, id := range ids {
		from[id] = p.Partitions[id].Start
	}
	return a.read(ctx, p, from, func(id state.PartitionID, batches []byte) error {
		start := from[id]
		return eachRecord(batches, func(r *record.Record) error {
			if r.Offset < start {
				return nil
			}
			return take(id, r)
		})
	})
}

func eachRecord(batches []byte, take func(*record.Record) error) error {
	var records record.Iterator
	defer records.Close()
	for len(batches) > 0 {
		header, err := record.ParseHeader(batches)
		if err != nil {
			return err
		}
		if header.Size > len(batches) {
			return record.ErrShort
		}
		for records.Reset(batches[:header.Size]); records.Next(); {
			if err := take(records.Record()); err != nil {
				return err
			}
		}
		if err := records.Err(); err != nil {
			return err
		}
		batches = batches[header.Size:]
	}
	return nil
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// formatExactTime rounds up to a millisecond, so that the time of a point selects that point.
func formatExactTime(t time.Time) string {
	return t.Add(time.Millisecond - 1).UTC().Format("2006-01-02T15:04:05.000Z")
}
